import { crc32c } from '@flotilla/bytes';
import type { KeyRange } from '../protocol/key-range.js';
import { SHARDED_KEYSPACE } from '../protocol/keyspace.js';
import { RANGE_PAGE_BYTES } from '../protocol/limits.js';
import { rangeOperation } from '../protocol/operation.js';
import { compositeRange } from './key-index.js';
import type { KvStore } from './kv-store.js';
import { RangeScan } from './range-scan.js';

const STEP_KEYS = 1_024;

/**
 * The CRC32C of the keys and values in a range of keyspace 0, in short steps. The caller keeps the revision pinned.
 */
export function* hashRange(store: KvStore, range: KeyRange, revision: number): Generator<undefined, number, undefined> {
  const operation = rangeOperation(range, { limit: STEP_KEYS, count: 'returned' });
  let hash = 0;
  for (let { key } = range; ;) {
    const rest = compositeRange(SHARDED_KEYSPACE, { key, end: range.end });
    const scan = new RangeScan(store, rest, operation, revision, RANGE_PAGE_BYTES);
    while (!scan.advance(2 * STEP_KEYS)) yield;
    const { kvs, more } = scan.answer();
    for (const pair of kvs) hash = crc32c(pair.value, crc32c(pair.key, hash));
    const last = kvs.at(-1);
    if (!more || last === undefined) return hash;
    key = Uint8Array.of(...last.key, 0);
    yield;
  }
}
