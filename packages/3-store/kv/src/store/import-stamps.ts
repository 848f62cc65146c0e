// An import may give the parts of a state other contents under the same names. Stamps tell that to those who keep
// decoded states. They are in memory, and not replicated.
import { vshardOfKey } from '@flotilla/routing';
import type { KvStore } from './kv-store.js';

/** Compared by its identity. Within one store, its revision does as well. */
export interface ImportStamp {
  readonly revision: number;
}

const stamps = new WeakMap<KvStore, Map<number, ImportStamp>>();

/** It differs between stores, and changes when a client puts a key of a machine into the vShard of this key. */
export function importStampOf(store: KvStore, key: Uint8Array): ImportStamp {
  const ofStore = stamps.get(store) ?? new Map<number, ImportStamp>();
  const vshard = vshardOfKey(key);
  const stamp = ofStore.get(vshard) ?? { revision: store.revision };
  stamps.set(store, ofStore.set(vshard, stamp));
  return stamp;
}

export function noteImportedKey(store: KvStore, key: Uint8Array): void {
  stamps.get(store)?.delete(vshardOfKey(key));
}
