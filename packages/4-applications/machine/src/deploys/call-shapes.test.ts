import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import {
  addCall,
  addShape,
  emptyShape,
  removeParts,
  type Shape,
  shapeOfStored,
  storedShapeOf,
  unknownPartOf,
} from './call-shapes.js';

function shapeOf(calls: unknown[][], release = 1, shape = emptyShape()): Shape {
  for (const args of calls) addCall(shape, args, release);
  return shape;
}
const fits = (shape: Shape, args: unknown[], release = 1): boolean => unknownPartOf(shape, args, release) === undefined;
const withNames = (count: number, value: unknown = 1, prefix = 'user'): object =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`${prefix}${at}`, value]));
const nested = (depth: number, inner: object): object => (depth === 0 ? inner : { inner: nested(depth - 1, inner) });

const ORDER = shapeOf([[{ billing: { zip: '1' }, shipping: {}, lines: [{ price: 1 }] }, 'note'], [{ gift: true }]]);

test.for<[unknown[], unknown]>([
  [[], undefined],
  [[{ gift: false, billing: { zip: 2 } }, 'other', undefined], undefined],
  [[{ currency: undefined, lines: [], billing: null }, new Date(0)], undefined],
  [[{ lines: new Uint8Array(3) }], undefined],
  [[{}, 'note', 0], { position: 2 }],
  [[{ currency: null }], { position: 0, property: 'currency' }],
  [[{ shipping: { zip: '1' } }], { position: 0, property: 'zip' }],
  [[{ lines: [{ price: 1 }, { tax: 1 }] }], { position: 0, property: 'tax' }],
  [[{ lines: new Set([{ tax: 1 }]) }], { position: 0, property: 'tax' }],
  [[{ lines: new Map([['any key', { tax: 1 }]]) }], { position: 0, property: 'tax' }],
  [[{}, { gift: true }], { position: 1, property: 'gift' }],
])('the first part of %j that no call has had is %j', ([args, unknown]) => {
  expect(unknownPartOf(ORDER, args, 1)).toEqual(unknown);
});

test('a plain value needs no record if the function declares its parameter', () => {
  const unknown = [['a', 1], ['a', 1, 2], [{ a: 1 }]].map((args) => unknownPartOf(undefined, args, 1, { declared: 2 }));
  expect(unknown).toEqual([undefined, { position: 2 }, { position: 0, property: 'a' }]);
});

test('a name counts from the earliest release that has had it, and can be removed with that release', () => {
  const shape = shapeOf([[{ amount: 1 }]], 1, shapeOf([[{ amount: 1, currency: 'JPY' }, 'note']], 2));
  const calls = [[{ amount: 1 }], [{ currency: 'JPY' }], [{}, 'note']];
  expect([1, 2].map((release) => calls.map((args) => fits(shape, args, release)))).toEqual([
    [true, false, false],
    [true, true, true],
  ]);
  removeParts(shape, (since) => since === 2);
  expect(calls.map((args) => fits(shape, args, 3))).toEqual([true, false, false]);
});

test('a place with more than 128 names takes any name, but the properties below it are still compared', () => {
  const [few, many] = [128, 129].map((count) => shapeOf([[withNames(count, { role: 'guest' })]]));
  const calls = [[{ other: { role: 'admin' } }], [{ other: { until: 0 } }]];
  expect([few!, many!].map((shape) => calls.map((args) => fits(shape, args)))).toEqual([
    [false, false],
    [true, false],
  ]);
});

test.for<[string, boolean]>([
  ['7', true],
  ['2027-01-05', true],
  ['grace@example.com', true],
  ['c9bf9e57-1685-4c89-bafb-ff5af830be8a', true],
  ['2fa', false],
  ['@type', false],
  ['total2027', false],
  ['Home Phone', false],
])('beside an address as a name, %s counts as known: %s', ([name, isKnown]) => {
  expect(fits(shapeOf([[{ 'ada@example.com': 1 }]]), [{ [name]: 1 }])).toBe(isKnown);
  expect(fits(shapeOf([[{ amount: 1 }]]), [{ [name]: 1 }])).toBe(false);
});

test('the names of a later release make a place take any name only from that release', () => {
  const shape = shapeOf([[withNames(200)]], 2, shapeOf([[{ amount: 1 }]]));
  expect([1, 2].map((release) => fits(shape, [{ currency: 'JPY' }], release))).toEqual([false, true]);
});

test('a function keeps at most 1,024 names, and none below eight objects', () => {
  const wide = shapeOf([[withNames(100, withNames(100, 1, 'inner')), { amount: 1 }]]);
  expect((storedShapeOf(wide) as readonly unknown[]).flat(Infinity).length / 2).toBeLessThanOrEqual(1_025);
  expect(fits(wide, [{}, { currency: 'JPY' }])).toBe(false);
  expect([7, 8].map((depth) => fits(shapeOf([[nested(depth, {})]]), [nested(depth, { a: 1 })]))).toEqual([false, true]);
});

test('a nested document is walked a few times, and not once for each place that becomes a dictionary', () => {
  const document = [8, 7, 6, 6, 5].reduce<unknown>((inner, width) => withNames(width, inner), 1);
  const shape = emptyShape();
  const walks = vi.spyOn(shape.parts, 'values');
  addCall(shape, [document], 1);
  expect(walks.mock.calls.length).toBeLessThan(20);
  expect(fits(shape, [document])).toBe(true);
});

test('the stored form has hashes of names, and no values', () => {
  expect(storedShapeOf(shapeOf([[{ a: 'secret' }]], 3))).toEqual([0, [0x350ca8af, [3, [0xe40c292c, [3]]]]]);
});

test('each call that was made fits, also after shapes are joined and stored', async () => {
  const calls = fc.array(
    fc.array(
      fc.oneof(fc.jsonValue(), fc.dictionary(fc.string(), fc.jsonValue({ maxDepth: 1 }), { maxKeys: 60, size: 'max' })),
      { maxLength: 2 },
    ),
    { maxLength: 6 },
  );
  await fc.assert(
    fc.property(calls, calls, (some, others) => {
      const shape = shapeOf(some);
      addShape(shape, shapeOf(others));
      const stored = shapeOfStored(JSON.parse(JSON.stringify(storedShapeOf(shape))));
      return [...some, ...others].every((args) => fits(stored, args));
    }),
    { numRuns: 40 },
  );
});
