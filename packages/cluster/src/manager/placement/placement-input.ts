import type { PlacementInput } from '@flotilla/routing';
import type { MetadataState } from '../metadata/metadata-state.js';

/** What the nodes say about themselves, for the placement rule. */
export type NodeFacts = Required<Pick<PlacementInput, 'labels' | 'memory'>>;

/** The input of the placement rule, from what group 0 has decided and what the nodes report. */
export function placementInput(state: MetadataState, reachable: Iterable<number>, facts?: NodeFacts): PlacementInput {
  const { topology, targets, routing: table, replicationFactor } = state;
  return { topology, targets, table, replicationFactor, reachable: new Set(reachable), ...facts };
}
