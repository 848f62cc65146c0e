import { STORED_MACHINES } from '@flotilla/protocol/internal';
import type { CompositeRange } from './key-index.js';
import { HISTORY_COST } from './keys-at-revision.js';
import type { KvStore } from './kv-store.js';

/** The keys from `low` on, and below `high`. */
type Bounds = Pick<CompositeRange, 'low' | 'high'>;

/** The prefix ends in a slash, and the next character is a zero. */
const AFTER_MACHINES = /* @__PURE__ */ (() => `${STORED_MACHINES.slice(0, -1)}0`)();

/**
 * Counts the keys of a range at a revision without visiting them: the index knows how many are live now, and the
 * history says which were created or deleted since. The caller keeps the revision pinned between steps.
 */
export class KeyCount {
  /** Final once `advance` has returned true. */
  keys: number;
  readonly #store: KvStore;
  readonly #parts: readonly Bounds[];
  readonly #end: number;
  #position: number;

  private constructor(store: KvStore, parts: readonly Bounds[], revision: number) {
    const { history } = store;
    this.keys = parts.reduce((sum, { low, high }) => sum + store.liveKeysWithin(low, high), 0);
    this.#store = store;
    this.#parts = parts;
    this.#end = history.end;
    this.#position = store.keysAt(revision) === 'live' ? history.end : history.seek(revision + 1);
  }

  /** Undefined if a walk through the keys would be quicker, or is the only way. */
  static of(store: KvStore, range: Bounds, revision: number, hidesMachines: boolean): KeyCount | undefined {
    if (store.hasForeignKeys) return undefined;
    const count = new KeyCount(store, hidesMachines ? aroundMachines(range) : [range], revision);
    return HISTORY_COST * (count.#end - count.#position) <= count.keys ? count : undefined;
  }

  /** Takes about as long as a walk through so many keys. Returns true when done. */
  advance(keys: number): boolean {
    const stop = Math.min(this.#end, this.#position + keys / HISTORY_COST);
    for (; this.#position < stop; this.#position++) {
      const version = this.#store.history.at(this.#position);
      if (version.version > 1 || this.#store.isForeign(version)) continue;
      const { key } = version;
      if (this.#parts.some(({ low, high }) => key >= low && key < high)) this.keys += version.deleted ? 1 : -1;
    }
    return this.#position === this.#end;
  }
}

function aroundMachines({ low, high }: Bounds): Bounds[] {
  return [
    { low, high: high < STORED_MACHINES ? high : STORED_MACHINES },
    { low: low > AFTER_MACHINES ? low : AFTER_MACHINES, high },
  ];
}
