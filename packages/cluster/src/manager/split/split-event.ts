import type { MetadataState } from '../metadata/metadata-state.js';

/** The steps of a split. Every node reports those that it sees in group 0, and its own failures. */
export type SplitEvent =
  /** `vshards` is the number of vShards that leave. */
  | {
      readonly name: 'split.begun' | 'split.ended';
      readonly group: number;
      readonly child: number;
      readonly vshards: number;
    }
  /** A step failed on this node and will be retried. */
  | { readonly name: 'split.deferred'; readonly group: number; readonly error: string };

/** The splits that began or ended between two states. */
export function splitEvents(state: MetadataState, previous: MetadataState): SplitEvent[] {
  return [...onlyIn(previous, state, 'split.ended'), ...onlyIn(state, previous, 'split.begun')];
}

function onlyIn(state: MetadataState, other: MetadataState, name: 'split.begun' | 'split.ended'): SplitEvent[] {
  return state.splits
    .filter(({ child }) => !other.splits.some((split) => split.child === child))
    .map(({ parent, child, vshards }) => ({ name, group: parent, child, vshards: vshards.length }));
}
