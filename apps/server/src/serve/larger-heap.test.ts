import { expect, test } from 'vitest';
import { nextHeapMiB, withoutHeapLimits } from './larger-heap.js';

const MIB = 1_048_576;
const next = (heap: number, total: number | undefined): number | undefined =>
  nextHeapMiB({
    heapLimitBytes: heap * MIB,
    heapUsedBytes: heap * MIB,
    totalBytes: total === undefined ? undefined : total * MIB,
  });

test('the heap is doubled until it reaches its share of the memory', () => {
  expect([next(64, 8_192), next(4_096, 8_192), next(4_900, 8_192), next(64, undefined)]).toEqual([
    128,
    4_915,
    undefined,
    undefined,
  ]);
  const tried: number[] = [];
  for (let heap: number | undefined = 64; heap !== undefined; heap = next(heap, 2_048)) tried.push(heap);
  expect(tried).toEqual([64, 128, 256, 512, 1_024, 1_228]);
});

test('a restart drops every limit that could override the larger heap, and keeps other flags', () => {
  const limits = '--max_old_space_size=64 --max-old-space-size-percentage 2.5 "--max-heap-size=99"';
  const others = '--require "./my  file.cjs" --max-semi-space-size=8';
  expect(withoutHeapLimits(`${limits} ${others}`.split(' ')).join(' ')).toBe(others);
});
