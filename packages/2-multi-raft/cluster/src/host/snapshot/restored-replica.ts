import { isFlotillaError } from '@flotilla/errors';
import type { RecoveredGroup, SnapshotMark, StoredSnapshot } from '@flotilla/storage';
import type { GroupSpec } from '../group-set/group-set.js';
import { EMPTY_LOG, GroupLog } from '../group/group-log.js';
import { isOnDisk } from '../group/machine-checks.js';
import { lacksCommittedEntries, planRecovery, type RecoveryPlan } from '../log/recovery.js';
import type { ForkedState, StateMachine } from '../state-machine.js';
import { recoverOnDisk } from './disk-recovery.js';
import type { SnapshotContext } from './snapshot-files.js';
import type { Snapshots } from './snapshots.js';

/** A replica whose state machine is restored, before it is opened. */
export interface RestoredReplica {
  readonly spec: GroupSpec;
  /** Undefined if its stored state is damaged; `failure` says how. */
  readonly plan: RecoveryPlan<SnapshotMark> | undefined;
  /** The log of a replica whose state is damaged. */
  readonly found?: RecoveredGroup | undefined;
  readonly machine: StateMachine;
  readonly failure: unknown;
}

/**
 * Restores a replica's new state machine from `stored`.
 *
 * @param forked The content of `stored`, if it is still in memory
 * @throws InvalidConfig, StorageFull; Shutdown as soon as the loop stops
 */
export async function restoreReplica(
  { context, files, disk }: Snapshots,
  spec: GroupSpec,
  machine: StateMachine,
  found: RecoveredGroup | undefined,
  stored: StoredSnapshot | undefined,
  forked?: ForkedState,
): Promise<RestoredReplica> {
  context.signal.throwIfAborted();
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
    // Nothing is damaged, so the caller tries again.
    if (isFlotillaError(failure, 'StorageFull')) throw failure;
    context.signal.throwIfAborted();
    return { spec, plan: undefined, found, machine, failure };
  }
}

/** Opens a restored replica; a damaged one as stopped. @throws Shutdown if the loop has stopped */
export function openReplica({ context, files }: Snapshots, replica: RestoredReplica): void {
  const { groups, appends, signal } = context;
  const { spec, plan, machine } = replica;
  signal.throwIfAborted();
  if (plan === undefined) return openAsStopped(context, replica);
  appends.recovered(spec.group, plan.hardState);
  const group = groups.set.open(spec, new GroupLog(plan.log), machine);
  if (plan.log.snapshot !== undefined) files.pruneSoon(group, plan.log.snapshot.index);
}

/** The replica keeps its log and its vote, so that it can run again once it has a state. */
function openAsStopped({ groups, appends }: SnapshotContext, { spec, found, machine, failure }: RestoredReplica): void {
  const { hardState } = found ?? EMPTY_LOG;
  appends.recovered(spec.group, hardState);
  if (found !== undefined && lacksCommittedEntries(found)) {
    const voteOnly = new GroupLog({ ...EMPTY_LOG, hardState: { ...hardState, commit: 0 } });
    groups.set.open({ ...spec, founders: undefined }, voteOnly, machine).fail(failure);
    return;
  }
  const entries = found?.packed ?? found?.entries ?? [];
  const log = new GroupLog({ hardState, snapshot: found?.snapshotMark, entries });
  groups.set.open(spec, log, machine).fail(failure, 'restoring its stored state');
}
