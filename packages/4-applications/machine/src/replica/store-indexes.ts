import type { KvGroups, KvStateMachine, KvStore } from '@flotilla/kv';
import type { KeyWalks } from './key-walks.js';

/** Something that follows from the keys of one store. Snapshots do not contain it. */
export interface StoreIndex {
  readonly store: KvStore;
  /** Takes the next key that the store held when the index was made. */
  load(key: string): void;
  /** All those keys were loaded. */
  loaded?(): void;
  /** Reads the writes since the last call. */
  catchUp(): void;
}

/** Keeps an index for the store of each group on this node. A snapshot or a split starts it anew. */
export class StoreIndexes<Index extends StoreIndex> {
  readonly #groups: KvGroups;
  readonly #walks: KeyWalks;
  readonly #indexOf: (store: KvStore, group: number) => Index;
  readonly #changed: ((index: Index) => void) | undefined;
  readonly #open = new Map<number, { readonly index: Index; readonly stopListening: () => void }>();

  /** @param changed Called when an index is loaded, or has caught up with a batch of writes */
  constructor(
    { groups, walks }: { readonly groups: KvGroups; readonly walks: KeyWalks },
    indexOf: (store: KvStore, group: number) => Index,
    changed?: (index: Index) => void,
  ) {
    this.#groups = groups;
    this.#walks = walks;
    this.#indexOf = indexOf;
    this.#changed = changed;
  }

  *[Symbol.iterator](): Generator<readonly [group: number, index: Index], void, undefined> {
    for (const [group, { index }] of this.#open) yield [group, index];
  }

  of(group: number): Index | undefined {
    return this.#open.get(group)?.index;
  }

  /** Call it periodically, since groups come and go. */
  refresh(): void {
    for (const [group, index] of this) if (this.#groups.machine(group)?.store !== index.store) this.#forget(group);
    for (const group of this.#groups.groups()) if (!this.#open.has(group)) this.#add(group);
  }

  stop(): void {
    for (const group of this.#open.keys()) this.#forget(group);
  }

  #add(group: number): void {
    const machine = this.#groups.machine(group) as KvStateMachine;
    const index = this.#indexOf(machine.store, group);
    const applied = (): void => {
      index.catchUp();
      this.#changed?.(index);
    };
    const forget = (): void => this.#forget(group);
    this.#open.set(group, { index, stopListening: machine.listen({ applied, restored: forget, forked: forget }) });
    const done = (): void => {
      index.loaded?.();
      if (this.#open.get(group)?.index === index) this.#changed?.(index);
    };
    this.#walks.add(index.store, { visit: (key) => index.load(key), done, failed: forget });
  }

  #forget(group: number): void {
    this.#open.get(group)?.stopListening();
    this.#open.delete(group);
  }
}
