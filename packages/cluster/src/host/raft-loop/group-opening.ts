import type { GroupWrite, LogEngine, RecoveredGroup, StoredSnapshot } from '@flotilla/storage';
import { abortable } from '../async/waits.js';
import type { GroupSpec } from '../group-set/group-set.js';
import type { HostedGroups } from '../group-set/hosted-groups.js';
import { EMPTY_LOG, GroupLog } from '../group/group-log.js';
import type { AppendQueue } from '../log/append-queue.js';
import { planRecovery, type RecoveryPlan } from '../log/recovery.js';
import type { LoopSnapshots } from '../snapshot/snapshots.js';
import type { ForkedState, StateMachine } from '../state-machine.js';

/** What was found on disk at start. */
export interface RecoveryReport {
  /** Groups that had a log or a snapshot, ascending. */
  readonly recovered: readonly number[];
  /** Groups that were started afresh, ascending. */
  readonly fresh: readonly number[];
  /** Groups on disk that nobody claimed: their removal was interrupted, and has now been finished. */
  readonly dropped: readonly number[];
}

export interface OpeningPlaces {
  readonly groups: HostedGroups;
  readonly log: LogEngine;
  readonly snapshots: LoopSnapshots;
  readonly appends: AppendQueue;
  /** Aborts when the loop stops. */
  readonly signal: AbortSignal;
}

/** A replica whose state machine is restored, before it takes part. */
export interface Opening {
  readonly spec: GroupSpec;
  readonly plan: RecoveryPlan | undefined;
  readonly machine: StateMachine;
  /** Why the replica must not take part: what it has stored is damaged. */
  readonly failure: unknown;
}

/**
 * Recovers log and snapshots, restores the state machines, and opens the groups. A group whose stored state is damaged
 * is opened as stopped: it takes no part, and the others are not disturbed.
 *
 * @throws StorageFailed, StorageCorrupt, IncompatibleVersion where the whole log or store cannot be read; Shutdown as soon
 * as the loop stops, after which nothing is written or opened.
 */
export async function openGroups(specs: readonly GroupSpec[], places: OpeningPlaces): Promise<RecoveryReport> {
  const { signal } = places;
  const found = new Map<number, RecoveredGroup>();
  for (const group of await abortable(signal, () => places.log.recover())) found.set(group.group, group);
  const stored = await abortable(signal, () => places.snapshots.load());
  const openings: Opening[] = [];
  for (const spec of [...specs].sort((a, b) => a.group - b.group)) {
    openings.push(await prepareOpening(spec, found.get(spec.group), stored.get(spec.group), places));
  }
  const claimed = new Set(specs.map((spec) => spec.group));
  const writes = [...found.values()]
    .filter(({ group }) => !claimed.has(group))
    .flatMap((log): GroupWrite[] => places.groups.keptVotes?.recovered(log) ?? [{ group: log.group, removed: true }]);
  const dropped = [...new Set([...writes.map(({ group }) => group), ...stored.keys()])].filter(
    (group) => !claimed.has(group),
  );
  for (const { plan } of openings) if (plan?.repair !== undefined) writes.push(plan.repair);
  signal.throwIfAborted();
  if (writes.length > 0) await places.log.append(writes);
  for (const group of dropped) await places.snapshots.drop(group);
  for (const opening of openings) openPrepared(opening, places);
  for (const { plan } of openings) if (plan?.restoreFrom !== undefined) places.snapshots.inUse(plan.restoreFrom);
  const known = (spec: GroupSpec): boolean => found.has(spec.group) || stored.has(spec.group);
  const ids = (wanted: boolean): number[] =>
    openings.filter(({ spec }) => known(spec) === wanted).map(({ spec }) => spec.group);
  return { recovered: ids(true), fresh: ids(false), dropped: dropped.sort((a, b) => a - b) };
}

/** @param forked The content of `stored`, if it is still in memory */
export async function prepareOpening(
  spec: GroupSpec,
  found: RecoveredGroup | undefined,
  stored: StoredSnapshot | undefined,
  { groups, snapshots, signal }: OpeningPlaces,
  forked?: ForkedState,
): Promise<Opening> {
  signal.throwIfAborted();
  const machine = groups.newStateMachine(spec.group);
  try {
    const plan = planRecovery(spec.group, found, stored);
    const { restoreFrom } = plan;
    if (restoreFrom !== undefined && forked?.handOver?.(machine) !== true) {
      await snapshots.restore(restoreFrom, machine);
    }
    return { spec, plan, machine, failure: undefined };
  } catch (failure) {
    signal.throwIfAborted();
    return { spec, plan: undefined, machine, failure };
  }
}

export function openPrepared(
  { spec, plan, machine, failure }: Opening,
  { groups, appends, signal }: OpeningPlaces,
): void {
  signal.throwIfAborted();
  if (plan === undefined) {
    const group = groups.set.open({ ...spec, founders: undefined }, new GroupLog(EMPTY_LOG), machine);
    group.fail(failure, 'restoring its stored state');
    return;
  }
  appends.recovered(spec.group, plan.hardState);
  groups.set.open(spec, new GroupLog(plan.log), machine);
}
