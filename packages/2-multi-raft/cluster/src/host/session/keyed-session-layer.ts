import { type Codec, crc32c, decode, encode, prefixed, u8, varint } from '@flotilla/bytes/internal';
import {
  FlotillaError,
  invalidArgument,
  isBytes,
  isFlotillaError,
  malformed,
  overloaded,
} from '@flotilla/errors/internal';
import type { Split } from '@flotilla/routing';
import { encodeSessionEnvelope } from '@flotilla/wire/internal';
import { isOnDisk, refusalOf } from '../group/machine-checks.js';
import { isThenable } from '../group/machine-turns.js';
import { checkStateMachine } from '../options/argument-checks.js';
import { hasFork, NEVER_SPLIT } from '../split/group-splits.js';
import { checkNoSplitToReplay } from '../split/replayed-splits.js';
import { decodeSplitCommand } from '../split/split-command.js';
import type { Command, ForkedState, PinnedSnapshot, StateMachine } from '../state-machine.js';
import { KeyRecords, nameOf, RECORDS_BYTES_MAX, TICK_MS } from './key-records.js';
import { KEYED, KEYED_COMMAND, type KeyedCommand } from './keyed-command.js';
import { joined } from './session-checkpoint.js';
import { SessionGenerations } from './session-generations.js';
import { SessionLayer } from './session-layer.js';
import { EMPTY_RESULT, failedResult } from './session-result.js';
import { readSessions, sessionSnapshot } from './session-snapshot.js';
import { DEFAULT_SESSION_LIMITS, type SessionLimits } from './session-table.js';
import { afterRecords, readRecords, withRecords } from './stored-records.js';

/** First byte of the entry that ages the idempotency keys. The present tick follows. */
const TICK_ENTRY = 134;
const TICK: Codec<number> = /* @__PURE__ */ prefixed(u8, TICK_ENTRY, 'not a tick', varint);

type Results = readonly Uint8Array[];

/** Commands that go to the sessions in one call. */
interface Run {
  readonly commands: Command[];
  /** The place of each one's result. */
  readonly places: number[];
  /** The keyed ones among them, by name, in the order of the log. */
  readonly keyed: Map<string, { readonly keyed: KeyedCommand; readonly at: number }>;
}

/** Adds idempotency keys to the sessions. Both are part of snapshots and checkpoints, and move in a split. */
export class KeyedSessionLayer<Inner extends StateMachine = StateMachine> extends SessionLayer<Inner> {
  #records = new KeyRecords();
  /** Since when this replica, as leader, has seen the present tick. Not replicated. */
  #seen: { readonly term: number; readonly tick: number; readonly atMs: number } | undefined;

  /** @throws {FlotillaError} InvalidArgument if the methods of the machine do not fit together */
  constructor(inner: Inner, limits: Partial<SessionLimits> = {}) {
    checkStateMachine('machine', inner);
    if (isOnDisk(inner) && inner.fork !== undefined && inner.runningAhead === undefined)
      throw invalidArgument(
        'machine.fork',
        'a machine on disk is split by dropVshard, so remove this method. If the machine was in memory so far, ' +
          'first let its splits end, and call node.snapshotNow for each split group on each member',
      );
    if (!isOnDisk(inner) && inner.dropVshard !== undefined)
      throw invalidArgument('machine.dropVshard', 'needs open, checkpoint and close. In memory, write fork instead');
    super(inner, limits);
    if (!hasFork(inner)) Object.assign(this, { checkReplay: checkNoSplitToReplay });
    const { open, checkpoint } = this;
    if (open === undefined || checkpoint === undefined) return;
    Object.assign(this, {
      open: async (replica: Parameters<typeof open>[0]) => this.#adoptRecord(await open(replica)),
      checkpoint: (record: Uint8Array) => checkpoint(withRecords(this.#records.pin(), record)),
    });
  }

  async #adoptRecord(stored: Uint8Array | undefined): Promise<Uint8Array | undefined> {
    if (!isBytes(stored)) return stored;
    const { pinned, rest } = await readRecords(afterRecords(undefined, [stored]));
    this.#records = new KeyRecords(pinned);
    return await joined(rest);
  }

  override refusal(command: Uint8Array): FlotillaError | undefined {
    if (command[0] !== KEYED_COMMAND && command[0] !== TICK_ENTRY) return super.refusal(command);
    try {
      if (command[0] === TICK_ENTRY) return void decodeTick(command);
      const keyed = decodeKeyed(command);
      // A repeat only fetches its result.
      if (this.#records.get(nameOf(keyed)) !== undefined) return undefined;
      if (this.#records.bytes >= RECORDS_BYTES_MAX) return overloaded('bytes of idempotency keys', RECORDS_BYTES_MAX);
      return refusalOf(this.inner, keyed.command);
    } catch (error) {
      if (isFlotillaError(error)) return error;
      throw error;
    }
  }

  /** @internal A new leader waits a whole tick, so keys last longer through elections, and never less. */
  override upkeep(nowMs: number, term: number): Uint8Array | undefined {
    const { size, tick } = this.#records;
    const seen = this.#seen?.term === term && this.#seen.tick === tick ? this.#seen : undefined;
    const isDue = size > 0 && seen !== undefined && nowMs - seen.atMs >= TICK_MS;
    if (seen === undefined || size === 0 || isDue) this.#seen = { term, tick, atMs: nowMs };
    return isDue ? encode(TICK, tick) : undefined;
  }

  override apply(commands: readonly Command[]): ReturnType<SessionLayer<Inner>['apply']> {
    if (!commands.some(({ data }) => data[0] === KEYED_COMMAND || data[0] === TICK_ENTRY)) return super.apply(commands);
    const results = commands.map(() => EMPTY_RESULT);
    return this.#applyFrom(0, commands, results) as ReturnType<SessionLayer<Inner>['apply']>;
  }

  #applyFrom(first: number, commands: readonly Command[], results: Uint8Array[]): Results | Promise<Results> {
    for (let at = first; at < commands.length;) {
      const run: Run = { commands: [], places: [], keyed: new Map() };
      while (at < commands.length && this.#gather(commands[at] as Command, at, run, results)) at++;
      const applied: Results | Promise<Results> = run.commands.length === 0 ? [] : super.apply(run.commands);
      if (!isThenable(applied)) {
        this.#store(run, applied, results);
        continue;
      }
      const resumeAt = at;
      return applied.then((awaited) => {
        this.#store(run, awaited, results);
        return this.#applyFrom(resumeAt, commands, results);
      });
    }
    return results;
  }

  /** Adds a command to the run, or answers it. Returns false if it needs the run's effects first. */
  #gather(command: Command, at: number, run: Run, results: Uint8Array[]): boolean {
    const { data } = command;
    const [isEmpty, lastGathered] = [run.commands.length === 0, run.commands.at(-1)];
    // A fork takes the records of all earlier commands, and decides where later ones belong.
    if (!isEmpty && (data[0] === TICK_ENTRY || isOfSplit(command) || isOfSplit(lastGathered))) return false;
    if (data[0] === TICK_ENTRY) {
      this.#records.advance(decodeTick(data));
      return true;
    }
    let passed = command;
    if (data[0] === KEYED_COMMAND) {
      const keyed = decodeKeyed(data);
      const name = nameOf(keyed);
      if (run.keyed.has(name)) return false;
      const known = this.#knownResult(keyed, name);
      if (known !== undefined) {
        results[at] = known;
        return true;
      }
      run.keyed.set(name, { keyed, at });
      const bare = encodeSessionEnvelope({ kind: 'bare', command: keyed.command });
      passed = { index: command.index, term: command.term, data: bare, vshard: keyed.vshard };
    }
    run.commands.push(passed);
    run.places.push(at);
    return true;
  }

  /** The result of a keyed command that must not be applied. */
  #knownResult(keyed: KeyedCommand, name: string): Uint8Array | undefined {
    const moved = this.splits.refusal(keyed.vshard);
    if (moved !== undefined) return failedResult(moved);
    const record = this.#records.get(name);
    if (record === undefined) return undefined;
    if (record.checksum !== crc32c(keyed.command))
      return failedResult(invalidArgument('idempotencyKey', 'this key was used for another command; nothing was done'));
    return record.result?.slice() ?? failedResult(resultNotKept());
  }

  #store({ places, keyed: all }: Run, applied: Results, results: Uint8Array[]): void {
    for (const [index, at] of places.entries()) results[at] = applied[index] as Uint8Array;
    for (const { keyed, at } of all.values())
      this.#records.remember(keyed, crc32c(keyed.command), results[at] as Uint8Array);
  }

  /** @internal */
  protected override wrapFork(split: Split, inner: ForkedState): ForkedState {
    const forked = super.wrapFork(split, inner);
    const leaving = this.#records.extract(new Set(split.vshards));
    if (leaving.records.length === 0) return forked;
    return { read: () => afterRecords(leaving, forked.read()), release: () => forked.release() };
  }

  override snapshot(): PinnedSnapshot {
    const [records, pinned] = [this.#records.pin(), super.snapshot()];
    return { read: () => afterRecords(records, pinned.read()), release: () => pinned.release() };
  }

  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { pinned, rest } = await readRecords(chunks);
    await super.restore(rest);
    this.#records = new KeyRecords(pinned);
  }
}

/**
 * Turns the snapshot of a `SessionStateMachine` into one for a new cluster. It keeps the idempotency keys, and has no
 * sessions and no splits.
 *
 * @throws MalformedFrame, IncompatibleVersion
 */
export async function* withoutSessions(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void, undefined> {
  const { pinned, rest: withSessions } = await readRecords(chunks);
  const { rest } = await readSessions(withSessions, DEFAULT_SESSION_LIMITS);
  const none = { lastIndex: 0, sessions: [], generations: new SessionGenerations(), splits: NEVER_SPLIT };
  yield* afterRecords(pinned, sessionSnapshot(none, { read: () => rest, release: () => undefined }).read());
}

function isOfSplit(command: Command | undefined): boolean {
  return command !== undefined && decodeSplitCommand(command.data) !== undefined;
}

function decodeKeyed(bytes: Uint8Array): KeyedCommand {
  return decode(KEYED, bytes, malformed('keyed command'));
}

function decodeTick(bytes: Uint8Array): number {
  return decode(TICK, bytes, malformed('tick of idempotency keys'));
}

function resultNotKept(): FlotillaError {
  const message = 'the first command with this idempotencyKey was applied, but its result was too large to keep';
  return new FlotillaError('SessionExpired', { message, details: { session: '' }, outcome: 'unknown' });
}
