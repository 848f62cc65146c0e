// Counts the keys of machines that clients put, as an import does. The count is in memory, and not replicated.
import type { KvStore } from './kv-store.js';

const counts = new WeakMap<KvStore, number>();

export function noteImportedKey(store: KvStore): void {
  counts.set(store, importedKeyCount(store) + 1);
}

export function importedKeyCount(store: KvStore): number {
  return counts.get(store) ?? 0;
}
