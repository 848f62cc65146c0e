import { type GroupPlacement, METADATA_GROUP, type RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology, NodeInfo } from '../topology/topology.js';

/** Group 0 accepts joining nodes as voters while it has fewer voters than this. */
export const METADATA_VOTERS_MAX = 5;

/**
 * A group for a joining node to enter. The node always starts as a learner, and remains one if its part is `learner`.
 */
export interface JoinStep {
  readonly group: number;
  readonly role: 'voter' | 'learner';
}

/** Input of `planJoin`. */
export interface JoinPlanInput {
  readonly topology: ClusterTopology;
  readonly table: RoutingTable;
  /** The joining node, which is already in the topology. */
  readonly node: number;
  readonly replicationFactor: number;
  /** The data groups requested by a node with `voter: false`; unknown ones are ignored. */
  readonly learnerOf?: readonly number[];
}

/**
 * The groups that a joining node must still enter, ascending: group 0 while it has fewer than 5 voters, and each data
 * group with fewer voters than the replication factor. Learners that will become voters count as voters, so that nodes
 * that join at the same time do not overfill a group. A node with `voter: false` becomes a learner of group 0 and of
 * the groups it requests. Groups that it has already entered are omitted, so that a retry continues where the first
 * attempt stopped.
 */
export function planJoin(input: JoinPlanInput): JoinStep[] {
  const { topology, table } = input;
  const node = topology.nodes.get(input.node);
  if (node === undefined || node.state === 'decommissioned' || node.state === 'draining') return [];
  const steps: JoinStep[] = [];
  for (const placement of table.groups.values()) {
    if (placement.voters.includes(node.id) || placement.learners.includes(node.id)) continue;
    if (!node.voter) {
      const asked = placement.group === METADATA_GROUP || (input.learnerOf ?? []).includes(placement.group);
      if (asked) steps.push({ group: placement.group, role: 'learner' });
    } else if (votersToBe(topology, placement) < votersMax(placement.group, input.replicationFactor)) {
      steps.push({ group: placement.group, role: 'voter' });
    }
  }
  return steps;
}

/** Input of `mayPromote`. */
export interface PromotionInput {
  readonly topology: ClusterTopology;
  readonly placement: GroupPlacement;
  /** The learner that has caught up. */
  readonly node: number;
  readonly replicationFactor: number;
}

/**
 * Whether a learner that has caught up may become a voter. Its node must be allowed to vote and must not be leaving,
 * and the group must have room: 5 voters in group 0, the replication factor in a data group. Replacements do not need
 * this check, since they are one joint change.
 */
export function mayPromote(input: PromotionInput): boolean {
  const { placement, replicationFactor } = input;
  const node = input.topology.nodes.get(input.node);
  return (
    node !== undefined &&
    willVote(node) &&
    placement.learners.includes(node.id) &&
    placement.voters.length < votersMax(placement.group, replicationFactor)
  );
}

/** The maximum number of voters of a group outside of membership changes. */
export function votersMax(group: number, replicationFactor: number): number {
  return group === METADATA_GROUP ? METADATA_VOTERS_MAX : replicationFactor;
}

/**
 * Whether a group may keep this number of voters. An even number tolerates no more failures than the odd number below
 * it, but has one more node that can fail: a group of two stops if either node does. Even numbers are therefore avoided
 * unless the replication factor is even.
 */
export function isSteadyVoterCount(voters: number, replicationFactor: number): boolean {
  return voters % 2 === 1 || voters === replicationFactor;
}

/** The number of voters that a group should have if this many nodes may vote. */
export function votersAtRest(group: number, nodes: number, replicationFactor: number): number {
  const most = Math.min(votersMax(group, replicationFactor), nodes);
  return isSteadyVoterCount(most, replicationFactor) ? most : most - 1;
}

function votersToBe(topology: ClusterTopology, placement: GroupPlacement): number {
  const learners = placement.learners.filter((id) => {
    const learner = topology.nodes.get(id);
    return learner !== undefined && willVote(learner);
  });
  return placement.voters.length + learners.length;
}

function willVote(node: NodeInfo): boolean {
  return node.voter && node.state !== 'draining' && node.state !== 'decommissioned';
}
