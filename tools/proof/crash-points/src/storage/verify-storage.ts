import { equals } from '@flotilla/bytes';
import type { NodeStorage, RecoveredGroup, StoredSnapshot } from '@flotilla/storage';
import { prefixOf } from '@flotilla/storage/internal/conformance';
import type { MemoryFiles } from '@flotilla/storage/memory';
import { catalogAfter, openEngines, ScriptRun, type StorageScript } from './storage-script.js';
import { MARKED_GROUP, type Reached, type ExpectedState, type WrittenSnapshot } from './expected-state.js';

/** The progress of the script according to the content of a disk. */
interface Found {
  readonly batches: number;
  readonly saves: number;
  /** The position in the list of states, for each group. */
  readonly newest: ReadonlyMap<number, number>;
}

/**
 * Recovers a disk after a crash and checks three things: it contains everything that was acknowledged and nothing that
 * was never started; a power cut right after the recovery changes nothing; and the engines can continue, with new
 * acknowledged writes surviving another power cut.
 *
 * @throws {Error} naming the violated rule
 */
export async function verifyStorage(files: MemoryFiles, script: StorageScript, expected: ExpectedState): Promise<void> {
  const first = await recoverAndCheck(files, script, expected);
  const cut = files.crash('none');
  const second = await recoverAndCheck(cut, script, expected);
  const difference = differenceOfFound(first, second);
  if (difference !== undefined) throw new Error(`a power cut right after the recovery changed ${difference}`);
  const continued = await continueScript(cut, script, expected, second);
  const third = await recoverAndCheck(cut.crash('none'), script, continued);
  const lost = differenceOfFound(endOf(continued), third);
  if (lost !== undefined) throw new Error(`a power cut lost a write acknowledged after the recovery: ${lost}`);
}

/** Recovers the disk, compares it with the expected state and closes it. A second crash may happen at any point. */
export async function recoverAndCheck(
  files: MemoryFiles,
  script: StorageScript,
  expected: ExpectedState,
): Promise<Found> {
  const storage = await openEngines(files);
  try {
    const log = await storage.log(0);
    return await compare(await log.recover(), storage, script, expected);
  } finally {
    await storage.close();
  }
}

/** The difference between two recoveries; `undefined` if they are equal. */
export function differenceOfFound(a: Found, b: Found): string | undefined {
  if (a.batches !== b.batches) return `the number of batches from ${a.batches} to ${b.batches}`;
  if (a.saves !== b.saves) return `the number of catalog saves from ${a.saves} to ${b.saves}`;
  for (const [group, state] of a.newest) {
    if (b.newest.get(group) !== state) return `the newest snapshot of group ${group}, number ${state}`;
  }
  return undefined;
}

async function compare(
  groups: readonly RecoveredGroup[],
  storage: NodeStorage,
  script: StorageScript,
  expected: ExpectedState,
): Promise<Found> {
  const { batches, saves } = expected;
  if (groups.some(({ group }) => group === MARKED_GROUP) !== expected.isMarked) {
    throw new Error(expected.isMarked ? 'a batch appended after the recovery is missing' : 'there is an unknown group');
  }
  const written = groups.filter(({ group }) => group !== MARKED_GROUP);
  const foundBatches = prefixOf(written, script.workload, {
    acknowledged: batches.acknowledged,
    issued: batches.begun,
  });
  const foundSaves = await savesIn(storage, saves);
  const newest = new Map<number, number>();
  const listed = await storage.snapshots.list();
  for (const snapshot of listed) {
    if (!expected.newest.has(snapshot.group))
      throw new Error(`a snapshot of group ${snapshot.group} was never committed`);
  }
  for (const [group, { reached, states }] of expected.newest) {
    const found = listed.find((snapshot) => snapshot.group === group);
    newest.set(group, await stateOf(storage, found, states, reached, group));
  }
  return { batches: foundBatches, saves: foundSaves, newest };
}

async function savesIn(storage: NodeStorage, { acknowledged, begun }: Reached): Promise<number> {
  const decoder = new TextDecoder();
  const record = [...(await storage.catalog.load())].map(([name, value]) => `${name}=${decoder.decode(value)}`);
  const text = record.sort().join('\n');
  for (let saves = begun; saves >= acknowledged; saves--) {
    const allowed = [...catalogAfter(saves)].map(([name, value]) => `${name}=${value}`);
    if (allowed.sort().join('\n') === text) return saves;
  }
  throw new Error(`the catalog matches none of the states after ${acknowledged} to ${begun} saves`);
}

async function stateOf(
  storage: NodeStorage,
  found: StoredSnapshot | undefined,
  states: readonly (WrittenSnapshot | undefined)[],
  { acknowledged, begun }: Reached,
  group: number,
): Promise<number> {
  for (let state = begun; state >= acknowledged; state--) {
    if (await isSame(storage, found, states[state])) return state;
  }
  const what = found === undefined ? 'none' : `one at ${found.index}`;
  const allowed = states.slice(acknowledged, begun + 1).map((state) => state?.mark.index ?? 'none');
  throw new Error(`expected the newest snapshot of group ${group} at ${allowed.join(' or ')}, got ${what}`);
}

async function isSame(
  storage: NodeStorage,
  found: StoredSnapshot | undefined,
  expected: WrittenSnapshot | undefined,
): Promise<boolean> {
  if (found === undefined || expected === undefined) return found === expected;
  const { mark, content } = expected;
  if (found.index !== mark.index || found.term !== mark.term || found.size !== content.length) return false;
  if (JSON.stringify(found.confState) !== JSON.stringify(mark.confState)) return false;
  let at = 0;
  for await (const piece of storage.snapshots.read(found)) {
    if (!equals(piece, content.subarray(at, at + piece.length))) return false;
    at += piece.length;
  }
  return at === content.length;
}

/** Continues the script with the recovered disk. */
async function continueScript(
  files: MemoryFiles,
  script: StorageScript,
  expected: ExpectedState,
  found: Found,
): Promise<ExpectedState> {
  const next = settledAt(expected, found);
  const storage = await openEngines(files);
  try {
    const run = await ScriptRun.begin(script, storage, next);
    await run.mark();
    const early = files.fork('none');
    await recoverAndCheck(early, script, structuredClone(next));
    await Promise.all([run.append(2), run.save()]);
    for (const group of expected.partials.keys()) await run.resume(group);
    await storage.snapshots.sweepPartials(0);
    const stray = files.paths().filter((path) => path.endsWith('.partial'));
    if (stray.length > 0) throw new Error(`a sweep did not delete ${stray.join(', ')}`);
  } finally {
    await storage.close();
  }
  return next;
}

/** The expected state after a recovery has decided which unacknowledged operations took effect. */
function settledAt(expected: ExpectedState, found: Found): ExpectedState {
  const settled = structuredClone(expected);
  settled.batches.acknowledged = settled.batches.begun = found.batches;
  settled.saves.acknowledged = settled.saves.begun = found.saves;
  for (const [group, newest] of settled.newest) {
    const state = found.newest.get(group) ?? 0;
    newest.reached.acknowledged = newest.reached.begun = state;
    newest.states.length = state + 1;
    const partial = settled.partials.get(group);
    // The snapshot was committed after all, so it is no longer partial.
    if (partial !== undefined && newest.states[state]?.mark.index === partial.mark.index)
      settled.partials.delete(group);
  }
  return settled;
}

function endOf(expected: ExpectedState): Found {
  const newest = new Map([...expected.newest].map(([group, { reached }]) => [group, reached.acknowledged]));
  return { batches: expected.batches.acknowledged, saves: expected.saves.acknowledged, newest };
}
