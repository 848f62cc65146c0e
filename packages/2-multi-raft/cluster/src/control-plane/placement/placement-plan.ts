import type { ConfChange, ConfChangeType } from '@flotilla/raft-core';
import { type GroupPlacement, METADATA_GROUP, type PlacementInput } from '@flotilla/routing';
import type { MetadataState } from '../metadata/metadata-state.js';
import { repairOf } from '../metadata/repair-changes.js';
import { isSplitting } from '../metadata/split-changes.js';

/** An action that brings a group closer to its target. */
export type PlacementAction =
  /** The node opens a replica, then the group adds it as a learner. */
  | { readonly kind: 'add-learner'; readonly group: number; readonly node: number; readonly open: boolean }
  /** Opens a learner's replica. A joining node misses this if it became a target after it received its answer. */
  | { readonly kind: 'open'; readonly group: number; readonly node: number }
  /** The group removes an unwanted learner, or an unwanted voter once all target voters vote. */
  | { readonly kind: 'remove'; readonly group: number; readonly node: number };

/**
 * The next actions from a group's reported members towards its target. Pure. The group's leader promotes learners
 * itself, and a joining node opens its own replicas.
 */
export function placementActions(state: MetadataState, group: number): readonly PlacementAction[] {
  const actual = state.routing.groups.get(group);
  const target = state.targets.get(group);
  if (actual === undefined || target === undefined || actual.incarnation !== target.incarnation) return [];
  if (isSplitting(state, group) || repairOf(state, group) !== undefined) return [];
  const actions: PlacementAction[] = [];
  for (const node of [...target.voters, ...target.learners]) {
    const info = state.topology.nodes.get(node);
    if (isMember(actual, node)) continue;
    if (info === undefined || info.state === 'decommissioned') continue;
    actions.push({ kind: 'add-learner', group, node, open: info.state !== 'joining' });
  }
  for (const node of actual.learners) {
    const info = state.topology.nodes.get(node);
    if (!isMember(target, node)) actions.push({ kind: 'remove', group, node });
    else if (info !== undefined && info.state !== 'joining' && info.state !== 'decommissioned') {
      actions.push({ kind: 'open', group, node });
    }
  }
  if (target.voters.every((voter) => actual.voters.includes(voter))) {
    // All are tried in turn: the group may need a live voter for its quorum until a dead one is out.
    for (const node of actual.voters) {
      if (!target.voters.includes(node) && mayLeave(state, group, node)) actions.push({ kind: 'remove', group, node });
    }
  }
  return actions;
}

/** Whether a node is a voter or a learner in a placement. */
function isMember(placement: GroupPlacement | undefined, node: number): boolean {
  return placement !== undefined && (placement.voters.includes(node) || placement.learners.includes(node));
}

/** The groups that a joiner must be a member of before it gets its answer. */
export function groupsToEnter(state: MetadataState, node: number): readonly number[] {
  return [...state.targets.values()].filter((target) => isMember(target, node)).map((target) => target.group);
}

/** The groups of `groupsToEnter` that have not added the node yet, according to their leaders. */
export function groupsMissing(state: MetadataState, node: number): readonly number[] {
  return groupsToEnter(state, node).filter((group) => !isMember(state.routing.groups.get(group), node));
}

/** Whether a draining node has left all groups. */
export function isDrained(state: MetadataState, node: number): boolean {
  if (state.topology.nodes.get(node)?.state !== 'draining') return false;
  return ![...state.routing.groups.values(), ...state.targets.values()].some((placement) => isMember(placement, node));
}

/** Whether a node is a current or intended member of a group. */
export function belongsTo(state: MetadataState, group: number, node: number): boolean {
  return isMember(state.routing.groups.get(group), node) || isMember(state.targets.get(group), node);
}

/** Data groups of the cluster, ascending. */
export function dataGroups(state: MetadataState): readonly number[] {
  return [...state.routing.groups.keys()].filter((group) => group !== METADATA_GROUP);
}

/** Whether the predicate holds for a majority of the voters. */
export function isMajority(voters: readonly number[], isActive: (node: number) => boolean): boolean {
  return voters.filter(isActive).length * 2 > voters.length;
}

/** The labels and memory that the nodes report, for the placement rule. */
export type NodeFacts = Required<Pick<PlacementInput, 'labels' | 'memory'>>;

/** The input of the placement rule: the metadata, and the reports of the nodes. */
export function placementInput(state: MetadataState, reachable: Iterable<number>, facts?: NodeFacts): PlacementInput {
  const { topology, targets, routing: table, replicationFactor } = state;
  return { topology, targets, table, replicationFactor, reachable: new Set(reachable), ...facts };
}

/** Group 0 last: a node that leaves the cluster votes there until it is out of every data group. */
export function mayLeave(state: MetadataState, group: number, node: number): boolean {
  if (group !== METADATA_GROUP || state.topology.nodes.get(node)?.state !== 'draining') return true;
  return dataGroups(state).every((other) => !isMember(state.routing.groups.get(other), node));
}

/** A configuration change of one node. */
export function simpleChange(type: ConfChangeType, nodeId: number): ConfChange {
  return { kind: 'v1', type, nodeId, context: new Uint8Array(0) };
}
