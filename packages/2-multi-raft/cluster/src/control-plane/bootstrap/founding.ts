import { EMPTY_TOPOLOGY, initialRoutingTable, type NodeInfo, withNode } from '@flotilla/routing/internal';
import type { HeldGroup } from '../../host/catalog/host-catalog.js';
import { targetsOf } from '../metadata/apply-metadata.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';

export interface FoundingOptions {
  /** New: 32 hexadecimal digits. */
  readonly clusterId: string;
  /** The founder itself: `active`, or `joining` if the cluster is to wait for other servers. */
  readonly node: NodeInfo;
  /** Not counting group 0. */
  readonly dataGroups: number;
  /** Voters per data group, once there are enough nodes. */
  readonly replicationFactor: number;
}

/** The metadata of a new cluster before group 0 has an entry: its id, and one node with all groups. */
export function foundCluster(options: FoundingOptions): MetadataState {
  const { clusterId, node, dataGroups, replicationFactor } = options;
  const routing = initialRoutingTable({ nodes: [node.id], dataGroups, replicationFactor });
  const topology = withNode(EMPTY_TOPOLOGY, node);
  return { ...EMPTY_METADATA, clusterId, replicationFactor, topology, routing, targets: targetsOf(routing) };
}

/** The replicas of a founder: it is the only voter of every group. */
export function foundingGroups(state: MetadataState, node: number): HeldGroup[] {
  return [...state.routing.groups.values()].map(({ group, incarnation }) => ({
    group,
    incarnation,
    founders: [node],
    established: false,
  }));
}

/**
 * The command that records the founding in group 0. Undefined once it is recorded, or if this node is not the founder.
 */
export function foundingEntry(state: MetadataState): (MetadataEntry & { readonly kind: 'found' }) | undefined {
  const { index, clusterId, replicationFactor, topology, routing } = state;
  if (index !== 0 || clusterId === undefined) return undefined;
  return { kind: 'found', clusterId, replicationFactor, topology, routing };
}
