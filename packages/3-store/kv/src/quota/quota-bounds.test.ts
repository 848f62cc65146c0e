import { expect, test } from 'vitest';
import { HeapGuard } from './quota-bounds.js';
import { StorageQuota } from './storage-quota.js';

const LIMIT = 64_000;

test('the heap is measured only at intervals, and exhaustion is reported once', () => {
  let heapUsedBytes = 10_000;
  let looks = 0;
  let told = 0;
  const memory = (): { heapLimitBytes: number; heapUsedBytes: number; totalBytes: undefined } => {
    looks++;
    return { heapLimitBytes: LIMIT, heapUsedBytes, totalBytes: undefined };
  };
  const guard = new HeapGuard(memory, () => told++);
  for (let stored = 0; stored < 30_000; stored += 10) expect(guard.isFull(stored)).toBe(false);
  expect(looks).toBe(30);
  heapUsedBytes = LIMIT * 0.9;
  for (let stored = 31_000; stored < 40_000; stored += 10) expect(guard.isFull(stored)).toBe(true);
  expect([told, looks]).toEqual([1, 31]);
});

test('reading a snapshot stops when it does not fit into the heap', () => {
  const quota = new StorageQuota();
  quota.limit([{ quota: 'heap', limit: 20_000 }]);
  let heapUsedBytes = 0;
  quota.guardHeap(
    () => ({ heapLimitBytes: LIMIT, heapUsedBytes, totalBytes: undefined }),
    () => undefined,
  );
  const restore = (): void => {
    for (let heapBytes = 0; heapBytes < 100_000; heapBytes += 1_000) {
      heapUsedBytes = heapBytes;
      quota.restoring(1, [{ heapBytes, valueBytes: 0 }]);
    }
  };
  expect(restore).toThrow(expect.objectContaining({ code: 'QuotaExceeded' }) as Error);
  expect(heapUsedBytes).toBeLessThan(LIMIT);
});
