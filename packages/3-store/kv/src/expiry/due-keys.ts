import type { Command, KeyRange } from '@flotilla/protocol';
import { compositeRange, type CompositeRange } from '../store/key-index.js';
import type { KvStore } from '../store/kv-store.js';
import { isDue } from './key-expiry.js';

/** A range is searched for due keys if it has at most this many keys, or if at most this many are due in the group. */
const SEARCHED_KEYS_MAX = 64;

/** The composite keys that a command could meet although they are due. `many`: finding them would take too long. */
export function dueKeysOf(store: KvStore, { keyspace, operation }: Command, timeMs: number): string[] | 'many' {
  if (store.expiring.size === 0 || store.expiring.firstDeadline > timeMs) return [];
  const found = new Set<string>();
  for (const range of rangesOf(operation)) {
    const keys = dueKeysIn(store, compositeRange(keyspace, range), timeMs);
    if (keys === 'many') return keys;
    for (const key of keys) found.add(key);
    if (found.size > SEARCHED_KEYS_MAX) return 'many';
  }
  return [...found];
}

/** Whether a command could meet a key that is due. */
export function meetsDueKeys(store: KvStore, command: Command, timeMs: number): boolean {
  const keys = dueKeysOf(store, command, timeMs);
  return keys === 'many' || keys.length > 0;
}

/** What an operation reads or writes of the present state, in either branch. Expiry does not change the past. */
function rangesOf(operation: Command['operation']): KeyRange[] {
  switch (operation.kind) {
    case 'put':
    case 'number':
      return [{ key: operation.key, end: undefined }];
    case 'range':
      return operation.revision === 0 ? [operation] : [];
    case 'deleteRange':
      return [operation];
    case 'txn':
      return [...operation.compares, ...operation.success.flatMap(rangesOf), ...operation.failure.flatMap(rangesOf)];
    default:
      return [];
  }
}

function dueKeysIn(store: KvStore, { low, high, single }: CompositeRange, timeMs: number): string[] | 'many' {
  if (single) return isDue(store.latest(low), timeMs) ? [low] : [];
  const due = store.expiring.due(timeMs, SEARCHED_KEYS_MAX + 1);
  if (due.length <= SEARCHED_KEYS_MAX) return due.map(({ key }) => key).filter((key) => key >= low && key < high);
  const keys: string[] = [];
  let visits = 0;
  for (const [key, { newest }] of store.ascending(low, 'live')) {
    if (key >= high) break;
    if (++visits > SEARCHED_KEYS_MAX) return 'many';
    if (isDue(newest, timeMs)) keys.push(key);
  }
  return keys;
}
