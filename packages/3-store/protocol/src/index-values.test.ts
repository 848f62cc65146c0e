import { compare, utf8Encode } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { entriesPrefix, entriesRange, entryKeyOf } from './index-keys.js';
import { encodeParts, END, type IndexBounds } from './index-values.js';

type Part = string | number | boolean | null;

const text = fc.string({ unit: fc.constantFrom(...'\0\n !"az{|}~é\uffff😀'), maxLength: 3 });
const part = fc.oneof(
  text,
  fc.double({ noNaN: true }),
  fc.integer({ min: -2, max: 2 }),
  fc.boolean(),
  fc.constant(null),
);
const value = fc.array(part, { maxLength: 3 });

const rankOf = (each: Part): number => (each === null ? 0 : ['boolean', 'number', 'string'].indexOf(typeof each) + 1);

function compareParts(one: Part, other: Part): number {
  if (typeof one === 'string' && typeof other === 'string') return compare(utf8Encode(one), utf8Encode(other));
  return rankOf(one) - rankOf(other) || Number(one! > other!) - Number(one! < other!);
}

function compareValues(one: Part[], other: Part[]): number {
  const differences = one.slice(0, other.length).map((each, at) => compareParts(each, other[at]!));
  return differences.find((difference) => difference !== 0) ?? one.length - other.length;
}

const keyOf = (parts: unknown): Uint8Array =>
  utf8Encode(entryKeyOf(entriesPrefix('m'), `i/${encodeParts('value', parts)}${END}`, '{key}'));

function isFound(parts: unknown, bounds: IndexBounds): boolean {
  const { key, end } = entriesRange('m', 'i', bounds);
  return compare(key, keyOf(parts)) < 0 && compare(keyOf(parts), end!) < 0;
}

test('the keys of entries sort as their values do, and their values have no brace and no line break', async () => {
  await fc.assert(
    fc.property(value, value, (one, other) => {
      expect(Math.sign(compare(keyOf(one), keyOf(other)))).toBe(Math.sign(compareValues(one, other)) || 0);
      expect(encodeParts('value', one)).not.toMatch(/[{}\n]/);
    }),
    { numRuns: 500 },
  );
});

test('bounds find exactly the values that begin with equals, and go on with the prefix or within the range', async () => {
  await fc.assert(
    fc.property(value, part, part, text, (start, next, bound, prefix) => {
      const parts = [...start, next];
      const isOfType = rankOf(next) === rankOf(bound);
      expect(isFound(parts, { equals: [...start, bound] })).toBe(compareParts(next, bound) === 0);
      expect(isFound(parts, { equals: start, prefix })).toBe(typeof next === 'string' && next.startsWith(prefix));
      expect(isFound(parts, { equals: start, from: bound })).toBe(isOfType && compareParts(next, bound) >= 0);
      expect(isFound(parts, { equals: start, to: bound })).toBe(isOfType && compareParts(next, bound) < 0);
    }),
    { numRuns: 500 },
  );
});

test('a Date counts as its ISO text, a bigint as its number, and undefined as null', () => {
  expect(isFound([new Date(0), 7n, undefined, -0], { equals: ['1970-01-01T00:00:00.000Z', 7, null, 0] })).toBe(true);
});

test.for([NaN, {}, [[1]], new Date(NaN), new Date(-1e14), 2n ** 60n, Uint8Array.of(1)].map((each) => ({ each })))(
  '$each is no value of an index',
  ({ each }) => {
    expect(() => encodeParts('value', each)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
  },
);

test('halves of surrogate pairs differ from each other, and give keys that are UTF-8', () => {
  const encoded = ['\ud83d', '\ud83e', '\ufffd', '|3d83d', '😀'].map((text) => encodeParts('value', text));
  expect(new Set(encoded.map((text) => text.toWellFormed())).size).toBe(5);
});

test('a sparse array is refused once its text is longer than a key', () => {
  const sparse = Object.assign([], { length: 2 ** 32 - 1 });
  expect(() => encodeParts('equals', sparse)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
});
