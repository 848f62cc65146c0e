import { utf8Encode } from '@flotilla/bytes/internal';
import { ALL_KEYS, RANGE_PAGE_BYTES, rangeOperation, type RangeOperation } from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { compositeRange } from './key-index.js';
import { KvStore } from './kv-store.js';
import { MergedScan, type ScanSource } from './merged-scan.js';
import { RangeScan } from './range-scan.js';

interface Pair {
  readonly group: number;
  readonly bytes: number;
}

function sourceOf(pairs: readonly Pair[], isHeld: (pair: Pair) => boolean, scans: RangeScan[] = []): ScanSource {
  const store = new KvStore();
  for (const [at, pair] of pairs.entries()) {
    const { low } = compositeRange(0, { key: utf8Encode(String(100_000 + at)), end: undefined });
    if (isHeld(pair)) store.put(low, new Uint8Array(pair.bytes), 0);
  }
  store.commit();
  const scan: ScanSource['scan'] = (operation, bytesMax) => {
    scans.push(new RangeScan(store, compositeRange(0, operation), operation, store.revision, bytesMax));
    return scans.at(-1)!;
  };
  return { scan, timeMs: 0 };
}

function merged(pairs: readonly Pair[], groups: number, operation: RangeOperation, scans?: RangeScan[]) {
  const sources = Array.from({ length: groups }, (_, at) => sourceOf(pairs, ({ group }) => group === at, scans));
  const steps = new MergedScan(operation).steps(sources, 5, 1);
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

test('a merged page is the page that one store with all the keys gives', async () => {
  const pair = fc.record({
    group: fc.constantFrom(0, 0, 0, 0, 1, 2, 5),
    bytes: fc.oneof({ arbitrary: fc.nat(5), weight: 20 }, fc.constantFrom(90_000, 400_000)),
  });
  const options = fc.record({
    limit: fc.nat(60),
    sortTarget: fc.constantFrom('key', 'key', 'value'),
    sortOrder: fc.constantFrom('none', 'descend'),
    count: fc.constantFrom('total', 'returned'),
  });
  const rule = fc.property(fc.array(pair, { maxLength: 90, size: 'max' }), options, (pairs, given) => {
    const operation = rangeOperation(ALL_KEYS, given);
    const whole = sourceOf(pairs, () => true).scan(operation, RANGE_PAGE_BYTES);
    whole.advance(Infinity);
    const [got, wanted] = [merged(pairs, 8, operation), whole.answer()].map(({ kvs, count, more }) => {
      return { keys: kvs.map(({ key }) => key.join()), count, more };
    });
    // A group that is cut by bytes may end a page in another order earlier.
    if (given.sortTarget === 'key' || !got!.more) expect(got).toEqual(wanted);
    else expect(got!.keys).toEqual(wanted!.keys.slice(0, Math.max(1, got!.keys.length)));
  });
  await fc.assert(rule, { numRuns: 60 });
});

test('the keys that a page visits do not grow with the groups times the limit', () => {
  const pairs = Array.from({ length: 6_400 }, (_, at) => ({ group: at % 64, bytes: 1 }));
  const scans: RangeScan[] = [];
  const { kvs } = merged(pairs, 64, rangeOperation(ALL_KEYS, { limit: 100, count: 'returned' }), scans);
  expect(kvs).toHaveLength(100);
  expect(scans.reduce((sum, { seen }) => sum + seen, 0)).toBeLessThan(1_000);
});
