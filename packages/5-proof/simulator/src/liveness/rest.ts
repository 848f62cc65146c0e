import { diskForksOf, type GroupStatus } from '@flotilla/cluster/internal';
import type { SimulatedCluster } from '../world/simulated-cluster.js';
import type { SimulatedNode } from '../world/simulated-node.js';

/** A replica, as its node reports it. */
interface Replica {
  readonly computer: string;
  readonly nodeId: number;
  readonly status: GroupStatus;
}

/**
 * Explains why these computers have not settled, or returns undefined. They have settled if each is ready, every group
 * has one leader that all replicas follow, no membership change is in progress, all replicas have applied the same
 * entries, and no replica runs outside its group's configuration.
 *
 * @param computers All computers, or a subset with a quorum of every group.
 */
export function unrest(cluster: SimulatedCluster, computers: readonly SimulatedNode[]): string | undefined {
  const replicas = new Map<number, Replica[]>(cluster.groups.map((group) => [group, []]));
  for (const { name, running, state } of computers) {
    if (running === undefined || running.lifecycle.phase !== 'ready')
      return `${name} is ${running?.lifecycle.phase ?? state}`;
    const [split] = running.pendingSplits();
    if (split !== undefined) return `${name} waits for the split of group ${split.parent}`;
    for (const status of running.groupStatuses()) {
      if (status.stopped === undefined && diskForksOf(running.stateMachine(status.group))?.hasLeftovers === true)
        return `${name} still has data that has left group ${status.group}`;
      replicas.get(status.group)?.push({ computer: name, nodeId: running.nodeId, status });
    }
  }
  for (const [group, held] of replicas) {
    const why = whyGroupUnsettled(held, new Set(computers.map(({ nodeId }) => nodeId ?? 0)));
    if (why !== undefined) return `group ${group}: ${why}`;
  }
  return undefined;
}

function whyGroupUnsettled(replicas: readonly Replica[], present: ReadonlySet<number>): string | undefined {
  const leaders = replicas.filter(({ status }) => status.role === 'leader');
  const [leader, other] = leaders;
  if (leader === undefined) return 'no leader';
  if (other !== undefined) return `${leader.computer} and ${other.computer} both lead`;
  const { confState, commitIndex, term, lastIndex } = leader.status;
  if (confState.votersOutgoing.length > 0) return 'its configuration is joint';
  if (lastIndex !== commitIndex)
    return `its leader ${leader.computer} holds entries up to ${lastIndex}, committed ${commitIndex}`;
  const named = new Set([...confState.voters, ...confState.learners, ...confState.learnersNext]);
  for (const { computer, nodeId, status } of replicas) {
    if (status.stopped !== undefined) return `it stopped on ${computer}: ${status.stopped}`;
    if (!named.has(nodeId))
      return `${computer} runs a replica as node ${nodeId}, which its configuration does not name`;
    if (status.leader !== leader.nodeId || status.term !== term)
      return `${computer} follows ${status.leader ?? 'nobody'} in term ${status.term}`;
    if (status.appliedIndex !== commitIndex) return `${computer} has applied ${status.appliedIndex} of ${commitIndex}`;
  }
  const held = new Set(replicas.map(({ nodeId }) => nodeId));
  const missing = [...named].find((id) => present.has(id) && !held.has(id));
  return missing === undefined ? undefined : `node ${missing} is named by its configuration and holds no replica`;
}

/**
 * Describes the pending requests on these computers, if any. At rest there are usually none, but watches and
 * compactions cause some.
 */
export function whyRequestsPending(computers: readonly SimulatedNode[]): string | undefined {
  for (const { name, running } of computers) {
    for (const { group, proposals, reads } of running?.groupLoads() ?? []) {
      if (proposals + reads > 0) return `${proposals} proposals and ${reads} reads wait in group ${group} on ${name}`;
    }
  }
  return undefined;
}
