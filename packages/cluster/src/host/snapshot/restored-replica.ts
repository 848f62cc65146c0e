import { isFlotillaError } from '@flotilla/errors';
import type { RecoveredGroup, SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import type { GroupSpec } from '../group-set/group-set.js';
import { EMPTY_LOG, GroupLog } from '../group/group-log.js';
import { isOnDisk } from '../group/machine-checks.js';
import { planRecovery, type RecoveryPlan } from '../log/recovery.js';
import type { ForkedState, StateMachine } from '../state-machine.js';
import { recoverOnDisk } from './disk-recovery.js';
import type { Snapshots } from './snapshots.js';

/** A replica whose state machine is restored, before it is opened. */
export interface RestoredReplica {
  readonly spec: GroupSpec;
  /** Undefined if its stored state is damaged; `failure` says how. */
  readonly plan: RecoveryPlan<SnapshotMark> | undefined;
  readonly machine: StateMachine;
  readonly failure: unknown;
}

/**
 * Creates a replica's state machine, and restores it from `stored`.
 *
 * @param forked The content of `stored`, if it is still in memory
 * @throws InvalidConfig, StorageFull; Shutdown as soon as the loop stops
 */
export async function restoreReplica(
  { context, files, disk }: Snapshots,
  spec: GroupSpec,
  found: RecoveredGroup | undefined,
  stored: StoredSnapshot | undefined,
  forked?: ForkedState,
): Promise<RestoredReplica> {
  context.signal.throwIfAborted();
  const machine = context.groups.newStateMachine(spec.group);
  if (isOnDisk(machine)) disk.requireFolders();
  try {
    if (isOnDisk(machine))
      return { spec, plan: await recoverOnDisk(disk, spec.group, machine, found, stored), machine, failure: undefined };
    const plan = planRecovery(spec.group, found, stored);
    if (stored !== undefined && forked?.handOver?.(machine) !== true) {
      await files.restore(stored, machine, 'urgent');
    }
    return { spec, plan, machine, failure: undefined };
  } catch (failure) {
    // Nothing is damaged, and a stopped replica would stay so when there is room again.
    if (isFlotillaError(failure, 'StorageFull')) throw failure;
    context.signal.throwIfAborted();
    return { spec, plan: undefined, machine, failure };
  }
}

/** Opens a restored replica; a damaged one as stopped. @throws Shutdown if the loop has stopped */
export function openReplica({ context, files }: Snapshots, { spec, plan, machine, failure }: RestoredReplica): void {
  const { groups, appends, signal } = context;
  signal.throwIfAborted();
  if (plan === undefined) {
    const group = groups.set.open({ ...spec, founders: undefined }, new GroupLog(EMPTY_LOG), machine);
    group.fail(failure, 'restoring its stored state');
    return;
  }
  appends.recovered(spec.group, plan.hardState);
  const group = groups.set.open(spec, new GroupLog(plan.log), machine);
  if (plan.log.snapshot !== undefined) files.pruneSoon(group, plan.log.snapshot.index);
}
