import type { GroupPlacement, RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology } from '../topology/topology.js';
import { votersAtRest } from './join-placement.js';

/**
 * Why a replica on a reachable node does not run. `healing`: it may soon run again. `failed`: it should be replaced.
 * `unusable`: its log is damaged, so it leaves its group even if no other node can take its place. `stuck`: it runs,
 * but never catches up, and should be replaced.
 */
export type ReplicaTrouble = 'healing' | 'failed' | 'unusable' | 'stuck';

/** Input of the functions that compare a group with its target. */
export interface GroupProgressInput {
  /** The current placement. */
  readonly table: RoutingTable;
  readonly replicationFactor: number;
  /** Nodes that can be reached now. */
  readonly reachable: ReadonlySet<number>;
  /** The replicas that do not run, by group and node (default: none). */
  readonly stopped?: ReadonlyMap<number, ReadonlyMap<number, ReplicaTrouble>> | undefined;
}

/** Whether a node can be reached, and has no stopped replica of the group. */
export function works(
  { reachable, stopped }: Pick<GroupProgressInput, 'reachable' | 'stopped'>,
  group: number,
  node: number,
): boolean {
  return reachable.has(node) && stopped?.get(group)?.has(node) !== true;
}

/** The voters of a target that do not vote yet. */
export function newcomers({ table }: Pick<GroupProgressInput, 'table'>, target: GroupPlacement): number[] {
  const voters = table.groups.get(target.group)?.voters ?? [];
  return target.voters.filter((voter) => !voters.includes(voter));
}

/** Whether a group has reached its target. One that has two voters for another reason keeps them. */
export function isSettled(
  { table, replicationFactor }: Pick<GroupProgressInput, 'table' | 'replicationFactor'>,
  target: GroupPlacement,
): boolean {
  const voters = table.groups.get(target.group)?.voters ?? [];
  const atRest = votersAtRest(target.group, target.voters.length, replicationFactor);
  return voters.length >= atRest && voters.every((voter) => target.voters.includes(voter));
}

/** Whether a majority of the group's voters works. Without one no change of its members can be committed. */
export function hasQuorum(input: Pick<GroupProgressInput, 'table' | 'reachable' | 'stopped'>, group: number): boolean {
  return isWorkingMajority(input, group, input.table.groups.get(group)?.voters ?? []);
}

function isWorkingMajority(
  input: Pick<GroupProgressInput, 'reachable' | 'stopped'>,
  group: number,
  voters: readonly number[],
): boolean {
  return voters.filter((voter) => works(input, group, voter)).length * 2 > voters.length;
}

/** Whether a group is moving to its target: it has not reached it, and all nodes that it needs for that work. */
export function isOnItsWay(input: GroupProgressInput, target: GroupPlacement): boolean {
  const { group, voters } = target;
  return (
    !isSettled(input, target) &&
    hasQuorum(input, group) &&
    isWorkingMajority(input, group, voters) &&
    newcomers(input, target).every((node) => works(input, group, node))
  );
}

/** Whether a group is at its target and all its voters work, so that one replica may move for balance. */
export function isHealthy(input: GroupProgressInput, target: GroupPlacement): boolean {
  return isSettled(input, target) && target.voters.every((voter) => works(input, target.group, voter));
}

/** The nodes that may get replicas, ascending: voting, not draining, reachable, and with an address. */
export function candidateNodes({ nodes }: ClusterTopology, reachable: ReadonlySet<number>): number[] {
  return [...nodes.values()]
    .filter(
      ({ id, voter, state, addresses }) => voter && state === 'active' && addresses.length > 0 && reachable.has(id),
    )
    .map(({ id }) => id);
}
