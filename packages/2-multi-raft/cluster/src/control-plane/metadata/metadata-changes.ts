import { invalidArgument, isFlotillaError } from '@flotilla/errors/internal';
import {
  type AdmissionRequest,
  type ClusterTopology,
  decideAdmission,
  type GroupPlacement,
  type GroupTarget,
  type NodeInfo,
  planJoin,
  type RoutingTable,
  withGroupMembership,
  withNode,
  withNodeAddresses,
  withNodeState,
  withVshardMoved,
} from '@flotilla/routing/internal';
import { nodeIdCollision } from '../../host/errors.js';
import { targetsAfterDrain } from '../../migrations/drain-entry.js';
import { ascends, type ClusterChange, type TopologyChange } from './cluster-change.js';
import type { MetadataEntry } from './metadata-entry.js';
import { APPLIED, type MetadataResult } from './metadata-result.js';
import type { MetadataState } from './metadata-state.js';

/** The state after a change, and its result. */
export interface Changed {
  readonly state: MetadataState;
  readonly result: MetadataResult;
}

/**
 * Applies one change of topology, routing or memberships. Pure and deterministic.
 *
 * @throws {FlotillaError} the refusal; the state is then as before.
 */
export function applyChange(state: MetadataState, entry: ClusterChange): Changed {
  switch (entry.kind) {
    case 'topology':
      return applyTopologyChange(state, entry.change);
    case 'routing':
      return done({ ...state, routing: withVshardMoved(state.routing, entry.change.vshard, entry.change.group) });
    case 'membership':
      return done({ ...state, routing: withGroupMembership(state.routing, entry.membership) });
  }
}

function applyTopologyChange(state: MetadataState, change: TopologyChange): Changed {
  switch (change.kind) {
    case 'admit':
      return admit(state, change);
    case 'activate':
      return done(activate(state, change.node, change.incarnation));
    case 'reserve':
      return reserve(state, change.node);
    case 'drain':
      return done(drain(state, change));
    case 'decommission':
      return done(decommission(state, change.node));
    case 'pin':
      return done(pin(state, change));
  }
}

function admit(state: MetadataState, change: TopologyChange & { readonly kind: 'admit' }): Changed {
  const admission = decideAdmission(state.topology, change.request);
  if (admission.kind === 'refused') throw admission.error;
  const { node } = admission;
  const result = { node: node.id, value: APPLIED.value };
  if (admission.kind === 'known') return { state, result };
  const topology = withNode(withoutAddressesOf(state.topology, node), node);
  if (admission.kind === 'moved') return { state: { ...state, topology }, result };
  return { state: withVacanciesFilled({ ...state, topology }, node.id, change.learnerOf), result };
}

/** A new node is active at once and in no group: the rebalancer gives it replicas by its memory and labels. */
export function admitEmpty(state: MetadataState, request: AdmissionRequest): Changed {
  const { state: next, result } = admit(state, { kind: 'admit', request, learnerOf: [] });
  if (state.topology.nodes.has(result.node)) return { state: next, result };
  const topology = withNodeState(next.topology, result.node, request.voter ? 'active' : 'learner');
  return { state: { ...state, topology }, result };
}

/** Adds the node to the targets that have room for it. */
function withVacanciesFilled(state: MetadataState, node: number, learnerOf: readonly number[]): MetadataState {
  const { topology, replicationFactor } = state;
  const targets = new Map(state.targets);
  for (const { group, role } of planJoin({ topology, table: targetTable(state), node, replicationFactor, learnerOf })) {
    const target = targets.get(group);
    if (target === undefined) continue;
    if (role === 'voter') targets.set(group, { ...target, voters: withId(target.voters, node) });
    else targets.set(group, { ...target, learners: withId(target.learners, node) });
  }
  return { ...state, targets };
}

/** An address belongs to the node that claimed it last. */
function withoutAddressesOf(topology: ClusterTopology, node: NodeInfo): ClusterTopology {
  let result = topology;
  for (const other of topology.nodes.values()) {
    const kept = other.addresses.filter((address) => !node.addresses.includes(address));
    if (other.id !== node.id && kept.length < other.addresses.length)
      result = withNodeAddresses(result, other.id, kept);
  }
  return result;
}

function activate(state: MetadataState, id: number, incarnation: string): MetadataState {
  const node = memberOf(state.topology, id);
  if (node.incarnation !== incarnation) throw invalidArgument('incarnation', `node ${id} has another incarnation`);
  if (node.state !== 'joining') return state;
  const topology = withNodeState(state.topology, id, node.voter ? 'active' : 'learner');
  // Others may have left since its admission, and a joining node does not replace them.
  return node.voter ? withVacanciesFilled({ ...state, topology }, id, []) : { ...state, topology };
}

function reserve(state: MetadataState, id: number): Changed {
  const { topology } = state;
  const node = id === 0 ? topology.lastNodeId + 1 : id;
  if (topology.nodes.has(node)) {
    throw nodeIdCollision(
      node,
      `node id ${node} is taken, and ids are never reused. Choose another id, or leave it unset`,
    );
  }
  const result = { node, value: APPLIED.value };
  if (node <= topology.lastNodeId) return { state, result };
  return { state: { ...state, topology: { ...topology, version: topology.version + 1, lastNodeId: node } }, result };
}

function drain(state: MetadataState, change: TopologyChange & { readonly kind: 'drain' }): MetadataState {
  const node = memberOf(state.topology, change.node);
  if (node.state === 'draining') return state;
  const targets = targetsAfterDrain(state, change);
  return { ...state, topology: drained(state, node), targets };
}

/**
 * Starts draining a node, with new targets for its groups.
 *
 * @throws {FlotillaError} InvalidArgument if the targets are stale or invalid
 */
export function applyDeparture(
  state: MetadataState,
  entry: MetadataEntry & { readonly kind: 'departure' },
): MetadataState {
  const node = memberOf(state.topology, entry.node);
  checkVersion('topologyVersion', state.topology, entry.topologyVersion);
  const targets = withTargets(state, entry.targets);
  const topology = drained(state, node);
  // The version also rises if the node was draining already, so that other nodes pull the new targets.
  return { ...state, topology: { ...topology, version: state.topology.version + 1 }, targets };
}

/**
 * Sets new targets for groups, and may cancel the drain of a node.
 *
 * @throws {FlotillaError} InvalidArgument if the targets are stale or invalid
 */
export function applyPlacement(
  state: MetadataState,
  entry: MetadataEntry & { readonly kind: 'placement' },
): MetadataState {
  const { topology, routing } = state;
  checkVersion('topologyVersion', topology, entry.topologyVersion);
  checkVersion('routingVersion', routing, entry.routingVersion);
  const targets = withTargets(state, entry.targets);
  // The version rises, so that other nodes pull the new targets.
  const next = { ...state, routing: { ...routing, version: routing.version + 1 }, targets };
  return entry.kept === 0 ? next : { ...next, topology: kept(topology, memberOf(topology, entry.kept)) };
}

function kept(topology: ClusterTopology, { id, state, voter }: NodeInfo): ClusterTopology {
  if (state !== 'draining')
    throw invalidArgument('kept', `node ${id} is ${state}, and only a drained node can be kept`);
  return withNodeState(topology, id, voter ? 'active' : 'learner');
}

/** @throws {FlotillaError} InvalidArgument, which `isStalePlan` recognises */
export function checkVersion(argument: string, { version }: { readonly version: number }, seen: number): void {
  if (version !== seen) throw invalidArgument(argument, 'the cluster changed since this was decided');
}

/** Whether group 0 refused an entry only because the cluster changed since it was planned. */
export function isStalePlan(error: unknown): boolean {
  return isFlotillaError(error, 'InvalidArgument') && error.details.argument.endsWith('Version');
}

function withTargets(state: MetadataState, changed: readonly GroupTarget[]): Map<number, GroupPlacement> {
  const targets = new Map(state.targets);
  for (const { group, voters, learners } of changed) {
    const target = targets.get(group);
    const isValid = voters.length > 0 && ascends(voters) && ascends(learners);
    if (target === undefined || !isValid || learners.some((id) => voters.includes(id))) {
      throw invalidArgument('targets', `the target of group ${group} is invalid`);
    }
    for (const id of [...voters, ...learners]) memberOf(state.topology, id);
    targets.set(group, { ...target, voters, learners });
  }
  return targets;
}

/** Marks a node as draining. A joining node is activated first. */
function drained(state: MetadataState, node: NodeInfo): ClusterTopology {
  const { topology } = node.state === 'joining' ? activate(state, node.id, node.incarnation) : state;
  return withNodeState(topology, node.id, 'draining');
}

function decommission(state: MetadataState, id: number): MetadataState {
  const node = memberOf(state.topology, id);
  if (node.state !== 'draining')
    throw invalidArgument('node', `node ${id} is ${node.state}, and only a drained node is taken out`);
  for (const table of [state.routing.groups, state.targets]) {
    for (const { group, voters, learners } of table.values()) {
      if (voters.includes(id) || learners.includes(id))
        throw invalidArgument('node', `node ${id} still has a part in group ${group}`);
    }
  }
  return { ...state, topology: withNodeState(state.topology, id, 'decommissioned') };
}

/** Idempotent. A pinned node keeps at least one key, as otherwise any certificate of the authority could act as it. */
function pin(state: MetadataState, change: TopologyChange & { readonly kind: 'pin' }): MetadataState {
  const node = memberOf(state.topology, change.node);
  const spkiPins = [...new Set([...node.spkiPins, ...change.add])].filter((key) => !change.remove.includes(key));
  if (spkiPins.length === 0 && node.spkiPins.length > 0) {
    throw invalidArgument(
      'remove',
      `node ${node.id} would be left without a key on record. Put another on record first`,
    );
  }
  return { ...state, topology: withNode(state.topology, { ...node, spkiPins }) };
}

/** Targets as a table, for plans that read one. */
function targetTable(state: MetadataState): RoutingTable {
  return { ...state.routing, groups: state.targets };
}

/** @throws {FlotillaError} InvalidArgument for an unknown or removed node */
export function memberOf(topology: ClusterTopology, id: number): NodeInfo {
  const node = topology.nodes.get(id);
  if (node === undefined) throw invalidArgument('node', `there is no node ${id}`);
  if (node.state === 'decommissioned') throw invalidArgument('node', `node ${id} was taken out of the cluster`);
  return node;
}

function withId(ids: readonly number[], id: number): readonly number[] {
  return ids.includes(id) ? ids : [...ids, id].toSorted((a, b) => a - b);
}

function done(state: MetadataState): Changed {
  return { state, result: APPLIED };
}
