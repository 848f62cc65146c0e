import { invalidArgument } from '@flotilla/errors/internal';
import { type GroupTarget, planReturn } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import type { WaitOptions } from '../../host/group-set/hosted-groups.js';
import type { MemberDecision } from '../control/member-requests.js';
import type { MetadataGroup } from '../control/metadata-group.js';
import type { Peers } from '../control/peers.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { NodeFacts } from '../placement/placement-plan.js';
import { withTargets } from './gradual-departure.js';

/** The dependencies of group 0's leader for decisions about members. */
export interface DecidingLeader {
  readonly runtime: Runtime;
  readonly metadata: MetadataGroup;
  readonly peers: Peers;
  /** Asks the nodes for their labels and memory. */
  readonly facts: () => Promise<NodeFacts>;
}

/** Nodes that group 0's leader can reach, itself included. */
export function reachableNodes({ metadata, peers }: DecidingLeader): number[] {
  return [...metadata.state.topology.nodes.keys()].filter((node) => peers.isAlive(node));
}

/**
 * Cancels the removal of a node. It keeps its remaining replicas; those that have moved return only if the rebalancer
 * decides so. Does nothing for a node that is not being removed.
 *
 * @throws {FlotillaError} InvalidArgument for an unknown or removed node, or the proposal's error
 */
export async function cancelRemoval(node: number, leader: DecidingLeader, wait: WaitOptions): Promise<MemberDecision> {
  const state = leader.metadata.state;
  const info = state.topology.nodes.get(node);
  if (info === undefined || info.state === 'decommissioned') {
    const reason = info === undefined ? `there is no node ${node}` : `node ${node} is out of the cluster already`;
    throw invalidArgument('node', reason);
  }
  if (info.state !== 'draining') return { node: 0, index: state.index };
  const { topology, routing } = state;
  const entry = {
    kind: 'placement' as const,
    topologyVersion: topology.version,
    routingVersion: routing.version,
    targets: targetsWith(state, node),
    kept: node,
  };
  const { index } = await leader.metadata.proposeAsLeader(entry, wait);
  return { node: 0, index };
}

/** The state from which the removal of a draining node is planned anew, for another replacement. */
export function beforeDrain(state: MetadataState, node: number): MetadataState {
  return { ...state, targets: withTargets(state.targets, targetsWith(state, node)) };
}

function targetsWith({ topology, targets, routing, replicationFactor }: MetadataState, id: number): GroupTarget[] {
  const node = topology.nodes.get(id);
  return node === undefined ? [] : planReturn({ targets, table: routing, node, replicationFactor });
}
