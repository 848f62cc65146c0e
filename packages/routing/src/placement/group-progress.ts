import type { GroupPlacement, RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology } from '../topology/topology.js';
import { votersAtRest } from './join-placement.js';

/** Input of the functions that compare a group with its target. */
export interface GroupProgressInput {
  /** The current placement. */
  readonly table: RoutingTable;
  readonly replicationFactor: number;
  /** Nodes that can be reached now. */
  readonly reachable: ReadonlySet<number>;
}

/** Whether a group has reached its target. One that has two voters for another reason keeps them. */
export function isSettled(
  { table, replicationFactor }: Omit<GroupProgressInput, 'reachable'>,
  target: GroupPlacement,
): boolean {
  const voters = table.groups.get(target.group)?.voters ?? [];
  const atRest = votersAtRest(target.group, target.voters.length, replicationFactor);
  return voters.length >= atRest && voters.every((voter) => target.voters.includes(voter));
}

/** Whether a majority of the group's voters can be reached. Without one no change of its members can be committed. */
export function hasQuorum(
  { table, reachable }: Pick<GroupProgressInput, 'table' | 'reachable'>,
  group: number,
): boolean {
  const voters = table.groups.get(group)?.voters ?? [];
  return voters.filter((voter) => reachable.has(voter)).length * 2 > voters.length;
}

/** Whether a group is moving to its target: it has not reached it, and all nodes that it needs are reachable. */
export function isOnItsWay(input: GroupProgressInput, target: GroupPlacement): boolean {
  return (
    !isSettled(input, target) &&
    hasQuorum(input, target.group) &&
    target.voters.every((voter) => input.reachable.has(voter))
  );
}

/** Whether a group is at its target with all voters reachable, so that one replica may move for balance. */
export function isHealthy(input: GroupProgressInput, target: GroupPlacement): boolean {
  return isSettled(input, target) && target.voters.every((voter) => input.reachable.has(voter));
}

/** The nodes that may get replicas, ascending: voting, not draining, reachable, and with an address. */
export function candidateNodes({ nodes }: ClusterTopology, reachable: ReadonlySet<number>): number[] {
  return [...nodes.values()]
    .filter(
      ({ id, voter, state, addresses }) => voter && state === 'active' && addresses.length > 0 && reachable.has(id),
    )
    .map(({ id }) => id);
}
