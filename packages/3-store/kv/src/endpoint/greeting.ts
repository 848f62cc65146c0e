import { type ClusterMap, encodeClusterMap, encodeGreeting, type GroupLeader } from '@flotilla/protocol/internal';
import { hasCapability } from '@flotilla/wire/internal';
import type { FullNode } from './endpoint-node.js';
import type { Relay } from './relay.js';

/** The greeting for a client that may read the map. */
export function greetingFor(hello: Uint8Array, node: FullNode, relay: Relay | undefined): Uint8Array {
  const relays = relay !== undefined && hasCapability(hello, 'asksForRelay');
  return encodeGreeting({ relays, map: encodeClusterMap(clusterMapOf(node)) });
}

/** The map as this node knows it. */
export function clusterMapOf(node: FullNode): ClusterMap {
  const routing = node.routing();
  const leaders: GroupLeader[] = [];
  for (const group of routing.groups.keys()) {
    const hint = node.leaderHint(group);
    if (hint !== undefined) leaders.push({ group, node: hint.node });
  }
  return {
    nodeId: node.nodeId,
    clusterId: node.clusterId,
    routing,
    topology: node.topology(),
    leaders,
    generations: generationsOf(node),
  };
}

function generationsOf(node: FullNode): NonNullable<ClusterMap['generations']> {
  const all = Array.from(node.routing().groups.keys(), (group) => ({
    group,
    generation: node.sessionGeneration(group),
  }));
  return all.filter(({ generation }) => generation !== 0);
}
