import { isFlotillaError } from '@flotilla/errors';
import { Prng } from '@flotilla/runtime/virtual';
import { type FilesCall, type FilesFault, MemoryFiles } from '@flotilla/storage/memory';
import { type Remains, survivalNamed, survivalsOf } from '../survival/survivals.js';
import type { Tally } from '../report/tally.js';
import { runScript, scriptOf, type StorageScript } from './storage-script.js';
import { emptyExpectedState, type ExpectedState } from './expected-state.js';
import { differenceOfFound, recoverAndCheck, verifyStorage } from './verify-storage.js';

export interface StorageCrashOptions {
  readonly seed: number;
  /** Rounds of the script. */
  readonly rounds: number;
  /** Maximum number of survivals to test at each point. */
  readonly survivals: number;
  /** One state in this many also crashes during its recovery. */
  readonly recoveryCrashEvery: number;
}

export interface StorageCrashPoint {
  readonly call: number;
  /**
   * `before` the call has any effect, or `during` it: it has taken effect, but not durably. A crash after a call is not
   * a separate case: it equals a crash before the next one, with more writes acknowledged, which is stricter.
   */
  readonly when: 'before' | 'during';
}

/** The disk at a crash point, and what must and may be on it. */
interface CrashState {
  readonly point: StorageCrashPoint;
  readonly files: MemoryFiles;
  readonly expected: ExpectedState;
}

/** Number of calls whose states are held in memory at the same time. */
const WINDOW = 50;

/** Crashes the script at every storage call and at its end. */
export async function storageCrashes(options: StorageCrashOptions, tally: Tally): Promise<void> {
  const script = await scriptOf(options.rounds);
  const calls = await callsOf(script);
  tally.points('storage', 2 * calls + 1, 2 * calls + 1);
  for (let from = 1; from <= calls + 1; from += WINDOW) {
    for (const state of await statesAt(script, (call) => call >= from && call < from + WINDOW)) {
      await crashAt(state, script, options, tally);
    }
  }
}

/** Repeats one state of a crash point. */
export async function storageCrash(
  options: StorageCrashOptions,
  point: StorageCrashPoint & { readonly survival: string; readonly second?: number | undefined },
  tally: Tally,
): Promise<void> {
  const script = await scriptOf(options.rounds);
  const states = await statesAt(script, (call) => call === point.call);
  const state = states.find(({ point: { when } }) => when === point.when);
  if (state === undefined) throw new RangeError(`the script has no call ${point.call}`);
  const remains = { survival: point.survival, files: state.files.fork(survivalNamed(point.survival)) };
  if (point.second === undefined) await verifyOne(state, remains, script, options, tally);
  else await secondCrash(state, remains, script, options, point.second, tally);
}

async function callsOf(script: StorageScript): Promise<number> {
  const files = new MemoryFiles();
  await runScript(script, files, emptyExpectedState());
  return files.calls;
}

/** The disk before and during the chosen calls. The number after the last call stands for the end of the script. */
async function statesAt(script: StorageScript, isChosen: (call: number) => boolean): Promise<CrashState[]> {
  const states: CrashState[] = [];
  const expected = emptyExpectedState();
  const files = new MemoryFiles();
  const note = (call: number, when: 'before' | 'during'): void => {
    if (isChosen(call))
      states.push({ point: { call, when }, files: files.fork('process'), expected: structuredClone(expected) });
  };
  files.onCall = ({ number }: FilesCall): FilesFault => {
    note(number, 'before');
    // The call takes effect when this function returns, and completes when the promise resolves.
    return { kind: 'wait', until: Promise.resolve().then(() => note(number, 'during')) };
  };
  await runScript(script, files, expected);
  note(files.calls + 1, 'before');
  return states;
}

async function crashAt(
  state: CrashState,
  script: StorageScript,
  options: StorageCrashOptions,
  tally: Tally,
): Promise<void> {
  const { call, when } = state.point;
  const prng = new Prng(`${options.seed}/storage/${call}/${when}`);
  const { remains, isComplete } = survivalsOf(state.files, options.survivals, prng);
  tally.survivals('storage', isComplete);
  for (const [at, one] of remains.entries()) {
    await verifyOne(state, one, script, options, tally);
    if ((at + call) % options.recoveryCrashEvery === 0) {
      await secondCrash(state, one, script, options, 1 + prng.integer(0, 60), tally);
    }
  }
}

async function verifyOne(
  { point, expected }: CrashState,
  { survival, files }: Remains,
  script: StorageScript,
  options: StorageCrashOptions,
  tally: Tally,
): Promise<void> {
  const replay = `${commandOf(options, point)} --choices ${survival}`;
  await tally.crashState('storage', replay, () => verifyStorage(files.fork('process'), script, expected));
}

/**
 * Crashes the recovery at its n-th call in every way. After a power cut the second recovery must have the same result.
 * After the death of a process the computer may still lose what the process had in flight, as it was never
 * acknowledged.
 */
async function secondCrash(
  { point, expected }: CrashState,
  { survival, files }: Remains,
  script: StorageScript,
  options: StorageCrashOptions,
  second: number,
  tally: Tally,
): Promise<void> {
  const replay = `${commandOf(options, point)} --choices ${survival} --second ${second}`;
  for (const when of ['before', 'during', 'after'] as const) {
    await tally.crashState('storage', replay, async () => {
      const straight = await recoverAndCheck(files.fork('process'), script, expected);
      const cut = files.fork('process');
      cut.onCall = ({ number }) => (number === second ? { kind: 'crash', when } : undefined);
      await recoverAndCheck(cut, script, expected).catch((error: unknown) => {
        if (!isFlotillaError(error, 'StorageFailed')) throw error;
      });
      for (const { files: left } of survivalsOf(cut, 4, new Prng(replay)).remains) {
        const difference = differenceOfFound(straight, await recoverAndCheck(left, script, expected));
        if (difference !== undefined && survival !== 'process')
          throw new Error(`a crash ${when} call ${second} of the recovery changed ${difference}`);
      }
    });
  }
}

function commandOf({ seed, rounds }: StorageCrashOptions, { call, when }: StorageCrashPoint): string {
  return `--only storage --seed ${seed} --rounds ${rounds} --call ${call} --when ${when}`;
}
