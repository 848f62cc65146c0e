import type { KvStore } from '@flotilla/kv';
import { machineOfStored } from '../instance/instance-address.js';
import type { StoreIndex } from './store-indexes.js';
import { isHeadKey } from './stored-keys.js';

/** Above every key of a store, whose characters are bytes. */
const ALL_KEYS = '\u0100';

/** The number of instances of each machine in one store. */
export class InstanceCount implements StoreIndex {
  readonly store: KvStore;
  readonly byMachine: Map<string, number> = new Map();
  /** Up to where the store's history has been read. */
  #position: number;
  /** The last key that `load` has counted. Writes to later keys are left to it. */
  #loadedThrough = '';

  constructor(store: KvStore) {
    this.store = store;
    this.#position = store.history.end;
  }

  load(key: string): void {
    this.#loadedThrough = key;
    this.#count(key, 1);
  }

  loaded(): void {
    this.#loadedThrough = ALL_KEYS;
  }

  catchUp(): void {
    const { history } = this.store;
    for (; this.#position < history.end; this.#position++) {
      const write = history.at(this.#position);
      // Version 0 is a delete, and version 1 creates its key.
      if (write.version <= 1 && write.key <= this.#loadedThrough) this.#count(write.key, write.deleted ? -1 : 1);
    }
  }

  #count(key: string, change: number): void {
    const machine = isHeadKey(key) ? machineOfStored(key) : undefined;
    if (machine === undefined) return;
    const count = (this.byMachine.get(machine) ?? 0) + change;
    if (count === 0) this.byMachine.delete(machine);
    else this.byMachine.set(machine, count);
  }
}
