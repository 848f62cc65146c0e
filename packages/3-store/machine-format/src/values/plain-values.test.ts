import { toHex } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodePlain, encodePlain, NOT_PLAIN, TOO_LARGE } from './plain-values.js';
import { decodeFirstValue, decodeValue, encodeChecked, encodeValue } from './value-codec.js';

const text = fc.oneof(
  fc.string({ unit: fc.constantFrom('a', 'é', '\ud83d', '\ude00', '\ufeff', '\0'), maxLength: 14 }),
  fc.string({ maxLength: 300, size: 'max' }),
  fc.constantFrom('__proto__', 'constructor', 'id', 'ie', '1'),
);
const EDGES = [23, 24, 255, 256, 65_535, 65_536, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1, 2 ** 53].flatMap((edge) => [
  edge,
  -edge,
  -edge - 1,
]);
const leaves = [
  text,
  fc.double(),
  fc.float(),
  fc.maxSafeInteger(),
  fc.constantFrom(...EDGES, null, undefined, true, false),
  fc.uint8Array(),
];
const values = fc.anything({
  key: text,
  values: leaves,
  withBigInt: true,
  withDate: true,
  withMap: true,
  withSet: true,
  withNullPrototype: true,
});
const rows = fc.array(fc.dictionary(text, fc.oneof(...leaves), { maxKeys: 4 }));

function outcomeOf(read: () => unknown): unknown {
  try {
    return { value: read() };
  } catch (error) {
    return (error as { code: string }).code;
  }
}

function decodeInGeneral(bytes: Uint8Array): unknown {
  const [value, rest] = decodeFirstValue(bytes);
  if (rest.length > 0) throw Object.assign(new Error('bytes are left'), { code: 'MalformedFrame' });
  return value;
}

test('rows take the direct way, also beyond the first buffer', () => {
  const list = Array.from({ length: 3_000 }, (_, id) => ({ id, title: `Größe ${id}`, at: id + 0.1, owner: null }));
  const bytes = encodePlain(list, Infinity, () => undefined) as Uint8Array;
  expect(toHex(bytes)).toBe(toHex(encodeChecked(list)));
  expect(decodePlain(bytes, () => [NOT_PLAIN, new Uint8Array(0)])).toEqual(list);
});

test('Maps and Sets are written directly, and have the bytes of the general code', async () => {
  const sets = fc.array(fc.oneof(fc.integer(), fc.string()), { maxLength: 30 }).map((members) => new Set(members));
  const maps = fc.array(fc.tuple(fc.oneof(fc.string(), sets), sets), { maxLength: 30 }).map((pairs) => new Map(pairs));
  await fc.assert(
    fc.property(maps, (map) => {
      expect(toHex(encodePlain(map, Infinity, () => undefined) as Uint8Array)).toBe(toHex(encodeChecked(map)));
    }),
  );
});

test('the writer says that it has stopped at its limit, so that the general code need not encode the value', () => {
  expect(encodePlain(['one', 'two', 'three'], 4, () => undefined)).toBe(TOO_LARGE);
});

test('a list of short floats and large bytes are left to the general code, but rows with a few of those are not', () => {
  const ways = (value: unknown) => [
    encodePlain(value, Infinity, encodeChecked) !== undefined,
    decodePlain(encodeChecked(value), decodeFirstValue) !== NOT_PLAIN,
  ];
  const halves = Array.from({ length: 100 }, (_, at) => at + 0.5);
  expect(ways(halves)).toEqual([false, false]);
  expect(ways(new Uint8Array(100_000))).toEqual([false, true]);
  expect(ways(halves.map((price) => ({ id: 1, name: 'a', price, note: undefined })))).toEqual([true, true]);
});

test('any value gets the same bytes as from cborg, and is read in the same way', async () => {
  const property = fc.property(fc.oneof(values, rows), (value) => {
    const bytes = encodeValue(value);
    expect(toHex(bytes)).toBe(toHex(encodeChecked(value)));
    expect(toHex(encodeChecked(decodeValue(bytes)))).toBe(toHex(encodeChecked(decodeInGeneral(bytes))));
  });
  await fc.assert(property, { numRuns: 1_000 });
});

test('changed or cut bytes give the same value or the same error as with cborg', async () => {
  const property = fc.property(
    fc.oneof(values, rows),
    fc.nat(),
    fc.option(fc.nat({ max: 255 })),
    (value, place, byte) => {
      const whole = encodeValue(value);
      const bytes = byte === null ? whole.subarray(0, place % whole.length) : whole.with(place % whole.length, byte);
      expect(outcomeOf(() => decodeValue(bytes))).toEqual(outcomeOf(() => decodeInGeneral(bytes)));
    },
  );
  await fc.assert(property, { numRuns: 2_000 });
});
