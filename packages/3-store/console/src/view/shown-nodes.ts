import type { ClusterState, NodeState } from '../run/cluster-state.js';

/** More would overlap in the ring. */
const NODES_MAX = 7;

/** The nodes that a picture of a group shows: all of a small cluster, and the group's own of a large one. */
export function shownNodes({ nodes }: ClusterState, group: number): readonly NodeState[] {
  return [...nodes.values()].filter(({ replicas }) => nodes.size <= NODES_MAX || replicas.has(group));
}
