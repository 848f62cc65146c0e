import { EMPTY_METADATA, type MetadataState } from './metadata-state.js';

/** Whether two states describe the same cluster. User commands change only the index. */
export function sameVersions(a: MetadataState, b: MetadataState): boolean {
  return (
    a.clusterId === b.clusterId &&
    a.epoch === b.epoch &&
    a.topology.version === b.topology.version &&
    a.routing.version === b.routing.version
  );
}

/** Group 0 never lifts the revocation of a certificate, so a member that offers such a state has made it up. */
function keepsRevocations({ access: next }: MetadataState, { access: known }: MetadataState): boolean {
  return next.certificates === known.certificates || [...known.certificates].every((pin) => next.certificates.has(pin));
}

/** Called after the view has changed. Must not throw. */
export type ViewListener = (state: MetadataState, previous: MetadataState) => void;

/**
 * The latest metadata that this node knows. It comes from the local replica of group 0, from a peer, from a join answer
 * or from the catalog. Its index only grows.
 */
export class MetadataView {
  #state: MetadataState;
  readonly #listeners = new Set<ViewListener>();

  constructor(initial: MetadataState = EMPTY_METADATA) {
    this.#state = initial;
  }

  get state(): MetadataState {
    return this.#state;
  }

  /** Adopts a state unless it is older or not founded yet. Returns whether it did. */
  offer(state: MetadataState): boolean {
    if (state.index <= this.#state.index || state.clusterId === undefined) return false;
    const previous = this.#state;
    if (!keepsRevocations(state, previous)) return false;
    this.#state = state;
    if (!sameVersions(state, previous)) for (const listener of this.#listeners) listener(state, previous);
    return true;
  }

  /** Sets the initial state without notifying listeners. */
  begin(state: MetadataState): void {
    this.#state = state;
  }

  /** Calls `listener` for every later change, until the returned function is called. */
  watch(listener: ViewListener): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }
}
