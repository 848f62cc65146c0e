import {
  ALL_KEYS,
  type Command,
  deleteRangeOperation,
  encodeCommand,
  type Operation,
  putOperation,
  rangeOperation,
} from '@flotilla/protocol/internal';
import { describe, expect, test } from 'vitest';
import { quotaBounds } from './quota-bounds.js';
import { type QuotaState, StorageQuota } from './storage-quota.js';

const MIB = 1_048_576;
const KEY = new TextEncoder().encode('key');
const put = putOperation(KEY, KEY);
const remove = deleteRangeOperation({ key: KEY, end: undefined });
const txn = (success: readonly Operation[], failure: readonly Operation[] = []): Operation => ({
  kind: 'txn',
  compares: [],
  success,
  failure,
});
const encoded = (operation: Command['operation']): Uint8Array => encodeCommand({ keyspace: 1, operation });

function quotaOf(limit: number): StorageQuota {
  const quota = new StorageQuota();
  quota.limit([{ quota: 'data', limit }]);
  return quota;
}

describe('a quota', () => {
  test('an exceeded quota refuses only commands that may add data', () => {
    const quota = quotaOf(1_000);
    const refused = (operation: Command['operation']): string | undefined => quota.refusal(1, encoded(operation))?.code;
    expect(refused(put)).toBeUndefined();
    quota.stored(1, { heapBytes: 600, valueBytes: 400 });
    expect(quota.refusal(1, encoded(put))).toMatchObject({
      code: 'QuotaExceeded',
      outcome: 'definite',
      details: { quota: 'data', used: 1_000, limit: 1_000 },
    });
    expect([txn([put]), txn([remove], [put]), txn([txn([], [put])])].map(refused)).toEqual(
      Array.from({ length: 3 }, () => 'QuotaExceeded'),
    );
    const allowed = [remove, rangeOperation(ALL_KEYS), txn([remove]), { kind: 'compact' as const, revision: 7 }];
    expect(allowed.map(refused)).toEqual(allowed.map(() => undefined));
    expect(quota.refusal(1, Uint8Array.of(1, 255, 255))).toBeUndefined();
  });

  test('a quota warns before it is exceeded, and does not flap around a threshold', () => {
    const quota = quotaOf(1_000);
    const states: QuotaState[] = [];
    quota.watch((state) => states.push(state));
    for (const used of [790, 800, 790, 999, 1_000, 950, 1_001, 900, 899, 1_000, 700, 760]) {
      quota.stored(1, { heapBytes: used, valueBytes: 0 });
    }
    expect(states).toEqual(['low', 'exceeded', 'low', 'exceeded', 'room']);
  });

  test('a quota sums all groups, and forgets a removed group', () => {
    const quota = quotaOf(1_000);
    for (let group = 1; group <= 4; group++) quota.stored(group, { heapBytes: 200, valueBytes: 100 });
    expect(quota.state).toBe('exceeded');
    quota.forget(2);
    quota.forget(2);
    expect(quota.uses).toEqual([{ quota: 'data', used: 900, limit: 1_000 }]);
  });

  test('logs and sessions count against process memory, but not against the operator’s data quota', () => {
    const quota = new StorageQuota();
    quota.limit([
      { quota: 'data', limit: 1_000 },
      { quota: 'heap', limit: 2_000 },
      { quota: 'memory', limit: 10_000 },
    ]);
    quota.stored(1, { heapBytes: 300, valueBytes: 500 });
    quota.keptBeside({ heapBytes: 1_500, valueBytes: 4_000 });
    expect(quota.uses.map(({ quota: name, used }) => [name, used])).toEqual([
      ['heap', 1_800],
      ['data', 800],
      ['memory', 6_300],
    ]);
  });

  test('writes are refused if another member that holds the group is out of memory', () => {
    const quota = quotaOf(1_000);
    const full = { node: 3, quota: 'heap', used: 7, limit: 5 };
    quota.respect((group) => (group === 2 ? full : undefined));
    expect(quota.refusal(1, encoded(put))).toBeUndefined();
    expect(quota.refusal(2, encoded(put))?.details).toEqual(full);
    expect(quota.refusal(2, encoded(remove))).toBeUndefined();
  });
});

describe('the bounds of a node', () => {
  const memory = { heapLimitBytes: 4_096 * MIB, heapUsedBytes: 0, totalBytes: 2_000 * MIB };

  test('the limits are derived from process memory, and the lowest one applies', () => {
    expect(quotaBounds(memory, undefined)).toEqual([
      { quota: 'heap', limit: 3_052 * MIB },
      { quota: 'memory', limit: 1_400 * MIB },
    ]);
    expect(quotaBounds({ ...memory, heapLimitBytes: 16 * MIB, totalBytes: undefined }, undefined)).toEqual([
      { quota: 'heap', limit: 2 * MIB },
    ]);
  });

  test('the operator’s quota is added to the limits, and 0 disables all of them', () => {
    expect(quotaBounds(memory, 5).map(({ quota }) => quota)).toEqual(['data', 'heap', 'memory']);
    expect(quotaBounds(undefined, 5)).toEqual([{ quota: 'data', limit: 5 }]);
    expect(quotaBounds(undefined, undefined)).toEqual([]);
    expect(quotaBounds(memory, 0)).toEqual([]);
  });
});
