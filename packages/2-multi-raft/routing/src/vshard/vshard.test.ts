import { crc32c, utf8Encode } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { VSHARD_COUNT, vshardOfKey } from '../index.js';
import { uniformVshardMap } from '../internal.js';

const of = (text: string): number => vshardOfKey(utf8Encode(text));

describe('the vShard of a key', () => {
  test('the vShard is the CRC32C of the key modulo 1024 (golden values)', () => {
    expect(of('123456789')).toBe(0xe306_9283 % 1024);
    expect(['', 'a', 'user:1', 'user:2', 'hello world'].map(of)).toEqual([0, 816, 104, 924, 426]);
  });

  test('text has the vShard of its UTF-8 bytes, and any other value is refused', () => {
    for (const text of ['user:1', '{größe}/a', '']) expect(vshardOfKey(text)).toBe(of(text));
    for (const key of [7, [1], undefined]) expect(() => vshardOfKey(key as never)).toThrow('key must be text or');
  });

  test('the vShard of any key is between 0 and 1023', async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), (key) => {
        const vshard = vshardOfKey(key);
        expect(Number.isInteger(vshard) && vshard >= 0 && vshard < VSHARD_COUNT).toBe(true);
      }),
    );
  });

  test.each([
    ['a{tag}b', 'tag'],
    ['{tag}', 'tag'],
    ['{tag}{other}', 'tag'],
    ['}{tag}', 'tag'],
    ['{a{b}', 'a{b'],
  ])('the vShard of %j is that of its hash tag %j', (key, tag) => expect(of(key)).toBe(of(tag)));

  test.each(['{}', 'a{}b{tag}', '{open', 'closed}', '}{', 'no tag'])(
    'the vShard of %j is computed from the whole key',
    (key) => {
      expect(of(key)).toBe(crc32c(utf8Encode(key)) % VSHARD_COUNT);
    },
  );

  test('keys with the same hash tag share a vShard', async () => {
    const part = fc.string().filter((text) => !text.includes('{') && !text.includes('}'));
    await fc.assert(
      fc.property(
        part,
        fc.string({ minLength: 1 }).filter((text) => !/[{}]/.test(text)),
        fc.string(),
        (before, tag, after) => {
          expect(of(`${before}{${tag}}${after}`)).toBe(of(tag));
        },
      ),
    );
  });

  test('spreads keys evenly', () => {
    const counts = Array.from({ length: VSHARD_COUNT }, () => 0);
    for (let i = 0; i < 102_400; i++) {
      const vshard = of(`key-${i}`);
      counts[vshard] = (counts[vshard] ?? 0) + 1;
    }
    expect(Math.min(...counts)).toBeGreaterThan(50);
    expect(Math.max(...counts)).toBeLessThan(160);
  });
});

describe('the uniform map', () => {
  test('vShard i belongs to group 1 + (i mod groups), and group 0 owns none', () => {
    const map = uniformVshardMap(8);
    expect(map.length).toBe(1024);
    expect(map.slice(0, 10)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 1, 2]);
    expect(map).not.toContain(0);
  });

  test('16 groups own 64 vShards each', () => {
    const map = uniformVshardMap(16);
    for (let group = 1; group <= 16; group++) expect(map.filter((owner) => owner === group).length).toBe(64);
  });

  test.each([0, -1, 1025, 1.5, Number.NaN])('%d groups are refused', (groups) => {
    expect(() => uniformVshardMap(groups)).toThrow('InvalidArgument');
  });
});
