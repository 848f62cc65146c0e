import type { ForkedState, PinnedSnapshot, StateMachine } from '@flotilla/cluster';
import type { Split } from '@flotilla/routing';
import type { KvStore } from '../store/kv-store.js';
import { encodeSnapshot } from '../store/snapshot-codec.js';
import type { KvStoreMemory, StoreContents } from '../store/store-contents.js';
import { ChildStore } from './child-store.js';

/** A child's state machine that can take its store directly from memory. */
interface StoreReceiver {
  replace(store: KvStore): void;
  dropCompacted(): void;
}

/** The parent's state machine, as its forks use it. */
interface ForkingMachine {
  /** Whether the node has room for a copy of this size. */
  readonly fits: (memory: KvStoreMemory) => boolean;
  readonly pinned: (contents: StoreContents) => PinnedSnapshot;
  readonly receiverOf: (child: StateMachine) => StoreReceiver | undefined;
}

const NO_BYTES = new Uint8Array(0);

/** Forks a store in a split. If a copy was prepared, the child gets it from memory and need not decode a snapshot. */
export class StoreForks {
  readonly #parent: ForkingMachine;
  /** The copy for a split that has begun, until the fork. */
  #copy: ChildStore | undefined;

  constructor(parent: ForkingMachine) {
    this.#parent = parent;
  }

  /** See `StateMachine.prepareFork`. */
  prepare(store: KvStore, split: Split): boolean {
    if (store.splits.hasChild(split.child)) return false;
    this.#copy = this.#copyFor(split) ?? new ChildStore(store, split, this.#parent.fits);
    return this.#copy.copySome();
  }

  /** See `StateMachine.fork`. */
  fork(store: KvStore, split: Split): ForkedState {
    const copy = this.#copyFor(split);
    this.#copy = undefined;
    const contents = store.fork(split);
    const pinned = this.#parent.pinned(contents);
    if (copy === undefined) return pinned;
    copy.forked(contents);
    return this.#stateOf(copy, pinned);
  }

  /** Forgets the copy, after a snapshot replaced the parent's store. */
  reset(): void {
    this.#copy = undefined;
  }

  /** A replica that lags may still hold the copy for another split. That one is released. */
  #copyFor({ child }: Split): ChildStore | undefined {
    if (this.#copy?.child === child) return this.#copy;
    this.#copy?.release();
    return undefined;
  }

  #stateOf(copy: ChildStore, pinned: PinnedSnapshot): ForkedState {
    let owner: StoreReceiver | undefined;
    return {
      async *read() {
        // Empty chunks let the reader pace the rest of the copy.
        while (copy.copySome()) yield NO_BYTES;
        // The bytes are the same, but the copy has no keys to skip.
        yield* copy.contents === undefined ? pinned.read() : encodeSnapshot(copy.contents);
      },
      handOver: (child) => {
        const receiver = this.#parent.receiverOf(child);
        const store = receiver && copy.take();
        if (receiver === undefined || store === undefined) return false;
        owner = receiver;
        receiver.replace(store);
        return true;
      },
      release: () => {
        copy.release();
        pinned.release();
        owner?.dropCompacted();
      },
    };
  }
}
