import { NO_SPLITS, type Split, type SplitHistory } from '@flotilla/routing/internal';
import { KvStore } from '../store/kv-store.js';
import type { ForkedContents, KvStoreMemory, StoreContents } from '../store/store-contents.js';
import { baseOf, type Version } from '../store/version.js';
import { isForeign } from './foreign-keys.js';

/** Keys or versions that one step visits. */
const STEP_VISITS = 512;
/** Copying this many bytes of a value counts as one more visit, so a step copies about 1 MiB at most. */
const VISIT_BYTES = 2_048;

/**
 * The store of a split's child, copied from the parent's memory in small steps. The copy starts before the fork, while
 * the parent still serves the vShards, and follows the parent's history. So little is left to do after the fork.
 *
 * Steps must run between commands. The copy pins the parent's history until it is released.
 */
export class ChildStore {
  readonly child: number;
  readonly #parent: KvStore;
  readonly #leaving: SplitHistory;
  readonly #fits: (memory: KvStoreMemory) => boolean;
  /** Undefined once it was taken or released. */
  #store: KvStore | undefined = new KvStore();
  /** The parent's contents when the copy began. */
  readonly #start: StoreContents;
  /** The copy of versions from before the compaction point continues at this key; undefined: it is done. */
  #nextKey: string | undefined;
  /** The copy of the parent's history continues at this position. */
  #position: number;
  /** The position in the parent's history at which the copy has caught up. */
  #end: number;
  #visitsLeft = 0;
  /** Visits that a step gets beyond its limit: one for each new version of the parent. So no load outruns the copy. */
  #freeVisits = 0;
  #fork: ForkedContents | undefined;
  #complete: { readonly store: KvStore; readonly contents: StoreContents } | undefined;

  /** @param fits Whether the node has room for a copy of this size. If not, the copy is abandoned. */
  constructor(parent: KvStore, split: Split, fits: (memory: KvStoreMemory) => boolean) {
    this.child = split.child;
    this.#parent = parent;
    this.#leaving = NO_SPLITS.with(split);
    this.#fits = fits;
    this.#start = parent.pinContents();
    this.#nextKey = parent.compactRevision > 0 ? '' : undefined;
    this.#position = parent.history.seek(parent.compactRevision);
    this.#end = parent.history.end;
  }

  /** The child's first state, pinned; undefined until the copy is complete. */
  get contents(): StoreContents | undefined {
    return this.#complete?.contents;
  }

  /** The parent has forked just now. Its later writes are not copied. */
  forked(contents: ForkedContents): void {
    this.#follow();
    this.#fork = contents;
  }

  /** Takes one step. Returns false once the copy has caught up, is complete, or was abandoned. */
  copySome(): boolean {
    const store = this.#store;
    if (store === undefined || this.#complete !== undefined) return false;
    if (!this.#fits(store.memory)) {
      this.release();
      return false;
    }
    this.#visitsLeft = STEP_VISITS;
    this.#freeVisits = this.#follow();
    if (this.#nextKey === undefined) this.#copyHistory(store);
    else this.#nextKey = this.#copyBase(store, this.#nextKey);
    if (this.#nextKey !== undefined || this.#position < this.#end) return true;
    if (this.#fork !== undefined) this.#finish(store, this.#fork);
    return false;
  }

  /** Moves the end of the copy to the parent's last write, until the fork. Returns how many versions that adds. */
  #follow(): number {
    const before = this.#end;
    if (this.#fork === undefined) this.#end = this.#parent.history.end;
    return this.#end - before;
  }

  /** Returns the complete store, once. Its first state stays pinned until the release. */
  take(): KvStore | undefined {
    if (this.#complete === undefined) return undefined;
    const store = this.#store;
    this.#store = undefined;
    return store;
  }

  /** Idempotent. */
  release(): void {
    this.#store = undefined;
    this.#parent.unpin(this.#start.pin);
    this.#complete?.store.unpin(this.#complete.contents.pin);
  }

  /** Returns the key at which the next step continues. */
  #copyBase(store: KvStore, low: string): string | undefined {
    const { index, compactRevision } = this.#start;
    for (const newest of index.newestFrom(low)) {
      if (this.#visitsLeft <= 0) return newest.key;
      this.#visit(store, baseOf(newest, compactRevision), 'base');
    }
    return undefined;
  }

  #copyHistory(store: KvStore): void {
    const { history } = this.#parent;
    while (this.#position < this.#end && this.#visitsLeft > 0) {
      this.#visit(store, history.at(this.#position++), 'history');
    }
  }

  /** Copies a version if it leaves, and counts the visit. */
  #visit(store: KvStore, source: Version | undefined, where: 'base' | 'history'): void {
    if (this.#freeVisits-- <= 0) this.#visitsLeft -= 1 + (source?.valueLength ?? 0) / VISIT_BYTES;
    if (source === undefined || !isForeign(this.#leaving, source.key)) return;
    store.load(source, source.valueSource, where, source.valueStart, source.valueLength);
  }

  /** If the parent compacted during the copy, the child drops these versions later, as after any compaction. */
  #finish(store: KvStore, { revision, compactRevision, leases, time, keyTime }: ForkedContents): void {
    store.leases.time = { ...time };
    store.leases.offsets.inherit(this.#parent.leases.offsets, time.loggedMs);
    store.expiring.time = keyTime && { ...keyTime };
    for (const lease of leases) store.leases.inherit(lease);
    store.loaded(revision, compactRevision);
    this.#complete = { store, contents: store.pinContents() };
  }
}
