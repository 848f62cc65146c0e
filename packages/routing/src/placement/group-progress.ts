import type { GroupPlacement, RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology } from '../topology/topology.js';
import { votersAtRest } from './join-placement.js';

/** What the questions about a group's way to its target read. */
export interface GroupProgressInput {
  /** Where groups live. */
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

/** Whether a group is being moved to its target: it is not there, and nothing that it needs is away. */
export function isOnItsWay(input: GroupProgressInput, target: GroupPlacement): boolean {
  return (
    !isSettled(input, target) &&
    hasQuorum(input, target.group) &&
    target.voters.every((voter) => input.reachable.has(voter))
  );
}

/** Whether a group is at rest and all its voters are there, so that one of them may move for the sake of order. */
export function isWhole(input: GroupProgressInput, target: GroupPlacement): boolean {
  return isSettled(input, target) && target.voters.every((voter) => input.reachable.has(voter));
}

/** Nodes that may get replicas, ascending: they vote, stay, can be reached, and others can dial them. */
export function homesOf({ nodes }: ClusterTopology, reachable: ReadonlySet<number>): number[] {
  return [...nodes.values()]
    .filter(
      ({ id, voter, state, addresses }) => voter && state === 'active' && addresses.length > 0 && reachable.has(id),
    )
    .map(({ id }) => id);
}
