import { isFlotillaError } from '@flotilla/errors';
import type { KvStore } from '@flotilla/kv';
import type { Version } from '@flotilla/kv/internal';
import { decodeHead, type Head, type Steps, TENANT_HEAD_FORMAT } from '@flotilla/machine-format/internal';
import { STORED_PREFIX } from '../instance/instance-address.js';

const STEP_KEYS = 1_024;

type Visit = (key: string, version: Version) => void;

/**
 * Visits the keys of all instances in a store, in their order. It sees each key that is written ahead of it meanwhile.
 */
export function* visitKeys(store: KvStore, visit: Visit): Steps {
  // A write ends a walk, so each step begins a new one.
  for (let next: string | undefined = STORED_PREFIX; (next = visitSome(store, next, visit)) !== undefined;) yield;
}

/** Returns where to go on. */
function visitSome(store: KvStore, from: string, visit: Visit): string | undefined {
  let keys = 0;
  for (const [key, { newest }] of store.ascending(from, 'live')) {
    if (!key.startsWith(STORED_PREFIX)) break;
    if (newest.deleted) continue;
    visit(key, newest);
    if (++keys === STEP_KEYS) return `${key}\0`;
  }
  return undefined;
}

/** Whether a key of a store is the head of an instance. */
export function isHeadKey(key: string): boolean {
  return key.endsWith('}') && key.startsWith(STORED_PREFIX);
}

/** Makes a visit of all keys from a visit of the instances' heads. */
export function headsOnly(visit: (head: Head, key: string) => void): Visit {
  return (key, version) => {
    try {
      if (isHeadKey(key) && version.value[0] !== TENANT_HEAD_FORMAT) visit(decodeHead(version.value, version.mod), key);
    } catch (error) {
      // A client wrote this key. A call to it reports that.
      if (!isFlotillaError(error)) throw error;
    }
  };
}
