import type { Pass } from './reconcile-loop.js';
import type { MetadataState } from '../metadata/metadata-state.js';

/** The longest time that a change of placement waits for its save, in ms. */
export const SAVE_DELAY_MS = 1_000;

/** The storage for the metadata. */
export interface MetadataStore {
  save(state: MetadataState): void;
  /** Includes the state in the next save of the catalog, if one comes. */
  offer(state: MetadataState): void;
}

/**
 * Decides when a node saves its view of the cluster. Members and cluster level are saved at once, since a restart needs
 * them to reach group 0. Other changes share a save: one move has several, and the syncs of each would delay the log.
 */
export class MetadataSaves {
  readonly #store: MetadataStore;
  #saved: MetadataState | undefined;
  #unsaved: MetadataState | undefined;
  #dueMs = Infinity;

  constructor(store: MetadataStore) {
    this.#store = store;
  }

  reconcile(pass: Pass): void {
    const state = pass.changes.findLast((change) => change.kind === 'metadata')?.state;
    if (state !== undefined) {
      const isUrgent = state.topology.version !== this.#saved?.topology.version || state.level !== this.#saved.level;
      this.#unsaved = state;
      this.#dueMs = Math.min(this.#dueMs, pass.nowMs + (isUrgent ? 0 : SAVE_DELAY_MS));
      if (!isUrgent) this.#store.offer(state);
    }
    if (pass.isDue(this.#dueMs)) this.flush();
  }

  /** Starts the save that is waiting, if any. */
  flush(): void {
    this.#dueMs = Infinity;
    if (this.#unsaved === undefined) return;
    this.#saved = this.#unsaved;
    this.#unsaved = undefined;
    this.#store.save(this.#saved);
  }
}
