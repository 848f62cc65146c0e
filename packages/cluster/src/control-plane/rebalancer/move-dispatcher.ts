import type { PlannedMove, ReplicaMove } from '@flotilla/routing';
import { targetsAfter } from '@flotilla/routing/internal';
import type { MetadataAuthority } from '../control/metadata-group.js';
import type { MetadataEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { PlannedSplit } from './split-plan.js';

/** Starts the moves that a sweep has planned. */
export interface MoveDispatcher {
  /**
   * Resolves once the moves are decided, before they are done. `state` is the basis of the plan: if the cluster has
   * changed since, nothing may move.
   */
  dispatch(moves: readonly PlannedMove[], state: MetadataState): Promise<void>;
  /** Begins a split. Without this method, the rebalancer splits no group. */
  split?(split: PlannedSplit): Promise<void>;
}

/** Commits the moves in one entry of group 0, which refuses a stale plan. The placement driver carries them out. */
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
