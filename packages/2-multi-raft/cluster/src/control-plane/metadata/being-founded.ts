import type { MetadataState } from './metadata-state.js';

/**
 * Whether a new cluster still waits for its first replicas, and takes no write. No member is active until then, not
 * even the founder. So the state needs no mark that the first cluster level has no room for.
 */
export function isBeingFounded({ topology }: MetadataState): boolean {
  for (const { state } of topology.nodes.values()) if (state !== 'joining') return false;
  return topology.nodes.size > 0;
}

/** What the members of such a cluster wait for. */
export const FIRST_REPLICAS = 'the cluster is new, and takes no write until a majority of its seeds has replicas';
