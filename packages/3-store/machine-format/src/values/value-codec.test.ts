import { toHex } from '@flotilla/bytes/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { decodeValue, encodeForMember, encodeValue } from './value-codec.js';
import * as fc from 'fast-check';

const again = (value: unknown) => decodeValue(encodeValue(value));

test('ordinary values are the same after they are stored and read', async () => {
  const kinds = fc.anything({ withBigInt: true, withDate: true, withMap: true, withSet: true });
  const values = fc.tuple(kinds, fc.uint8Array());
  await fc.assert(
    fc.property(values, (value) => {
      expect(again(value)).toStrictEqual(value);
    }),
  );
});

test('a date keeps its millisecond', async () => {
  await fc.assert(
    fc.property(fc.date({ noInvalidDate: true }), (date) => {
      expect(again(date)).toEqual(date);
    }),
    { numRuns: 2_000 },
  );
});

test('bytes that were read are a copy, also of a Buffer', () => {
  const HostBytes = ((globalThis as { Buffer?: unknown }).Buffer as typeof Uint8Array | undefined) ?? Uint8Array;
  for (const bytes of [Uint8Array.of(1, 2), HostBytes.of(1, 2)]) {
    const stored = HostBytes.from(encodeValue(bytes));
    (decodeValue(stored) as Uint8Array).fill(0);
    expect(decodeValue(stored)).toStrictEqual(bytes);
  }
});

test('keys keep their order, and __proto__ is a key like any other', () => {
  const read = again(JSON.parse('{"b":1,"__proto__":{"isAdmin":true},"a":2}')) as object;
  expect(Object.keys(read)).toEqual(['b', '__proto__', 'a']);
  expect('isAdmin' in read).toBe(false);
});

test('the stored bytes of each kind of value stay as they are', () => {
  const value = { m: new Map([[1, 'a']]), s: new Set([-0, 1.5]), d: new Date(1_500), n: 2n, b: Uint8Array.of(7) };
  expect(toHex(encodeValue([value, undefined, null, true]))).toMatchInlineSnapshot(
    `"84a5616dd90103a10161616173d901028200f93e006164c1f93e00616ec2410261624107f7f6f5"`,
  );
});

test('a number that only a subnormal float16 could hold keeps its five bytes, which cborg would make three', () => {
  expect(toHex(encodeValue(3 * 2 ** -24))).toBe('fa34400000');
  expect(toHex(encodeValue([-1_023 * 2 ** -24, 2 ** -24, 2 ** -14]))).toBe('83fab87fc000f90001f90400');
});

const circle: Record<string, unknown> = {};
circle['self'] = circle;

test.each([
  ['value.list[1]', 'a function', { list: [1, () => 1] }],
  ['value.get("a b")["c d"]', 'a symbol', new Map([['a b', { 'c d': Symbol('x') }]])],
  ['value[0].at', 'an instance of URL', new Set([{ at: new URL('https://example.com') }])],
  ['value.stack', 'an instance of Stack', { stack: new (class Stack extends Array {})() }],
  ['value', 'a symbol as a key', { [Symbol('x')]: 1 }],
  ['value.self', 'contains itself', circle],
])('%s is refused as %s', (argument, what, value) => {
  expect(() => encodeValue(value)).toThrow(
    expect.objectContaining({ code: 'InvalidArgument', details: { argument, reason: expect.stringContaining(what) } }),
  );
});

test('any string comes back as it was, as a value and as a key', async () => {
  const unit = fc.constantFrom('a', 'é', '\ud83d', '\ude00', '\ud7ff', '\ue000', '\ufffd', '\ufeff', '\0');
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const value = [text, { [text]: 1n }, new Map([[text, undefined]]), Uint8Array.of(0xed, 0xa0, 0x80)];
      expect(decodeValue(encodeValue(value))).toEqual(value);
      expect(decodeValue(encodeForMember(value, 'value'))).toEqual(value);
    }),
  );
});

test('half of a surrogate pair has fixed bytes, and is also read behind the tag of release 0.11', () => {
  expect(toHex(encodeValue('a\ud83d'))).toBe('6461eda0bd');
  expect(decodeValue(Uint8Array.of(0xd9, 0xd9, 0xf7, ...encodeValue('a\ud83d')))).toBe('a\ud83d');
});

test('any bytes are a value or a MalformedFrame', async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      try {
        decodeValue(bytes);
      } catch (error) {
        expect(error).toMatchObject({ code: 'MalformedFrame' });
      }
    }),
    { numRuns: 1_000 },
  );
});

test("the bookkeeping of reactive libraries is left out, and their collections are taken as the language's", () => {
  class ReactiveMap extends Map<string, number> {
    override [Symbol.iterator]() {
      return super.entries();
    }
  }
  const observed = Object.defineProperty({ counts: new ReactiveMap([['a', 1]]) }, Symbol('bookkeeping'), { value: {} });
  expect(again(observed)).toStrictEqual({ counts: new Map([['a', 1]]) });
  expect(() => encodeValue(new (class Registry extends Map {})())).toThrow('an instance of Registry');
});

test('the dates of fake timers are dates', () => {
  vi.useFakeTimers({ toFake: ['Date'], now: 7 });
  onTestFinished(() => void vi.useRealTimers());
  expect((again(again(new Date())) as Date).getTime()).toBe(7);
});
