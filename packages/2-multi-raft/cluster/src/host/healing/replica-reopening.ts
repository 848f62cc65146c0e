import { invariant, isFlotillaError, notReady } from '@flotilla/errors/internal';
import { EntryType } from '@flotilla/raft-core';
import type { LogEngine, RecoveredGroup, SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import { storageCorrupt } from '../errors.js';
import { GroupLog } from '../group/group-log.js';
import type { Group } from '../group/group.js';
import { applyChecked, type DiskMachine, isOnDisk } from '../group/machine-checks.js';
import { innerOf, turnsOf } from '../group/machine-turns.js';
import { planRecovery, type RecoveryPlan } from '../log/recovery.js';
import { checkReplaceable, recoverOnDisk } from '../snapshot/disk-recovery.js';
import type { Snapshots } from '../snapshot/snapshots.js';
import type { StateMachine } from '../state-machine.js';
import { withEvictedEntries } from './evicted-entries.js';

const NO_DATA = new Uint8Array(0);
/** Entries that one step of a replay applies. */
const REPLAY_STEP = 128;

/**
 * The index that the next state of a stopped replica must reach. It includes the commands at which the replica failed.
 */
export function indexToReach({ appliedIndex, delivery, log }: Group): number {
  return Math.max(appliedIndex, delivery.triedIndex, log.snapshotMark?.index ?? 0);
}

/**
 * Gives a stopped replica a new state, by the steps of a start, and lets it run again.
 *
 * It keeps its log, term and vote, so all its promises hold. It stays stopped until the new state has passed the
 * commands at which it failed. So an attempt that fails disturbs nobody, and the applied index never falls.
 *
 * @param source `peer`: a peer's snapshot has just been stored, and replaces the state whatever that is
 * @throws any error of the state machine or of the storage; the replica then stays stopped
 */
export async function reopenReplica(
  snapshots: Snapshots,
  engine: LogEngine,
  stopped: Group,
  source: 'own' | 'peer',
): Promise<void> {
  const { context, files, installer } = snapshots;
  const { groups, appends, loop } = context;
  const { id } = stopped;
  const untilDurable = (): Promise<void> => {
    const durable = appends.untilDurable();
    loop.wake();
    return durable;
  };
  const checkWanted = (): void => {
    context.signal.throwIfAborted();
    if (!stopped.hasFailedState) throw notReady(`the replica of group ${id} has left this node`);
  };
  checkWanted();
  // The successor takes all that is in its log for durable.
  appends.addCommit(id);
  await untilDurable();
  await installer.settled(id);
  // A removal of the replica waits for this turn, and then deletes all that it has stored.
  await files.exclusive.run(id, async () => {
    checkWanted();
    const readsBack = engine.readEntries !== undefined && needsEvicted(snapshots, stopped);
    const found = readsBack ? await withEvictedEntries(engine, stopped) : stopped.log.asRecovered(id);
    const machine = groups.newStateMachine(id);
    const plan = await restoreState(snapshots, found, machine, source);
    const log = new GroupLog(plan.log);
    const restored = plan.log.snapshot?.index ?? 0;
    const reached = Math.max(restored, indexToReach(stopped));
    if (restored === 0 && stopped.delivery.triedIndex > 0 && innerOf(machine) === innerOf(stopped.machine)) {
      const reason = 'its state machine has failed, and no snapshot could reset it';
      throw storageCorrupt({ path: `group ${id}`, offset: 0, reason }, `the state of group ${id} is lost: ${reason}`);
    }
    if (reached > restored) {
      await files.inBackground(replaySteps(stopped, machine, log, reached));
      log.confChanged(reached, stopped.confState);
    }
    checkWanted();
    if (plan.repair?.snapshotMark !== undefined) {
      const snapshot = { ...plan.repair.snapshotMark, data: NO_DATA };
      appends.add(id, { snapshot, hardState: plan.hardState, entries: [], responses: [] });
      await untilDurable();
      checkWanted();
    }
    stopped.watermark.advance(reached);
    const group = groups.set.reopen(stopped, log, machine, source);
    if (restored > 0) files.pruneSoon(group, restored);
  });
}

function needsEvicted({ files }: Snapshots, { id, log }: Group): boolean {
  return log.hasEvicted && (files.newest.get(id)?.index ?? 0) < log.firstIndex() - 1;
}

async function restoreState(
  snapshots: Snapshots,
  found: RecoveredGroup,
  machine: StateMachine,
  source: 'own' | 'peer',
): Promise<RecoveryPlan<SnapshotMark>> {
  const { files, disk } = snapshots;
  const { group: id } = found;
  await files.reload(id);
  const stored = files.newest.get(id);
  if (isOnDisk(machine)) {
    if (source === 'peer' && stored !== undefined) return replaceOnDisk(snapshots, machine, found, stored);
    return recoverOnDisk(disk, id, machine, found, stored);
  }
  const plan = planRecovery(id, found, stored);
  if (stored !== undefined) await files.restore(stored, machine, 'background');
  return plan;
}

/** The old files are set aside first only if the machine cannot even open them. */
async function replaceOnDisk(
  { disk }: Snapshots,
  machine: DiskMachine,
  found: RecoveredGroup,
  stored: StoredSnapshot,
): Promise<RecoveryPlan<SnapshotMark>> {
  const plan = planRecovery(found.group, found, stored);
  const opened = await disk.open(found.group, machine).catch((error: unknown) => {
    if (isFlotillaError(error, 'StorageFull')) throw error;
    // Files that the machine refuses for another reason may be whole, and the only copy of something.
    if (!isFlotillaError(error, 'StorageCorrupt')) return disk.openEmpty(found.group, machine);
    return disk.openForRebuild(found.group, machine, stored.size);
  });
  checkReplaceable(opened, stored);
  await disk.restore(stored, machine);
  return plan;
}

/**
 * Applies the commands between the log's snapshot and `last`, in short steps. Each returns whether another must follow.
 */
function replaySteps(stopped: Group, machine: StateMachine, log: GroupLog, last: number): () => Promise<boolean> {
  const { applyEntriesMax, applyBytesMax } = stopped.limits;
  let next = (log.snapshotMark?.index ?? 0) + 1;
  return async () => {
    const entries = log.entries(next, Math.min(last + 1, next + Math.min(applyEntriesMax, REPLAY_STEP)), applyBytesMax);
    invariant(typeof entries !== 'string', () => `the log of group ${stopped.id} lacks entry ${next}`);
    const commands = entries.filter(({ type, data }) => type === EntryType.Normal && data.length > 0);
    if (commands.length > 0) await turnsOf(machine).alone(() => applyChecked(machine, commands));
    next += entries.length;
    return next <= last && stopped.hasFailedState;
  };
}
