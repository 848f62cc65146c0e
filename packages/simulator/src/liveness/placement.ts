import { METADATA_GROUP, votersAtRest, votersMax } from '@flotilla/routing';
import type { SimulatedCluster } from '../world/simulated-cluster.js';

/**
 * Why replicas are not where they should be, in words; undefined when they are: every node is an active member, and
 * every group has as many voters as its replication factor (of group 0: five) and the number of nodes allow. A node
 * that would make the number even learns. From cluster level 2 on the nodes vote in equally many data groups, within
 * one.
 */
export function misplacement(cluster: SimulatedCluster, replicationFactor: number): string | undefined {
  const ids: number[] = [];
  for (const { name, running } of cluster.nodes.values()) {
    const state = running?.topology().nodes.get(running.nodeId)?.state;
    if (running === undefined || state !== 'active') return `${name} is ${state ?? 'no member'}`;
    ids.push(running.nodeId);
  }
  const replicas = new Map(ids.map((id) => [id, 0]));
  for (const group of cluster.groups) {
    const leader = cluster.leader(group)?.running;
    if (leader === undefined) return `group ${group} has no leader`;
    const { members, learners } = leader.groupStatus(group);
    const wanted = votersAtRest(group, ids.length, replicationFactor);
    const waiting = Math.min(votersMax(group, replicationFactor), ids.length) - wanted;
    const strange = members.find((id) => !ids.includes(id));
    if (strange !== undefined) return `group ${group} has the voter ${strange}, which is not a node`;
    // Two voters that were left of three stay two.
    const isRight = members.length === wanted || (members.length === 2 && ids.length === 2);
    if (!isRight) return `group ${group} has ${members.length} voters of ${wanted}`;
    if (learners.length > waiting) return `group ${group} has the learners ${learners.join(' ')}`;
    if (group !== METADATA_GROUP) for (const id of members) replicas.set(id, (replicas.get(id) ?? 0) + 1);
  }
  return ids.length >= replicationFactor && rebalances(cluster) ? unevenness(replicas) : undefined;
}

function rebalances(cluster: SimulatedCluster): boolean {
  return [...cluster.nodes.values()].every(({ running }) => running?.mayUse(2) === true);
}

function unevenness(replicas: ReadonlyMap<number, number>): string | undefined {
  const counts = [...replicas.values()];
  if (Math.max(...counts) - Math.min(...counts) <= 1) return undefined;
  return `nodes vote in unequally many data groups: ${[...replicas].map(([id, count]) => `${id} in ${count}`).join(', ')}`;
}
