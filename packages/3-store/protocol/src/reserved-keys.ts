import { isOpenEnd, type KeyRange } from './key-range.js';
import {
  DIRECTORY_KEYSPACE,
  groupOfKeyspace,
  keyspacePrefix,
  SHARDED_KEYSPACE,
  toOneByteString,
  upkeepKeyspace,
} from './keyspace.js';

/*
 * The keys that Flotilla stores for itself. A call reaches them if it names them: its key, or its whole range, lies
 * within one of the prefixes below. Wider deletes, JSON scans, exports, counts of keyspaces and grants to write leave
 * them out. Plain reads and watches show all that is stored, except that a token sees machines only if it names them.
 *
 * Replicas apply wide deletes by this table, so a change to it needs a new cluster level.
 */

/** What a reserved key is for. `lock` is the key of a holder or waiter, also in an election. */
export type ReservedKind = 'machine' | 'lock' | 'permit' | 'directory' | 'upkeep';

/** The prefixes of the reserved keys that share a keyspace with the user's. */
export const RESERVED_PREFIX = { machine: '_machine/', lock: '{lock/', elect: '{elect/' } as const;

interface ReservedKeys {
  readonly kind: ReservedKind;
  readonly isIn: (keyspace: number) => boolean;
  /** Empty: the whole keyspace. Otherwise it ends with a slash. */
  readonly prefix: string;
  /** Other keys with the prefix are the user's, who may give data the hash tag of its lock. */
  readonly shape?: RegExp;
}

const QUEUE_KEY = /^[^}]+\}\/[rw]\/\d+$/;
const PERMIT_RECORD = /^[^}]+\}\+\d+$/;

const RESERVED_KEYS: readonly ReservedKeys[] = [
  // The names of keyspaces, and idempotency records of HTTP.
  { kind: 'directory', isIn: (keyspace) => keyspace === DIRECTORY_KEYSPACE, prefix: '' },
  // The leader's own writes, and the idempotency records of its group.
  { kind: 'upkeep', isIn: isUpkeepKeyspace, prefix: '' },
  { kind: 'machine', isIn: (keyspace) => keyspace === SHARDED_KEYSPACE, prefix: RESERVED_PREFIX.machine },
  { kind: 'lock', isIn: () => true, prefix: RESERVED_PREFIX.lock, shape: QUEUE_KEY },
  { kind: 'lock', isIn: () => true, prefix: RESERVED_PREFIX.elect, shape: QUEUE_KEY },
  { kind: 'permit', isIn: () => true, prefix: RESERVED_PREFIX.lock, shape: PERMIT_RECORD },
  { kind: 'permit', isIn: () => true, prefix: RESERVED_PREFIX.elect, shape: PERMIT_RECORD },
];

function isUpkeepKeyspace(keyspace: number): boolean {
  const group = groupOfKeyspace(keyspace) ?? 0;
  return group > 0 && keyspace === upkeepKeyspace(group);
}

/** What a key is reserved for; undefined if it is the user's. @param key - Bytes, or a one-byte string of them */
export function reservedKindOf(keyspace: number, key: Uint8Array | string): ReservedKind | undefined {
  const text = typeof key === 'string' ? key : toOneByteString(key);
  return RESERVED_KEYS.find(
    ({ isIn, prefix, shape }) => text.startsWith(prefix) && isIn(keyspace) && shape?.test(text) !== false,
  )?.kind;
}

/** Begins the keys of machines, in the form in which a store holds them. */
export const STORED_MACHINES: string = /* @__PURE__ */ (() =>
  keyspacePrefix(SHARDED_KEYSPACE) + RESERVED_PREFIX.machine)();

/** Whether a key of a store, which begins with its keyspace, belongs to a machine. */
export function isStoredMachineKey(key: string): boolean {
  return key.startsWith(STORED_MACHINES);
}

/** Whether all keys of a keyspace are reserved. */
export function isReservedKeyspace(keyspace: number): boolean {
  return reservedKindOf(keyspace, '') !== undefined;
}

/** Whether a range may hold reserved keys without naming them, as that of all keys does. */
export function isWideRange(keyspace: number, range: KeyRange): boolean {
  return range.end !== undefined && reachOf(keyspace, range.key, range.end) === 'wide';
}

/** Whether a key is reserved, or a range lies within a reserved prefix. */
export function namesReservedKeys(keyspace: number, { key, end }: KeyRange): boolean {
  return end === undefined ? reservedKindOf(keyspace, key) !== undefined : reachOf(keyspace, key, end) === 'within';
}

/** Whether a range covers keys of machines without naming them. A token does not get those keys. */
export function spansMachines(keyspace: number, range: KeyRange): boolean {
  return machinesIn(keyspace, range) === 'wide';
}

/** Whether a key belongs to a machine, or a range lies within the keys of machines. */
export function namesMachines(keyspace: number, range: KeyRange): boolean {
  return machinesIn(keyspace, range) === 'within';
}

function machinesIn(keyspace: number, { key, end }: KeyRange): Reach {
  if (keyspace !== SHARDED_KEYSPACE) return 'outside';
  if (end !== undefined) return reachOfPrefix(RESERVED_PREFIX.machine, key, end);
  return reservedKindOf(keyspace, key) === 'machine' ? 'within' : 'outside';
}

type Reach = 'outside' | 'within' | 'wide';

function reachOf(keyspace: number, key: Uint8Array, end: Uint8Array): Reach {
  if (isReservedKeyspace(keyspace)) return 'within';
  for (const { isIn, prefix } of RESERVED_KEYS) {
    const reach = isIn(keyspace) ? reachOfPrefix(prefix, key, end) : 'outside';
    if (reach !== 'outside') return reach;
  }
  return 'outside';
}

function reachOfPrefix(prefix: string, key: Uint8Array, end: Uint8Array): Reach {
  // No one-byte string reaches U+0100.
  const [low, high] = [toOneByteString(key), isOpenEnd(end) ? '\u0100' : toOneByteString(end)];
  // The prefix ends with `/`, and `0` is the next character. So this is the first key beyond the prefix.
  const prefixEnd = `${prefix.slice(0, -1)}0`;
  if (low >= prefixEnd || high <= prefix) return 'outside';
  return low >= prefix && high <= prefixEnd ? 'within' : 'wide';
}
