import { toHex } from '@flotilla/bytes/internal';
import {
  applyPatch,
  asUser,
  copyOf,
  decodeValue,
  encodeValue,
  type Patch,
  piecesOf,
  sizeOf,
} from '@flotilla/machine-format/internal';
import { expect, test } from 'vitest';
import { edit, EDIT_STEPS, initialOf } from '../../test/random-edits.js';
import { Draft } from './draft.js';
import * as fc from 'fast-check';

const text = (value: unknown) => toHex(encodeValue(value));
const stored = <T>(value: T) => decodeValue(encodeValue(value)) as T;

function run<State extends object>(base: State, code: (state: State) => unknown) {
  const draft = new Draft(base);
  let runs = 0;
  return draft.run((state) => {
    runs++;
    return { result: text(asUser(() => code(state as State))), runs, ...draft.changes() };
  });
}

test.each([0, 900])(
  'with records of %i bytes, a draft behaves like a plain value, and its patch has the same effect',
  async (padding) => {
    const check = fc.property(fc.array(EDIT_STEPS, { minLength: 4, maxLength: 4 }), (commands) => {
      let state = initialOf(padding);
      for (const steps of commands) {
        const [before, plain] = [text(state), stored(state)];
        const { result, patch, growth } = run(state, (draft) => edit(draft, steps));
        expect(result).toBe(text(edit(plain, steps)));
        const next = patch === undefined ? state : (applyPatch(state, stored(patch), new Set()) as typeof state);
        expect(text(state)).toBe(before);
        expect(text(next)).toBe(text(plain));
        expect(growth).toBe(sizeOf(next) - sizeOf(state));
        state = next;
      }
    });
    await fc.assert(check, { numRuns: 60 });
  },
);

test('any value becomes any other by its patch, and is built again by its pieces', async () => {
  const any = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withNullPrototype: true,
    withSparseArray: true,
  });
  await fc.assert(
    fc.property(any, any, (before, after) => {
      expect(copyOf(after)).toStrictEqual(stored(after));
      expect(sizeOf(copyOf(after))).toBeLessThanOrEqual(encodeValue(after).length);
      const base = { value: stored(before), list: [NaN, ['x'.repeat(40_000), stored(after)], 1] };
      const { patch } = run(base, (state) => (state.value = after));
      const next = patch === undefined ? base : (applyPatch(base, stored(patch)) as typeof base);
      expect(text(next.value)).toBe(text(after));
      expect([...piecesOf(next)].reduce((value: unknown, piece: Patch) => applyPatch(value, stored(piece)), 0)).toEqual(
        next,
      );
    }),
  );
});

const numbers = Array.from({ length: 5_000 }, (_, n) => n);
const large = {
  map: new Map(numbers.map((n) => [n, { n }])),
  set: new Set(numbers),
  list: numbers.map((n) => ({ n })),
  fields: Object.fromEntries(numbers.map((n) => [`f${n}`, { n }])),
};

test.each<[string, (state: typeof large) => unknown]>([
  ['an entry of a Map', ({ map }) => map.get(7)!.n++],
  ['a member of a Set', ({ set }) => set.delete(7)],
  ['a field', ({ fields }) => fields['f7']!.n++],
  ['both ends of an array', ({ list }) => list.push(list.shift()!)],
  ['the middle of an array', ({ list }) => list.splice(2_500, 1)],
  ['an array by filter', (state) => void (state.list = state.list.filter(({ n }) => n !== 7))],
])('changing %s takes one run and a short patch', (_, code) => {
  const { runs, patch } = run(large, code);
  expect(runs).toBe(1);
  expect(encodeValue(patch).length).toBeLessThan(64);
  expect(patch).toBeDefined();
});

test.each<[string, (state: typeof large) => unknown]>([
  ['structuredClone', (state) => (state.map = structuredClone(state.map)).delete(7)],
  ['a method of the prototype', ({ map }) => Map.prototype.delete.call(map, 7)],
])('code that uses %s on a large part runs again on a plain copy, and its patch is short', (_, code) => {
  const { runs, patch } = run(large, code);
  expect([runs, encodeValue(patch).length < 64]).toEqual([2, true]);
});

test.each(['5', 'page'])('a new integer key keeps the long text of the key %s out of the patch', (key) => {
  const texts: Record<string, string> = { [key]: 'x'.repeat(9_000), last: 'y'.repeat(9_000) };
  const add = (state: typeof texts) => Object.assign(state, { '01': 'a', 1: 'b', 4_294_967_295: 'c', 7: 'd' });
  const { patch } = run(texts, add);
  expect(encodeValue(patch).length).toBeLessThan(64);
  expect(text(applyPatch(texts, patch!))).toBe(text(add({ ...texts })));
});

test('fields that are named like those of Object.prototype are copied as data', () => {
  const base = JSON.parse('{ "list": [{ "__proto__": { "n": 1 }, "constructor": { "n": 2 } }] }') as { list: object[] };
  const before = text(base);
  const { patch } = run(base, ({ list }) => Object.values(list[0]!).map((field: { n: number }) => field.n++));
  expect(text(base)).toBe(before);
  expect(JSON.stringify(applyPatch(base, patch!))).toBe('{"list":[{"__proto__":{"n":2},"constructor":{"n":3}}]}');
});

test('the words of an error cause no second run, and structuredClone stays the platform’s', () => {
  const seen: unknown[] = [];
  const code = (): never => {
    seen.push(structuredClone);
    throw new Error('cannot clone an incompatible order');
  };
  expect(() => run(large, code)).toThrow('user code threw');
  expect(seen).toEqual([structuredClone]);
});

test.each<[string, (state: typeof large) => unknown]>([
  ['state.map.get(7).n: a symbol', ({ map }) => void (map.get(7)!.n = Symbol('x') as never)],
  ['state.list[5000]: a function', ({ list }) => list.push(String as never)],
  ['state.fields: an object with a symbol', ({ fields }) => void Object.assign(fields, { [Symbol('x')]: 1 })],
  ['state.list[7]: an object with a symbol', ({ list }) => void Object.assign(list[7]!, { [Symbol('x')]: 1 })],
  ['state.list[7]: an instance of Error', ({ list }) => void Object.setPrototypeOf(list[7], Error.prototype)],
  ['contains itself', ({ map }) => void map.set(0, map as never)],
])('%s is refused in a large state too', (message, code) => {
  expect(() => run(large, code)).toThrow(message);
});

const shared = (depth: number, inner: unknown = 1): unknown =>
  depth === 0 ? inner : shared(depth - 1, [inner, inner]);

test.for<[string, (state: Record<string, unknown>) => unknown]>([
  ['shared objects in a new field', (state) => (state['added'] = shared(40))],
  ['shared objects in place of a number', (state) => (state['count'] = shared(40))],
  ['shared objects in a list', (state) => (state['list'] as unknown[]).push(shared(40))],
  ['a sparse array in place of a list', (state) => (state['list'] = Object.assign([], { length: 2 ** 32 - 1 }))],
  ['a sparse array in place of an item', (state) => (state['list'] = [Object.assign([], { length: 2 ** 32 - 1 }), 1])],
  [
    'many items that each fit',
    (state) => {
      const bytes = new Uint8Array(1_000_000);
      for (let at = 0; at < 10_000; at++) state[`item${at}`] = bytes;
    },
  ],
])('the changes end at the limit of a state, with %s', ([, change]) => {
  for (const padding of ['', 'x'.repeat(5_000)]) {
    const base = { count: 0, list: [[padding]] };
    expect(() => run(base, (state) => void change(state))).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
    expect(base).toEqual({ count: 0, list: [[padding]] });
  }
});
