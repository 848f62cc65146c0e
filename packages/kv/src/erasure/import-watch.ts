import { importedKeyCount } from '../store/imported-keys.js';
import type { KvStore } from '../store/kv-store.js';

/** Imports that never end must not keep deleted data for ever (ms). */
const PATIENCE_MS = 86_400_000;

/** Holds the daily erasure back during an import, whose parts look like leftovers until their head has come. */
export class ImportWatch {
  /** The keys at the last round, and when a round first saw the present import (ms since 1970). */
  readonly #seen = new WeakMap<KvStore, { readonly keys: number; readonly sinceMs?: number }>();

  /** Call it in each round. An import counts as ended once it has written nothing between two rounds. */
  mustWait(store: KvStore, nowMs: number): boolean {
    const { keys: keysBefore = 0, sinceMs = nowMs } = this.#seen.get(store) ?? {};
    const keys = importedKeyCount(store);
    const isImporting = keys > keysBefore;
    this.#seen.set(store, isImporting ? { keys, sinceMs } : { keys });
    return isImporting && Math.abs(nowMs - sinceMs) < PATIENCE_MS;
  }
}
