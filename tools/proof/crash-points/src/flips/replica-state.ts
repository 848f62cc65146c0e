import { crc32c, equals } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import type { NodeStorage, RecoveredGroup, StoredSnapshot } from '@flotilla/storage';
import { differenceOf } from '@flotilla/storage/internal/conformance';
import type { MemoryFiles } from '@flotilla/storage/memory';
import type { FlipOutcome } from '../report/tally.js';
import type { WrittenSnapshot } from '../storage/expected-state.js';

/** Opens the folder of a replica in the same way as its node. */
export type OpenReplica = (files: MemoryFiles) => Promise<NodeStorage>;

/** Everything that a node reads when it starts. */
export interface ReplicaState {
  readonly groups: readonly RecoveredGroup[];
  readonly catalog: ReadonlyMap<string, Uint8Array>;
  readonly snapshots: readonly StoredSnapshot[];
}

/** The expected content of a replica's folder. */
export interface ExpectedReplica {
  readonly original: ReplicaState;
  /** Earlier states of the log, including those that it would have if its last writes had never happened. */
  readonly earlierLogs: readonly (readonly RecoveredGroup[])[];
  /** Earlier versions of the catalog. */
  readonly earlierCatalogs: readonly ReadonlyMap<string, Uint8Array>[];
  readonly partials: readonly WrittenSnapshot[];
  /** The marks in the log refer to snapshots in this folder, so that a node notices a missing snapshot. */
  readonly marksAreStored: boolean;
}

/** Reads an undamaged disk without changing it. */
export async function readReplica(files: MemoryFiles, open: OpenReplica): Promise<ReplicaState> {
  const storage = await open(files.fork('process'));
  try {
    const log = await storage.log(0);
    const groups = await log.recover();
    return { groups, catalog: await storage.catalog.load(), snapshots: await storage.snapshots.list() };
  } finally {
    await storage.close();
  }
}

/**
 * Opens a damaged disk as a node would, reads everything that the node could serve from it, and compares that with the
 * expected content.
 *
 * @param damaged Paths of the damaged files. Parts of the folder that do not depend on them are not read completely.
 * @returns `refused` if the folder or a snapshot in it was refused with StorageCorrupt or IncompatibleVersion; `same`
 * if nothing has changed; `earlier` if the whole log or the whole catalog is in the state before its last writes
 * @throws {Error} for any other result: wrong data, missing data or another error
 */
export async function verifyDamaged(
  files: MemoryFiles,
  open: OpenReplica,
  expected: ExpectedReplica,
  damaged: readonly string[],
): Promise<FlipOutcome> {
  let storage: NodeStorage | undefined;
  try {
    storage = await open(files);
    const isLogWhole = damaged.every((path) => path.includes('snapshots/'));
    const groups = isLogWhole ? expected.original.groups : await (await storage.log(0)).recover();
    const verdicts = [verifyLog(groups, expected), verifyCatalog(await storage.catalog.load(), expected)];
    if (await missesSnapshot(groups, storage, expected)) return 'refused';
    const areSnapshotsWhole = !damaged.some((path) => path.includes('snapshots/'));
    // A snapshot with a damaged header is listed, and refused when it is read.
    if (!areSnapshotsWhole) await readSnapshots(storage);
    compareListed(await storage.snapshots.list(), expected.original.snapshots);
    if (!areSnapshotsWhole) for (const partial of expected.partials) await finishPartial(storage, partial);
    return verdicts.includes('earlier') ? 'earlier' : 'same';
  } catch (error) {
    if (isFlotillaError(error, 'IncompatibleVersion')) return 'refused';
    if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
    const { path, offset, reason } = error.details;
    if (path === '' || reason === '' || !Number.isSafeInteger(offset)) throw error;
    return 'refused';
  } finally {
    await storage?.close();
  }
}

function verifyLog(groups: readonly RecoveredGroup[], { original, earlierLogs }: ExpectedReplica): FlipOutcome {
  const difference = differenceOf(groups, original.groups);
  if (difference === undefined) return 'same';
  if (earlierLogs.some((earlier) => differenceOf(groups, earlier) === undefined)) return 'earlier';
  throw new Error(`the recovered log is wrong: ${difference}`);
}

function verifyCatalog(
  found: ReadonlyMap<string, Uint8Array>,
  { original, earlierCatalogs }: ExpectedReplica,
): FlipOutcome {
  const name = differenceOfCatalogs(found, original.catalog);
  if (name === undefined) return 'same';
  if (earlierCatalogs.some((earlier) => differenceOfCatalogs(found, earlier) === undefined)) return 'earlier';
  throw new Error(`the value '${name}' of the catalog is wrong`);
}

/** The first name whose values differ; `undefined` if the catalogs are equal. */
function differenceOfCatalogs(
  found: ReadonlyMap<string, Uint8Array>,
  expected: ReadonlyMap<string, Uint8Array>,
): string | undefined {
  for (const name of new Set([...found.keys(), ...expected.keys()])) {
    const ours = found.get(name);
    const theirs = expected.get(name);
    if (ours === undefined || theirs === undefined || !equals(ours, theirs)) return name;
  }
  return undefined;
}

/** Whether a log starts after a snapshot that is missing. The node refuses such a replica. */
async function missesSnapshot(
  groups: readonly RecoveredGroup[],
  storage: NodeStorage,
  { marksAreStored }: ExpectedReplica,
): Promise<boolean> {
  if (!marksAreStored) return false;
  const stored = new Map((await storage.snapshots.list()).map(({ group, index }) => [group, index]));
  return groups.some(({ group, snapshotMark }) => (snapshotMark?.index ?? 0) > (stored.get(group) ?? 0));
}

function compareListed(listed: readonly StoredSnapshot[], expected: readonly StoredSnapshot[]): void {
  const outline = ({ group, index, term, confState, size, checksum }: StoredSnapshot): string =>
    JSON.stringify([group, index, term, confState, size, checksum]);
  if (listed.map(outline).join() !== expected.map(outline).join()) {
    throw new Error(`expected the snapshots ${expected.map(outline).join()}, got ${listed.map(outline).join()}`);
  }
}

async function readSnapshots(storage: NodeStorage): Promise<void> {
  for (const snapshot of await storage.snapshots.list()) {
    let checksum = 0;
    for await (const piece of storage.snapshots.read(snapshot)) checksum = crc32c(piece, checksum);
    if (checksum !== snapshot.checksum)
      throw new Error(`the content of the snapshot of group ${snapshot.group} is wrong`);
  }
}

/** Completes a partial snapshot. Whatever is left of it, the result must be correct. */
async function finishPartial(storage: NodeStorage, { group, mark, content }: WrittenSnapshot): Promise<void> {
  const writer = await storage.snapshots.create(group, mark, { resume: true });
  await writer.write(content.subarray(writer.offset));
  const snapshot = await writer.commit({ size: content.length, checksum: crc32c(content) });
  for await (const _ of storage.snapshots.read(snapshot));
}
