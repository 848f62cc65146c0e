import type { Runtime, Timer } from '@flotilla/runtime';
import type { MetadataState } from './metadata-state.js';

/** The longest time that a change of placement waits for its save, in ms. */
export const SAVE_DELAY_MS = 1_000;

/** Where the state goes. */
export interface MetadataStore {
  save(state: MetadataState): void;
  /** Saves the state only if something else is saved. */
  offer(state: MetadataState): void;
}

/**
 * Decides when a node saves its view of the cluster. Members and cluster level are saved at once, since a restart needs
 * them to reach group 0. Other changes share a save: one move has several, and the syncs of each would delay the log.
 */
export class MetadataSaves {
  readonly #runtime: Runtime;
  readonly #store: MetadataStore;
  #saved: MetadataState | undefined;
  #unsaved: MetadataState | undefined;
  #timer: Timer | undefined;

  constructor(runtime: Runtime, store: MetadataStore) {
    this.#runtime = runtime;
    this.#store = store;
  }

  changed(state: MetadataState): void {
    this.#unsaved = state;
    if (state.topology.version !== this.#saved?.topology.version || state.level !== this.#saved.level)
      return this.flush();
    this.#store.offer(state);
    this.#timer ??= this.#runtime.setTimer(SAVE_DELAY_MS, () => this.flush());
  }

  /** Starts the save that is waiting, if any. */
  flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#unsaved === undefined) return;
    this.#saved = this.#unsaved;
    this.#unsaved = undefined;
    this.#store.save(this.#saved);
  }
}
