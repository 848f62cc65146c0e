// What a replica does while its asynchronous state machine is slow, or hangs.
import type { CommittedDelivery } from './committed-delivery.js';
import type { GroupTiming } from './group-options.js';
import type { GroupRequests, RequestingGroup } from './group-requests.js';

/** The part of a group that these rules use. */
interface SlowGroup extends Pick<RequestingGroup, 'raw' | 'log' | 'limits' | 'ticks'> {
  readonly delivery: CommittedDelivery;
  readonly requests: GroupRequests;
  readonly timing: GroupTiming;
  readonly appliedIndex: number;
  readonly isLeader: boolean;
}

/** A machine counts as stuck once a batch has waited for this many election timeouts. */
const STUCK_ELECTIONS = 20;
/** Election timeouts between two attempts to hand over. */
const HANDOVER_ELECTIONS = 4;

export function isStuck({ delivery, timing }: SlowGroup): boolean {
  return (delivery.busyTicks ?? 0) >= STUCK_ELECTIONS * timing.electionTicks;
}

/** Call it at each tick. The heartbeats of a stuck leader look healthy, so no follower would replace it. */
export function handOverIfStuck(group: SlowGroup): void {
  const { raw, requests, ticks, timing } = group;
  const round = ticks / (HANDOVER_ELECTIONS * timing.electionTicks);
  if (!Number.isInteger(round) || !isStuck(group) || !group.isLeader) return;
  const others = group.delivery.confState.voters.filter((node) => node !== raw.id && raw.match(node) >= raw.commit);
  // The voters take turns, since another one may be down or stuck too.
  const to = others[round % others.length];
  if (to !== undefined) requests.addTransfer(to, { done: () => undefined, failed: () => undefined });
}

/**
 * Whether so many entries wait for a busy machine that the replica takes no more. They would otherwise fill the memory
 * that the logs of all groups share.
 */
export function isBacklogFull({ delivery, log, limits, appliedIndex }: SlowGroup): boolean {
  if (delivery.busyTicks === undefined) return false;
  const bytesMax = Math.min(limits.uncommittedBytesMax, limits.nodeLogBytesMax / 8);
  if (log.lastIndex() - appliedIndex > 4 * limits.proposalsPendingMax) return true;
  return log.bytes > bytesMax && log.compactionIndexKeeping(log.lastIndex() - appliedIndex, bytesMax) > appliedIndex;
}
