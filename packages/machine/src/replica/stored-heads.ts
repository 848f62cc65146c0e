import { isFlotillaError } from '@flotilla/errors';
import type { KvStore } from '@flotilla/kv';
import { decodeHead, type Head, type Steps } from '@flotilla/machine-format/internal';
import { STORED_PREFIX } from '../instance/instance-address.js';

const STEP_KEYS = 1_024;

/** Visits the head of each instance in a store, with its key in the store. */
export function* visitHeads(store: KvStore, visit: (head: Head, key: string) => void): Steps {
  // A write ends a walk, so each step begins a new one.
  for (let next: string | undefined = STORED_PREFIX; next !== undefined; yield) next = visitSome(store, next, visit);
}

/** Returns the key at which to go on. */
function visitSome(store: KvStore, from: string, visit: (head: Head, key: string) => void): string | undefined {
  let keys = 0;
  for (const [key, { newest }] of store.ascending(from, 'live')) {
    if (!key.startsWith(STORED_PREFIX)) break;
    if (++keys > STEP_KEYS) return key;
    try {
      if (key.endsWith('}') && !newest.deleted) visit(decodeHead(newest.value, newest.mod), key);
    } catch (error) {
      // A client wrote this key. A call to it reports that.
      if (!isFlotillaError(error)) throw error;
    }
  }
  return undefined;
}
