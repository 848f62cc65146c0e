import { runInNewContext } from 'node:vm';
import { decodeValue, encodeValue } from './value-codec.js';
import { expect, test } from 'vitest';
import { copyOf } from './copy.js';

test('values of another realm, as under Jest, are ordinary values', () => {
  const foreign: unknown = runInNewContext('[{}, new Map([[1, [2]]]), new Set([1]), new Date(5), Uint8Array.of(7)]');
  const own = [{}, new Map([[1, [2]]]), new Set([1]), new Date(5), Uint8Array.of(7)];
  expect([decodeValue(encodeValue(foreign)), copyOf(foreign)]).toStrictEqual([own, own]);
  expect(() => encodeValue(runInNewContext('new (class Stack extends Array {})()'))).toThrow('an instance of Stack');
});
