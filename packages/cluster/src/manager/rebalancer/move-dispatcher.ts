import { type PlannedMove, type ReplicaMove, targetsAfter } from '@flotilla/routing';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { PlannedSplit } from './split-plan.js';

/** Brings the moves of a sweep on their way. */
export interface MoveDispatcher {
  /**
   * `state` is what the moves were planned from: where it changed since, nothing may move. Resolves once the moves are
   * decided, not once they are done.
   */
  dispatch(moves: readonly PlannedMove[], state: MetadataState): Promise<void>;
  /** Begins a split. Without this method, the rebalancer splits no group. */
  split?(split: PlannedSplit): Promise<void>;
}

/**
 * Commits the moves in group 0, all at once; there the targets are checked against what changed since. The placement
 * driver does the rest.
 */
export class TargetDispatcher implements MoveDispatcher {
  readonly #metadata: Pick<MetadataAuthority, 'propose'>;

  constructor(metadata: Pick<MetadataAuthority, 'propose'>) {
    this.#metadata = metadata;
  }

  async dispatch(moves: readonly PlannedMove[], state: MetadataState): Promise<void> {
    await this.#metadata.propose(placementEntry(moves, state));
  }

  async split({ group, vshards }: PlannedSplit): Promise<void> {
    await this.#metadata.propose({ kind: 'split-begin', parent: group, vshards });
  }
}

/** The entry for moves that were planned from `state`. */
export function placementEntry(moves: readonly ReplicaMove[], state: MetadataState): MetadataEntry {
  return {
    kind: 'placement',
    topologyVersion: state.topology.version,
    routingVersion: state.routing.version,
    targets: targetsAfter(state.targets, moves),
    kept: 0,
  };
}
