import { PairFingerprint } from '@flotilla/protocol/internal';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { cutRanges } from './range-cutter.js';

async function cut(pages: readonly (readonly number[])[]) {
  let count = 0;
  const pairOf = (size: number) => ({
    key: Uint8Array.of(1),
    value: new Uint8Array(size),
    createRevision: 1,
    modRevision: ++count,
    version: 1,
    lease: 0,
  });
  async function* pairs() {
    for (const sizes of pages) yield sizes.map(pairOf);
  }
  const ranges = [];
  for await (const range of cutRanges(pairs())) ranges.push(range.pairs);
  return ranges;
}

test('the ranges have all pairs in their order, and none is full before its last pair', async () => {
  const pages = fc.array(fc.array(fc.constantFrom(0, 10, 3_000, 40_000), { maxLength: 30 }), { maxLength: 6 });
  const property = fc.asyncProperty(pages, async (sizes) => {
    const ranges = await cut(sizes);
    expect(ranges.flat().map(({ modRevision }) => modRevision)).toEqual(sizes.flat().map((_, at) => at + 1));
    expect(ranges.filter(({ length }) => length === 0)).toHaveLength(sizes.flat().length === 0 ? 1 : 0);
    for (const pairs of ranges) {
      const fingerprint = new PairFingerprint();
      for (const { key, value } of pairs.slice(0, -1)) fingerprint.add(key, value, 1);
      expect(fingerprint.isFull).toBe(false);
    }
  });
  await fc.assert(property);
});

test('one more pair in a full range gives two halves', async () => {
  expect((await cut([Array.from({ length: 257 }, () => 1)])).map(({ length }) => length)).toEqual([129, 128]);
});
