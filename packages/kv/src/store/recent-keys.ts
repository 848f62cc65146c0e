import { toOneByteString } from '../protocol/one-byte-string.js';
import type { KvStore } from './kv-store.js';

/** A power of two. */
const SLOTS = 1_024;

/**
 * Finds the string that a store already has for the bytes of a key, so that all versions of the key share it. A history
 * names its hot keys again and again, and a new string with its lookup costs more than the rest of the record.
 */
export class RecentKeys {
  readonly #store: KvStore;
  readonly #slots: string[] = [];

  constructor(store: KvStore) {
    this.#store = store;
  }

  /** The key in `bytes` from `start` to `end` (exclusive). */
  of(bytes: Uint8Array, start: number, end: number): string {
    let hash = 0;
    for (let at = start; at < end; at++) hash = (hash * 31 + (bytes[at] as number)) & (SLOTS - 1);
    const recent = this.#slots[hash] ?? '';
    let at = start;
    if (recent.length === end - start) while (at < end && recent.charCodeAt(at - start) === bytes[at]) at++;
    if (at - start === recent.length && at === end) return recent;
    const read = toOneByteString(bytes, start, end);
    return (this.#slots[hash] = this.#store.latest(read)?.key ?? read);
  }
}
