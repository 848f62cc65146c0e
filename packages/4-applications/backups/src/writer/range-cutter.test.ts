import { PairFingerprint, toOneByteString } from '@flotilla/protocol/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { cutRanges } from './range-cutter.js';

const keyOf = (number: number) => Uint8Array.of(1, number >> 8, number & 255);

async function cut(pages: readonly (readonly number[])[], firsts: readonly number[] = []) {
  let count = 0;
  const pairOf = (size: number) => ({
    key: keyOf(++count),
    value: new Uint8Array(size),
    createRevision: 1,
    modRevision: count,
    version: 1,
    lease: 0,
  });
  async function* pairs() {
    for (const sizes of pages) yield sizes.map(pairOf);
  }
  const ranges = [];
  for await (const range of cutRanges(pairs(), ['', ...firsts.map((first) => toOneByteString(keyOf(first)))]))
    ranges.push(range);
  return ranges;
}

test('the ranges have all pairs in their order and within their bounds, and none is full before its last pair', async () => {
  const pages = fc.array(fc.array(fc.constantFrom(0, 10, 3_000, 40_000), { maxLength: 30 }), { maxLength: 6 });
  const property = fc.property(pages, fc.uniqueArray(fc.nat(100)), async (sizes, numbers) => {
    const firsts = numbers.toSorted((one, other) => one - other);
    const ranges = await cut(sizes, firsts);
    const all = ranges.flatMap(({ pairs }) => pairs.map(({ modRevision }) => modRevision));
    expect(all).toEqual(sizes.flat().map((_, at) => at + 1));
    expect(ranges[0]?.first).toBe('');
    expect(ranges.slice(1).filter(({ pairs }) => pairs.length === 0)).toEqual([]);
    const kept = firsts.filter((first) => all.includes(first)).map((first) => toOneByteString(keyOf(first)));
    expect(ranges.map(({ first }) => first)).toEqual(expect.arrayContaining(kept));
    for (const [at, { first, pairs }] of ranges.entries()) {
      const end = ranges[at + 1]?.first ?? '\u0002';
      expect(pairs.map(({ key }) => toOneByteString(key)).filter((key) => key < first || key >= end)).toEqual([]);
      const fingerprint = new PairFingerprint();
      for (const { key, value } of pairs.slice(0, -1)) fingerprint.add(key, value, 1);
      expect(fingerprint.isFull).toBe(false);
    }
  });
  await fc.assert(property);
});

test('a range is split only when it overflows, and new ranges have space for inserts', async () => {
  const sizesOf = async (count: number) =>
    (await cut([Array.from({ length: count }, () => 1)])).map(({ pairs }) => pairs.length);
  expect(await sizesOf(256)).toEqual([256]);
  const sizes = (await sizesOf(5_000)).slice(0, -1);
  expect(sizes.filter((size) => size < 128 || size > 192)).toEqual([]);
  expect(new Set(sizes).size).toBeGreaterThan(10);
});
