import { describe, expect, expectTypeOf, test } from 'vitest';
import {
  absentAs,
  blob,
  type Codec,
  convert,
  decode,
  embedded,
  encode,
  flag,
  hex,
  list,
  mapOf,
  merge,
  nothing,
  oneOf,
  optional,
  optionalFields,
  pairsToEnd,
  prefixed,
  refine,
  rest,
  struct,
  trailing,
  u16,
  u32,
  u64,
  u8,
  union,
  utf8,
  type ValueOf,
  varint,
  versioned,
  withDefault,
} from './codec.js';
import { fromHex, toHex, utf8Decode, utf8Encode } from './text.js';
import { MalformedBytes } from './malformed-bytes.js';

function expectBytes<T>(codec: Codec<T>, value: NoInfer<T>, digits: string): void {
  expect(toHex(encode(codec, value))).toBe(digits);
  expect(decode(codec, fromHex(digits))).toStrictEqual(value);
}

function expectMalformed<T>(codec: Codec<T>, digits: string, reason: string): void {
  expect(() => decode(codec, fromHex(digits))).toThrow(MalformedBytes);
  expect(() => decode(codec, fromHex(digits))).toThrow(reason);
}

describe('codecs', () => {
  test('a struct writes its fields in the declared order', () => {
    const codec = struct({ f: u8, e: u16, d: u32, c: u64, b: varint, a: flag, none: nothing });
    const value = { a: true, b: 300, c: 4, d: 3, e: 2, f: 1, none: undefined };
    expectBytes(codec, value, '010200030000000400000000000000ac0201');
  });

  test('text and bytes have a length prefix; hex and rest have none', () => {
    const codec = struct({ name: utf8(), data: blob(), id: hex(2), tail: rest });
    expectBytes(codec, { name: 'é', data: fromHex('07'), id: 'abcd', tail: fromHex('0809') }, '02c3a90107abcd0809');
    expectBytes(embedded(utf8Encode, utf8Decode), 'a', '0161');
  });

  test('the reader enforces limits on lengths and counts', () => {
    expectMalformed(utf8(1), '026161', 'length must be ≤ 1');
    expectMalformed(blob(1), '026161', 'length must be ≤ 1');
    expectBytes(list(u8, 2), [5, 6], '020506');
    expectMalformed(list(u8, 2), '03050607', 'at most 2 items');
  });

  test('a count above the remaining bytes is refused before any item is read', () => {
    expectMalformed(list(u8), 'ffffffff0f00', 'do not fit');
  });

  test('an absent value is a zero flag, a sentinel, or missing at the end', () => {
    expectBytes(optional(u8), undefined, '00');
    expectBytes(optional(u8), 0, '0100');
    expectBytes(absentAs('', utf8()), undefined, '00');
    expectBytes(absentAs(0, varint), 5, '05');
    expectBytes(trailing(u8), undefined, '');
    expectBytes(trailing(u8, 7), 7, '07');
    expect(decode(trailing(u8, 7), fromHex(''))).toBe(7);
  });

  test('pairs are read up to the end of the bytes', () => {
    expectBytes(pairsToEnd(varint, hex(1)), new Map([[1, 'aa']]).set(2, 'bb'), '01aa02bb');
    expectMalformed(pairsToEnd(varint, hex(1)), '01aa02', 'expected 1 more bytes');
  });

  test('a map is a count and its pairs', () => {
    expectBytes(mapOf(varint, hex(1)), new Map([[1, 'aa']]).set(2, 'bb'), '0201aa02bb');
  });

  test('withDefault writes the default in place of undefined', () => {
    expect(toHex(encode(withDefault(u8, 7), undefined))).toBe('07');
  });

  test('optional fields have one presence bit each, and unknown bits are refused', () => {
    const codec = merge(struct({ id: u8 }), optionalFields({ a: u8, b: u8 }));
    expectBytes(codec, { id: 9, a: undefined, b: 5 }, '090205');
    expectBytes(codec, { id: 9, a: 0, b: 5 }, '09030005');
    expectMalformed(codec, '0904', 'unknown parts 4');
  });

  test('a wrong magic number is refused', () => {
    expectBytes(prefixed(u16, 0xabcd, 'wrong magic', u8), 7, 'cdab07');
    expectMalformed(prefixed(u16, 0xabcd, 'wrong magic', u8), 'cdaa07', 'wrong magic');
  });

  test('a union selects its variant by tag, and refuses an unknown tag', () => {
    const shape = union('shape', { dot: [1, {}], circle: [4, { radius: u8 }], box: [5, struct({ side: u8 })] });
    expectBytes(shape, { kind: 'dot' }, '01');
    expectBytes(shape, { kind: 'circle', radius: 9 }, '0409');
    expectBytes(shape, { kind: 'box', side: 9 }, '0509');
    expectMalformed(shape, '02', 'unknown shape 2');
    expectTypeOf(shape).toExtend<
      Codec<{ kind: 'dot' } | { kind: 'circle'; radius: number } | { kind: 'box'; side: number }>
    >();
  });

  test('oneOf stores the position of a value, and refuses an unknown position', () => {
    const role = oneOf('role', ['peer', 'client']);
    expectBytes(role, 'client', '01');
    expectMalformed(role, '02', 'unknown role');
    expectTypeOf<ValueOf<typeof role>>().toEqualTypeOf<'peer' | 'client'>();
  });

  test('convert maps a value, and refine validates it', () => {
    expectBytes(convert(u8, String, Number), '7', '07');
    const even = refine(u8, (value) => (value % 2 === 0 ? undefined : 'must be even'));
    expectBytes(even, 2, '02');
    expectMalformed(even, '03', 'must be even');
  });

  test('another format version is refused before the body is read', () => {
    expectBytes(versioned(1, u8), 7, '0107');
    expectMalformed(versioned(1, u8), '02', 'unknown format version 2');
    const codec = versioned(1, u8, (found) => new TypeError(`version ${found}`));
    expect(() => decode(codec, fromHex('02'), () => new RangeError('malformed'))).toThrow('version 2');
  });

  test('decode refuses trailing bytes, and converts the error on request', () => {
    expectMalformed(u8, '0102', '1 trailing bytes');
    expect(() => decode(u8, fromHex(''), (cause) => new RangeError(cause.message))).toThrow(RangeError);
  });

  test('the compiler refuses a declaration that differs from its type', () => {
    // @ts-expect-error: the optional field is missing
    struct<{ id: number; name?: string }>({ id: varint });
    expectTypeOf(struct({ id: varint })).not.toExtend<Codec<{ id: number; name: string }>>();
    expectTypeOf(union('shape', { dot: [1, {}] })).not.toExtend<Codec<{ kind: 'dot' } | { kind: 'box' }>>();
  });
});
