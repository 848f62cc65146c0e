import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { RecoveredGroup, SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import { storageCorrupt } from '../errors.js';
import type { DiskMachine } from '../group/machine-checks.js';
import { planRecovery, type RecoveryPlan } from '../log/recovery.js';
import { replayCommands } from '../log/replay.js';
import type { CheckpointRecord } from './checkpoint-record.js';

const FOREIGN = 'belongs to another replica';

/** What a machine has found in its folder. */
export interface OpenedState {
  readonly folder: string;
  /** Undefined if the state has no checkpoint. */
  readonly record: CheckpointRecord | undefined;
  /** Whether this replica has written the checkpoint. */
  readonly isOwn: boolean;
}

/** The part of `DiskStates` that a recovery uses. */
export interface RecoveryDisk {
  open(group: number, machine: DiskMachine): Promise<OpenedState>;
  restore(snapshot: StoredSnapshot, machine: DiskMachine): Promise<void>;
  checkpointAt(group: number, mark: SnapshotMark): Promise<void>;
  doubtCheckpoint(group: number): void;
}

/**
 * Opens a machine on disk, and reconciles it with the log. Its checkpoint takes the place of a snapshot. A stored
 * snapshot counts only if it is newer, as after a crash during its installation, or if the machine was in memory so
 * far.
 *
 * @throws StorageCorrupt if the state is missing, too old or another replica's, and neither a snapshot nor the log can
 * rebuild it
 */
export async function recoverOnDisk(
  disk: RecoveryDisk,
  group: number,
  machine: DiskMachine,
  found: RecoveredGroup | undefined,
  stored: StoredSnapshot | undefined,
): Promise<RecoveryPlan<SnapshotMark>> {
  const opened = await disk.open(group, machine);
  const own = opened.isOwn ? opened.record?.mark : undefined;
  const needed = found?.snapshotMark?.index ?? 0;
  if (stored !== undefined && stored.index >= needed && stored.index > (own?.index ?? 0)) {
    checkReplaceable(opened, stored);
    const plan = planRecovery(group, found, stored);
    await disk.restore(stored, machine);
    return plan;
  }
  checkNotForeign(group, opened);
  const reached = own?.index ?? 0;
  if (found?.snapshotMark === undefined || reached >= needed) {
    const plan = planRecovery(group, found, own);
    // A process that was killed may have left its checkpoint only in the kernel's cache. It must be durable before a
    // snapshot or the log is dropped for it.
    if (own !== undefined && (stored !== undefined || plan.repair !== undefined)) await disk.checkpointAt(group, own);
    // A start must not need room on the disk, so any other checkpoint waits until the log is to be cut for it.
    else if (reached > needed) disk.doubtCheckpoint(group);
    return plan;
  }
  // The state is older than the log's mark, such as a copy that was put back.
  const missed = (found.packed ?? found.entries).slice().filter(({ index }) => index > reached && index <= needed);
  if (missed.length < needed - reached) throw unusable(group, opened, needed);
  await replayCommands(machine, missed);
  await disk.checkpointAt(group, found.snapshotMark);
  return planRecovery(group, found, found.snapshotMark);
}

/** @throws StorageCorrupt if the folder has the state of another replica */
export function checkNotForeign(group: number, opened: OpenedState): void {
  if (opened.record !== undefined && !opened.isOwn) throw unusable(group, opened, 0);
}

/**
 * An interrupted restore leaves the state of the peer that took the snapshot, which has nothing that the snapshot
 * lacks.
 *
 * @throws StorageCorrupt if the folder has any other foreign state
 */
export function checkReplaceable(opened: OpenedState, { group, index }: StoredSnapshot): void {
  const { record, isOwn } = opened;
  if (record === undefined || isOwn || (record.group === group && record.mark.index <= index)) return;
  throw unusable(group, opened, index);
}

function unusable(group: number, opened: OpenedState, needed: number): FlotillaError<'StorageCorrupt'> {
  const reason = faultOf(opened, needed);
  const advice = reason.startsWith(FOREIGN)
    ? 'Put its own files back, or move these away so that a peer rebuilds the state'
    : 'A peer that has the state rebuilds it. If there is none, put the files back';
  return storageCorrupt(
    { path: opened.folder, offset: 0, reason },
    `the state of group ${group} in ${opened.folder} ${reason}. ${advice}`,
  );
}

/** Whether a replica has found the state of another one in its folder. That may be the only copy, and must stay. */
export function isForeignState(error: unknown): boolean {
  return isFlotillaError(error, 'StorageCorrupt') && error.details.reason.startsWith(FOREIGN);
}

function faultOf({ record, isOwn }: OpenedState, needed: number): string {
  if (record === undefined) return `is missing, although it had a checkpoint at entry ${needed}`;
  if (!isOwn) return `${FOREIGN}: group ${record.group} of ${record.owner}`;
  return `is too old: its checkpoint is at entry ${record.mark.index}, although it had one at ${needed}`;
}
