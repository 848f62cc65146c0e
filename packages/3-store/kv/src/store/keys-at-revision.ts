import type { CompositeRange, KeyWalk } from './key-index.js';
import type { KvStore } from './kv-store.js';
import { type Version, versionAt } from './version.js';

/** A key, with its live version at a revision if it had one. */
export type KeyAtRevision = readonly [key: string, version: Version | undefined];

/** A look at a version in the history costs about this share of a step through the keys. */
export const HISTORY_COST = 0.25;
/** The history is searched in one step, which takes about 20 ms for this many versions. */
const LATER_VERSIONS_MAX = 100_000;

/**
 * Walks through the keys of a range that are live now, or were at a revision. The caller keeps that revision pinned.
 *
 * A queue leaves many deleted keys behind, and a reader of the recent past needs only those that were deleted since.
 * So once the others have cost more than the later writes would, it takes the deleted keys from the history.
 */
export class KeysAtRevision {
  readonly #store: KvStore;
  readonly #range: CompositeRange;
  readonly #revision: number;
  readonly #isDescending: boolean;
  #wastedSteps = 0;
  /** The keys that were deleted after the revision, as far as the history is read. */
  readonly #deletedSince = new Set<string>();
  #historyPosition: number | undefined;

  constructor(store: KvStore, range: CompositeRange, revision: number, isDescending: boolean) {
    this.#store = store;
    this.#range = range;
    this.#revision = revision;
    this.#isDescending = isDescending;
  }

  /**
   * Ascends from a key on, or descends below it, also beyond the range. It may yield other keys too, without a version.
   * Valid until the next write.
   */
  *from(position: string): Generator<KeyAtRevision, void, undefined> {
    const revision = this.#revision;
    const which = this.#store.keysAt(revision);
    if (which === 'all' && this.#historyPosition !== undefined) return yield* this.#withHistory(position);
    const { history } = this.#store;
    const firstLater = which === 'all' ? history.seek(revision + 1) : history.end;
    const later = history.end - firstLater;
    for (const [key, { newest }] of this.#walk(position, which)) {
      const isWaste = which === 'all' && newest.deleted && newest.mod <= revision;
      if (isWaste && ++this.#wastedSteps > HISTORY_COST * later && later <= LATER_VERSIONS_MAX) {
        this.#historyPosition = firstLater;
        return yield* this.#withHistory(this.#isDescending ? `${key}\0` : key);
      }
      yield [key, versionAt(newest, revision)];
    }
  }

  #walk(position: string, which: 'live' | 'all'): KeyWalk {
    return this.#isDescending ? this.#store.descending(position, which) : this.#store.ascending(position, which);
  }

  *#withHistory(position: string): Generator<KeyAtRevision, void, undefined> {
    const [store, revision, isDescending] = [this.#store, this.#revision, this.#isDescending];
    this.#readHistory();
    for (const key of this.#deletedSince) if (key < position !== isDescending) this.#deletedSince.delete(key);
    // The next one is at the end.
    const deleted = [...this.#deletedSince].sort();
    if (!isDescending) deleted.reverse();
    for (const [key, { newest }] of this.#walk(position, 'live')) {
      for (let next = deleted.at(-1); next !== undefined; next = deleted.at(-1)) {
        if (next !== key && next < key === isDescending) break;
        if (deleted.pop() !== key) yield [next, store.at(next, revision)];
      }
      yield [key, versionAt(newest, revision)];
    }
    for (const key of deleted.reverse()) yield [key, store.at(key, revision)];
  }

  #readHistory(): void {
    const { history } = this.#store;
    const { low, high } = this.#range;
    for (let position = this.#historyPosition as number; position < history.end; position++) {
      const version = history.at(position);
      if (!version.deleted || this.#store.isForeign(version)) continue;
      const { key } = version;
      if (key >= low && key < high) this.#deletedSince.add(key);
    }
    this.#historyPosition = history.end;
  }
}
