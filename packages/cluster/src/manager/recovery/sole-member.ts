import type { GroupPlacement, NodeInfo } from '@flotilla/routing';
import type { MetadataState } from '../metadata/metadata-state.js';

/** What becomes of a cluster when one node goes on alone. */
export interface SoleMemberOptions {
  readonly clusterId: string;
  readonly node: NodeInfo;
  /** Where each group's state is put in its log, group 0 included. */
  readonly indexes: ReadonlyMap<number, number>;
  /** Group 0's index of the state. */
  readonly index: number;
}

/**
 * What group 0 knows once one node is the whole cluster: it votes alone in every group, and the others were never
 * there. Their ids stay taken. Versions go up, so that clients take the new view for the later one.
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
