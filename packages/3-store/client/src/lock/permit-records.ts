import { utf8Encode } from '@flotilla/bytes/internal';
import {
  deleteRangeOperation,
  type KeyValue,
  putOperation,
  type PutOperation,
  type RangeAnswer,
} from '@flotilla/protocol/internal';
import { losslessText } from '../data/arguments.js';
import type { CallOptions } from '../data/requests.js';
import type { LeaseCalls, LeaseName } from '../lease/lease-calls.js';
import type { LockKeys } from './lock-keys.js';

/** Who holds a lock. */
export interface Holder {
  readonly keys: LockKeys;
  readonly shared: boolean;
  readonly lease: LeaseName & { readonly ttlMs: number };
  /** Create revision of its key. */
  readonly token: number;
}

/** The records of a lock, read no earlier than a new holder's turn came. */
export interface Turn {
  readonly records: RangeAnswer;
  /** A revision at which it was the holder. Newer records may belong to its successors. */
  readonly revision: number;
}

/**
 * A record has the permit's id in its key. Its value is `r` or `w`, as in the holder's key, and the permit's keyspace.
 */
export function recordOf({ keys, shared }: Holder, permit: LeaseName): PutOperation {
  return putOperation(keys.record(permit.id), utf8Encode(`${shared ? 'r' : 'w'} ${permit.keyspace}`));
}

/** Call it only after the permit has ended: the record is how the next holder learns of it. */
export async function deleteRecord(
  calls: LeaseCalls,
  { keys, lease }: Holder,
  permit: number,
  call: CallOptions,
): Promise<void> {
  const success = [deleteRangeOperation({ key: keys.record(permit), end: undefined })];
  await calls.txn({ kind: 'txn', compares: [], success, failure: [] }, lease.keyspace, lease.id, call);
}

/**
 * Ends the permits of former holders, so that none of their writes is applied from now on. Readers spare each other.
 */
export async function revokeFormerPermits(
  calls: LeaseCalls,
  holder: Holder,
  { records, revision }: Turn,
  call: CallOptions,
): Promise<void> {
  const { keys, shared, lease } = holder;
  const revoke = async ({ key, value, createRevision }: KeyValue): Promise<void> => {
    const [, id] = /^[^}]+\}\+(\d+)$/.exec(losslessText(key)) ?? [];
    const [, mode, keyspace] = /^([rw]) (\d+)$/.exec(losslessText(value)) ?? [];
    if (id === undefined || mode === undefined || createRevision > revision || (shared && mode === 'r')) return;
    await calls.endPermit(Number(keyspace), Number(id), call);
    await deleteRecord(calls, holder, Number(id), call);
  };
  for (let page = records; page.kvs.length > 0;) {
    await Promise.all(page.kvs.map(revoke));
    if (!page.more) return;
    page = (await calls.range(keys.records(page.kvs.at(-1)?.key), lease, revision, call)).answer;
  }
}
