import { EMPTY_TOPOLOGY, initialRoutingTable, withNode } from '@flotilla/routing/internal';
import { targetsOf } from '../src/control-plane/metadata/apply-metadata.js';
import { EMPTY_METADATA, type MetadataState } from '../src/control-plane/metadata/metadata-state.js';

/** Five active servers. All groups are at rest on the first three. */
export function fiveServers(dataGroups: number): MetadataState {
  const node = { name: undefined, voter: true, versions: { min: 1, max: 1 }, spkiPins: [], state: 'active' as const };
  const topology = [1, 2, 3, 4, 5].reduce(
    (nodes, id) => withNode(nodes, { ...node, id, addresses: [`mem://n${id}:1`], incarnation: String(id).repeat(16) }),
    EMPTY_TOPOLOGY,
  );
  const routing = initialRoutingTable({ nodes: [1, 2, 3], dataGroups, replicationFactor: 3 });
  return { ...EMPTY_METADATA, replicationFactor: 3, topology, routing, targets: targetsOf(routing) };
}

/** The state with other target voters for a group. */
export function withTarget(state: MetadataState, group: number, voters: readonly number[]): MetadataState {
  const target = { group, incarnation: 1, confIndex: 0, learners: [], ...state.targets.get(group), voters };
  return { ...state, targets: new Map(state.targets).set(group, target) };
}
