import { expect, test } from 'vitest';
import { callOf, storedCallOf } from '../calls.js';
import { isEqual } from './equality.js';
import { failureOutcome, returned, settle } from './outcome.js';
import { checkState, StorableCheck } from './storable.js';
import { decodeValue, encodeValue } from './value-codec.js';
import { ARGUMENT_BYTES_MAX } from './value-limits.js';
import { sizeOf } from './value-size.js';

const wrapped = (times: number, wrap: (inner: unknown) => unknown, core: unknown = 1): unknown =>
  times === 0 ? core : wrap(wrapped(times - 1, wrap, core));
const sparse = (): unknown[] => Object.assign([], { length: 2 ** 32 - 1 });
const repeated = (item: unknown): unknown[] => Array.from({ length: 100_000 }, () => item);
const refusal = (code: string): unknown => expect.objectContaining({ code, outcome: 'definite' });

/** No walk that visits each occurrence of their parts would end. */
const ENDLESS: [string, () => unknown][] = [
  ['shared arrays', () => wrapped(40, (inner) => [inner, inner])],
  ['shared objects', () => wrapped(40, (inner) => ({ left: inner, right: inner }))],
  ['shared Maps', () => wrapped(40, (inner) => new Map([[inner, inner]]))],
  ['shared Sets', () => wrapped(40, (inner) => new Set([inner, [inner]]))],
  ['a shared text', () => repeated('x'.repeat(1_000_000))],
  ['a shared name', () => repeated({ ['x'.repeat(1_000_000)]: 1 })],
  ['shared bytes', () => repeated(new Uint8Array(1_000_000))],
  ['a shared bigint', () => repeated(1n << 400_000n)],
  ['a sparse array', sparse],
];
const USES: [string, (value: unknown) => unknown][] = [
  ['an argument', (value) => callOf('save', [value])],
  ['an argument of a timer', (value) => storedCallOf('save', [value])],
  ['a result', returned],
  ['a thrown value', (value) => settle(failureOutcome(value))],
  ['a field of an error', (value) => settle(failureOutcome(Object.assign(new Error('no'), { value })))],
  ['the cause of an error', (cause) => settle(failureOutcome(new Error('no', { cause })))],
  ['an initial state', (value) => checkState({ value }, 'initial()')],
];

test.for(ENDLESS)('a value with %s is refused at the limit of each use', ([, make]) => {
  for (const [name, use] of USES) expect(() => use(make()), name).toThrow(refusal('LimitExceeded'));
});

test('the check reads a large shared part once, and counts it each time', () => {
  let reads = 0;
  const shared = {
    get text() {
      reads++;
      return 'x'.repeat(2_000);
    },
  };
  const [check, value] = [new StorableCheck(), wrapped(10, (inner) => [inner, inner], shared)];
  check.value(value, ['value']);
  expect(reads).toBe(1);
  expect(check.bytes).toBe(sizeOf(value));
});

test('a shared part that has passed is still refused where it lies too deep', () => {
  const shared = wrapped(60, (inner) => [inner], 'x'.repeat(2_000));
  expect(() => encodeValue([shared, wrapped(60, (inner) => [inner], shared)])).toThrow(refusal('InvalidArgument'));
});

test('a value may be 100 levels deep, and no more', () => {
  const [deepest, deeper] = [100, 101].map((depth) => wrapped(depth, (inner) => [inner]));
  expect(decodeValue(encodeValue(deepest))).toEqual(deepest);
  expect(() => encodeValue(deeper)).toThrow(refusal('InvalidArgument'));
});

test('a large value that contains itself is refused for its cycle, and left out of an error', () => {
  const circle: Record<string, unknown> = { text: 'x'.repeat(900_000) };
  circle['self'] = circle;
  expect(() => returned(circle)).toThrow(refusal('InvalidArgument'));
  const error = Object.assign(new Error('no'), { circle, code: 'Own' });
  expect(() => settle(failureOutcome(error))).toThrow(expect.objectContaining({ code: 'Own' }));
});

test.for<[string, (text: string) => unknown]>([
  ['plain', (text) => ({ text })],
  ['other', (text) => new Map([[0.5, new Set([text, new Date(0), 1n])]])],
])('%s arguments may fill their limit to the last byte', ([, holding]) => {
  const argsOf = (length: number): Uint8Array => callOf('save', [holding('x'.repeat(length))]).args;
  const longest = 100_000 + ARGUMENT_BYTES_MAX - argsOf(100_000).length;
  expect(argsOf(longest)).toHaveLength(ARGUMENT_BYTES_MAX);
  expect(() => argsOf(longest + 1)).toThrow(refusal('LimitExceeded'));
});

test('a value with shared parts has the bytes of one with copies', () => {
  const value = wrapped(8, (inner) => ({ left: inner, right: new Set([inner]) }));
  expect(encodeValue(value)).toEqual(encodeValue(decodeValue(encodeValue(value))));
});

test('a comparison does not list a sparse array', () => {
  expect(isEqual([1], sparse())).toBe(false);
});
