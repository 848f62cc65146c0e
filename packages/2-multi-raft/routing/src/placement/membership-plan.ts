import { FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { type GroupPlacement, METADATA_GROUP, type RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology, NodeInfo } from '../topology/topology.js';
import { votersMax } from './join-placement.js';
import type { GroupTarget } from './replica-move.js';

/**
 * One change of one group: `remove` leaves. If `add` is given, it takes the place in the same joint change, once it has
 * caught up as a learner.
 */
export interface MembershipStep {
  readonly group: number;
  readonly role: 'voter' | 'learner';
  readonly remove: number;
  readonly add: number | undefined;
}

/**
 * Input of `planRemoval` and `planReplacement`. Replicas run them when they apply a stored entry that has no
 * targets, so their results must never change. They know neither memory nor failure domains: use `planDeparture`.
 */
export interface MembershipPlanInput {
  readonly topology: ClusterTopology;
  readonly table: RoutingTable;
  /** The node that leaves. */
  readonly remove: number;
  readonly replicationFactor: number;
  /** The nodes that are reachable now. Each group needs a quorum of them before and after its step. */
  readonly reachable: ReadonlySet<number>;
}

/**
 * Plans to replace `remove` by `add` in every group: first the data groups in ascending order, then group 0. If `add`
 * is already a voter of a group and the group would fall below its replication factor, another node takes the place, as
 * in `planRemoval`.
 *
 * @throws {FlotillaError} InvalidArgument if a node is unknown or cannot take part, or if both are the same;
 * UnsafeMembershipChange if a group would fall below its replication factor; QuorumLost if too few voters are
 * reachable. All are definite and thrown before the first step.
 */
export function planReplacement(input: MembershipPlanInput & { readonly add: number }): MembershipStep[] {
  checkReplacement(input.topology, input.remove, input.add);
  return planSteps(input, input.add);
}

/**
 * Plans to remove `remove` from every group: first the data groups in ascending order, then group 0. If a data group
 * would fall below its replication factor, or group 0 below five voters, another node takes the place if there is one:
 * the one with the fewest replicas, then the lowest id.
 *
 * @throws {FlotillaError} InvalidArgument for an unknown node; UnsafeMembershipChange if no node can take over a
 * replica; QuorumLost if too few voters are reachable. All are definite and thrown before the first step.
 */
export function planRemoval(input: MembershipPlanInput): MembershipStep[] {
  presentNode(input.topology, input.remove);
  return planSteps(input, undefined);
}

function planSteps(input: MembershipPlanInput, add: number | undefined): MembershipStep[] {
  const { table, remove } = input;
  const replicas = replicaCounts(table);
  return dataGroupsFirst(table).flatMap((placement): MembershipStep[] => {
    const { group, voters } = placement;
    const role = roleOf(placement, remove);
    if (role === undefined) return [];
    const addRole = add === undefined ? undefined : roleOf(placement, add);
    if (role === 'learner') return [{ group, role, remove, add: addRole === undefined ? add : undefined }];
    const needsOther = add === undefined || voters.includes(add);
    const step = { group, role, remove, add: needsOther ? stepIn(input, placement, replicas) : add };
    checkStep(input, placement, step);
    return [step];
  });
}

/** @throws {FlotillaError} InvalidArgument unless `add` can take the place of `remove` */
export function checkReplacement(topology: ClusterTopology, remove: number, add: number): void {
  const leaving = presentNode(topology, remove);
  const coming = presentNode(topology, add);
  if (add === remove) throw invalidMembershipChange('add', `node ${add} cannot replace itself`);
  if (leaving.voter && !coming.voter)
    throw invalidMembershipChange('add', `node ${add} never votes and cannot replace the voter ${remove}`);
  if (coming.state === 'draining') throw invalidMembershipChange('add', `node ${add} is being drained itself`);
}

/** The target that a step leads to. */
export function targetAfterStep(target: GroupTarget, { role, remove, add }: MembershipStep): GroupTarget {
  const { group } = target;
  const voters = target.voters.filter((id) => id !== remove);
  const learners = target.learners.filter((id) => id !== remove);
  if (add === undefined) return { group, voters, learners };
  if (role === 'learner') return { group, voters, learners: withId(learners, add) };
  return { group, voters: withId(voters, add), learners: learners.filter((id) => id !== add) };
}

function withId(ids: readonly number[], id: number): readonly number[] {
  return ids.includes(id) ? ids : [...ids, id].toSorted((a, b) => a - b);
}

/**
 * The minimum number of voters in a plan, also for group 0: the replication factor, or the current number if that is
 * lower.
 */
export function votersRequired(placement: GroupPlacement, replicationFactor: number): number {
  return Math.max(1, Math.min(replicationFactor, placement.voters.length));
}

function checkStep(input: MembershipPlanInput, placement: GroupPlacement, step: MembershipStep): void {
  const { group, voters } = placement;
  const kept = voters.filter((voter) => voter !== step.remove);
  const after = step.add === undefined ? kept : [...kept, step.add];
  const required = votersRequired(placement, input.replicationFactor);
  if (after.length < required) throw tooFewVoters(step.remove, group, voters.length - 1, required);
  checkQuorum(input.reachable, group, voters, `to take node ${step.remove} out`);
  checkQuorum(input.reachable, group, after, `once node ${step.remove} is out`);
}

/** @throws {FlotillaError} QuorumLost unless a majority of the voters is reachable */
export function checkQuorum(
  reachable: ReadonlySet<number>,
  group: number,
  voters: readonly number[],
  when: string,
): void {
  const present = voters.filter((voter) => reachable.has(voter)).length;
  const quorum = Math.floor(voters.length / 2) + 1;
  if (present >= quorum) return;
  throw new FlotillaError('QuorumLost', {
    message:
      `group ${group} needs ${quorum} of its ${voters.length} voters ${when}, and ${present} can be reached. ` +
      'Nothing was changed; bring voters back first',
    details: { group, reachable: present, voters: voters.length },
    outcome: 'definite',
  });
}

/**
 * The node that takes the place of `remove`, if the group would otherwise have fewer voters than it should. For group 0
 * that is more than its minimum. Undefined if none is needed or available.
 */
function stepIn(
  input: MembershipPlanInput,
  placement: GroupPlacement,
  replicas: Map<number, number>,
): number | undefined {
  if (placement.voters.length > votersMax(placement.group, input.replicationFactor)) return undefined;
  const candidates = [...input.topology.nodes.values()].filter(
    (node) =>
      node.voter &&
      node.state === 'active' &&
      node.id !== input.remove &&
      input.reachable.has(node.id) &&
      !placement.voters.includes(node.id),
  );
  candidates.sort((a, b) => (replicas.get(a.id) ?? 0) - (replicas.get(b.id) ?? 0) || a.id - b.id);
  const add = candidates[0]?.id;
  if (add !== undefined) replicas.set(add, (replicas.get(add) ?? 0) + 1);
  return add;
}

/** The number of data group replicas on each node. */
function replicaCounts(table: RoutingTable): Map<number, number> {
  const counts = new Map<number, number>();
  for (const { group, voters } of table.groups.values()) {
    if (group === METADATA_GROUP) continue;
    for (const voter of voters) counts.set(voter, (counts.get(voter) ?? 0) + 1);
  }
  return counts;
}

function dataGroupsFirst(table: RoutingTable): GroupPlacement[] {
  const groups = [...table.groups.values()];
  return [
    ...groups.filter((placement) => placement.group !== METADATA_GROUP),
    ...groups.filter((placement) => placement.group === METADATA_GROUP),
  ];
}

function roleOf(placement: GroupPlacement, node: number): 'voter' | 'learner' | undefined {
  if (placement.voters.includes(node)) return 'voter';
  return placement.learners.includes(node) ? 'learner' : undefined;
}

/** @throws {FlotillaError} InvalidArgument unless the node is a member */
export function presentNode(topology: ClusterTopology, id: number): NodeInfo {
  const node = topology.nodes.get(id);
  if (node === undefined) throw invalidMembershipChange('node', `there is no node ${id}`);
  if (node.state === 'decommissioned') throw invalidMembershipChange('node', `node ${id} is decommissioned`);
  return node;
}

/** The refusal of a removal. `voters` is the number that would be left. */
export function tooFewVoters(
  node: number,
  group: number,
  voters: number,
  required: number,
): FlotillaError<'UnsafeMembershipChange'> {
  return new FlotillaError('UnsafeMembershipChange', {
    message:
      `taking node ${node} out would leave group ${group} with ${voters} of the ${required} voters that it must have, and ` +
      'no other node can take its place. Nothing was changed; add a node first (members add), or replace this one (members replace)',
    details: { node, group, voters, required },
  });
}

function invalidMembershipChange(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `the members were not changed: ${reason}` });
}
