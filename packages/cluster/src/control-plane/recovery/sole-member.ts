import type { GroupPlacement, NodeInfo } from '@flotilla/routing';
import type { MetadataState } from '../metadata/metadata-state.js';

/** Options for `soleMemberState`. */
export interface SoleMemberOptions {
  readonly clusterId: string;
  readonly node: NodeInfo;
  /** The log index of each group's new snapshot, group 0 included. */
  readonly indexes: ReadonlyMap<number, number>;
  /** Group 0's index of the state. */
  readonly index: number;
}

/**
 * The metadata of a cluster that consists of one node, the only voter of every group. The ids of the former nodes stay
 * reserved. The versions rise, so that clients adopt the new metadata.
 */
export function soleMemberState(state: MetadataState, options: SoleMemberOptions): MetadataState {
  const { clusterId, node, indexes, index } = options;
  const { topology, routing } = state;
  const alone = ({ group, incarnation }: GroupPlacement, confIndex: number): GroupPlacement => {
    return { group, incarnation, confIndex, voters: [node.id], learners: [] };
  };
  const groups = [...routing.groups.values()];
  return {
    ...state,
    index,
    clusterId,
    repairs: [],
    topology: {
      version: topology.version + 1,
      lastNodeId: Math.max(topology.lastNodeId, node.id),
      nodes: new Map([[node.id, { ...node, state: 'active', voter: true }]]),
    },
    routing: {
      version: routing.version + 1,
      vshards: routing.vshards,
      groups: new Map(
        groups.map((placement) => [placement.group, alone(placement, indexes.get(placement.group) ?? 0)]),
      ),
    },
    targets: new Map(groups.map((placement) => [placement.group, alone(placement, 0)])),
  };
}
