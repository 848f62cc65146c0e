import { FlotillaError } from '@flotilla/errors';
import { type FullQuota, keyspacePrefix, NOBODY, RESERVED_PREFIX, upkeepKeyspace } from '@flotilla/protocol/internal';
import type { KvStore } from '../store/kv-store.js';
import type { Version } from '../store/version.js';
import { reserveOf } from './reserve-use.js';

/**
 * What a key counts beside its bytes, and what a lease counts. Replicas refuse commands by these numbers, so they do
 * not follow the estimates of memory: a change needs a new cluster level.
 */
const KEY_COST = 52;
const LEASE_COST = 280;

/** Backups must go on at a full quota. */
const LOCK_OF_BACKUPS = keyspacePrefix(upkeepKeyspace(1)) + RESERVED_PREFIX.lock;

/** The bytes that a command adds to the live data and to each reserve; negative if it frees some. */
export interface Growth {
  data: number;
  locks: number;
  records: number;
  /** It writes values in place of others, which stay in memory until the history is compacted. */
  replacesValues: boolean;
}

/** The growth by the writes since the last commit. It is the same on all replicas. */
export function uncommittedGrowth({ history, leases, revision }: KvStore): Growth {
  const growth: Growth = { data: 0, locks: 0, records: 0, replacesValues: false };
  let takesOwnLock = false;
  for (let at = history.seek(revision + 1); at < history.end; at++) {
    const version = history.at(at);
    const kind = reserveOf(version.key) ?? 'data';
    growth[kind] += costOf(version) - costOf(version.prev);
    takesOwnLock ||= kind === 'records' && version.key.startsWith(LOCK_OF_BACKUPS);
    if (kind === 'data' ? !version.deleted : kind === 'locks' && version.version > 1) growth.replacesValues = true;
  }
  const takesLock = growth.locks > 0 || takesOwnLock;
  for (const { owner } of leases.uncommitted) growth[takesLock || owner === NOBODY ? 'locks' : 'data'] += LEASE_COST;
  return growth;
}

function costOf(version: Version | undefined): number {
  return version === undefined || version.deleted ? 0 : KEY_COST + version.keyLength + version.valueLength;
}

/** Whether a command with this growth may be applied at a full quota. */
export function fits({ data, locks, records }: Growth, { lockBytes, recordBytes }: FullQuota): boolean {
  return data <= 0 && locks <= lockBytes && records <= recordBytes;
}

/** A quota that is full, on this node or on the one that it names. */
export type Exceeded = Omit<FullQuota, 'lockBytes' | 'recordBytes'>;

export function quotaExceeded(full: Exceeded): FlotillaError<'QuotaExceeded'> {
  const { quota, used, limit, node } = full;
  const whose = node === undefined ? 'this node' : `node ${node}`;
  return new FlotillaError('QuotaExceeded', {
    message:
      `the data of ${whose} takes ${mebibytes(used)} of memory, and its quota (${quota}) is ${mebibytes(limit)}; nothing was written. ` +
      `Delete keys, or ${quota === 'visitors' ? 'raise visitorQuotaBytes' : 'give the server more memory'}`,
    details: { quota, used, limit, ...(node === undefined ? {} : { node }) },
  });
}

function mebibytes(bytes: number): string {
  return `${(bytes / 1_048_576).toFixed(1)} MiB`;
}
