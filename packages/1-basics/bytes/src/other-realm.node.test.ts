import { runInNewContext } from 'node:vm';
import { expect, test, vi } from 'vitest';
import { compare, concat, equals, fromBase64, inThisRealm, toBase64, utf8Decode, utf8Encode } from './internal.js';

const foreign = (...bytes: number[]): Uint8Array => runInNewContext(`Uint8Array.of(${bytes.join()})`) as Uint8Array;

test('concat gives the right bytes if the global ArrayBuffer is of another realm', () => {
  vi.stubGlobal('ArrayBuffer', runInNewContext('ArrayBuffer'));
  const parts = [Buffer.from([1, 2]), foreign(3), Uint8Array.of(4)];
  expect([undefined, 1, 5].map((length) => [...concat(parts, length)])).toEqual([[1, 2, 3, 4], [1], [1, 2, 3, 4, 0]]);
});

test('bytes of another realm are compared, encoded and decoded', () => {
  expect(compare(foreign(1), Uint8Array.of(2))).toBe(-1);
  expect(equals(foreign(1), Uint8Array.of(1))).toBe(true);
  expect([...fromBase64(toBase64(foreign(1, 2)))]).toEqual([1, 2]);
  expect(utf8Decode(foreign(104, 105))).toBe('hi');
  expect(inThisRealm(foreign(1, 2, 3).subarray(1))).toStrictEqual(Uint8Array.of(2, 3));
});

test('text is encoded to the global Uint8Array, also if TextEncoder is of another realm', () => {
  vi.stubGlobal('Uint8Array', runInNewContext('Uint8Array'));
  expect(utf8Encode('grüße') instanceof Uint8Array).toBe(true);
});
