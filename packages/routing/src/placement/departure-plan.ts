import { type GroupPlacement, METADATA_GROUP, type RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology } from '../topology/topology.js';
import type { GroupTarget } from './group-target.js';
import { votersMax } from './join-placement.js';
import { checkQuorum, tooFewVoters, votersRequired } from './membership-plan.js';

/** What the plan of a departure reads. */
export interface DeparturePlanInput {
  readonly topology: ClusterTopology;
  /** The current targets. */
  readonly targets: ReadonlyMap<number, GroupPlacement>;
  /** Where they live. */
  readonly table: RoutingTable;
  /** The node that leaves. */
  readonly remove: number;
  readonly replicationFactor: number;
  /** Nodes that can be reached now. */
  readonly reachable: ReadonlySet<number>;
}

/**
 * New targets for all groups that are to live on `remove`, without it. Unlike `planRemoval` it judges a group by the
 * voters that it has, not by those that it is to have. So a node can go that never came to vote, or that is away while
 * the others are a quorum, and two servers can become one.
 *
 * @throws {FlotillaError} UnsafeMembershipChange if a group would lose a living one of three or more voters and no
 * other node can take its place, or if the node is the last one; QuorumLost if too few voters can be reached
 */
export function planDeparture(input: DeparturePlanInput): GroupTarget[] {
  return [...input.targets.values()]
    .filter(({ voters, learners }) => voters.includes(input.remove) || learners.includes(input.remove))
    .map((target) => targetWithout(input, target));
}

function targetWithout(input: DeparturePlanInput, target: GroupPlacement): GroupTarget {
  const { remove, table, reachable } = input;
  const { group } = target;
  const learners = target.learners.filter((id) => id !== remove);
  if (!target.voters.includes(remove)) return { group, voters: target.voters, learners };
  const present = table.groups.get(group)?.voters ?? [];
  checkQuorum(reachable, group, present, `to take node ${remove} out`);
  const kept = target.voters.filter((id) => id !== remove);
  const substitute = substituteFor(input, target);
  const voters = substitute === undefined ? kept : [...kept, substitute].toSorted((a, b) => a - b);
  // Removing an unreachable voter does not reduce the failures that the group tolerates.
  const mayShrink = !present.includes(remove) || !reachable.has(remove) || present.length <= 2;
  const required = mayShrink ? 1 : votersRequired(target, input.replicationFactor);
  if (voters.length < required) throw tooFewVoters(remove, group, voters.length, required);
  const left = present.filter((id) => id !== remove);
  checkQuorum(reachable, group, left.length === 0 ? voters : left, `once node ${remove} is out`);
  return { group, voters, learners };
}

/** A node that is there and has no part in the group; undefined: none. The one with the fewest groups first. */
function substituteFor(input: DeparturePlanInput, target: GroupPlacement): number | undefined {
  const { topology, targets, remove, reachable, replicationFactor } = input;
  const groupsOf = (node: number): number =>
    [...targets.values()].filter(({ group, voters }) => group !== METADATA_GROUP && voters.includes(node)).length;
  if (target.voters.length > votersMax(target.group, replicationFactor)) return undefined;
  const free = [...topology.nodes.values()].filter(
    ({ id, voter, state }) =>
      voter && state === 'active' && id !== remove && reachable.has(id) && !target.voters.includes(id),
  );
  return free.toSorted((a, b) => groupsOf(a.id) - groupsOf(b.id) || a.id - b.id)[0]?.id;
}
