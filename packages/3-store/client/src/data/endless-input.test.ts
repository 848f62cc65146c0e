// No walk that visits each occurrence of the parts of these inputs would end.
import { VALUE_BYTES_MAX } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { txnOperationOf } from './commands.js';
import { encodeJson } from './json-values.js';
import type { TxnSpec } from './requests.js';

const REFUSAL = expect.objectContaining({ code: 'LimitExceeded', outcome: 'definite' });
const wrapped = <T>(times: number, wrap: (inner: T) => T, core: T): T =>
  times === 0 ? core : wrap(wrapped(times - 1, wrap, core));

test.for<[string, unknown]>([
  ['shared arrays', wrapped<unknown>(40, (inner) => [inner, inner], 'x'.repeat(100))],
  ['shared objects', wrapped<unknown>(40, (inner) => ({ ['x'.repeat(100)]: inner, other: inner }), 1)],
  ['a sparse array', Object.assign([], { length: 2 ** 32 - 1 })],
])('JSON with %s is refused at its limit', ([, value]) => {
  for (const hasSchema of [false, true]) expect(() => encodeJson('key', value, hasSchema)).toThrow(REFUSAL);
});

test('JSON may fill a value to the last byte, and the input of a schema may be larger', () => {
  const holding = (length: number): object => ({ list: [[], {}, 0, '', 'x'.repeat(length)], left: undefined });
  const longest = VALUE_BYTES_MAX - JSON.stringify(holding(0)).length;
  expect(encodeJson('key', holding(longest))).toHaveLength(VALUE_BYTES_MAX);
  expect(encodeJson('key', holding(longest + VALUE_BYTES_MAX), true)).toHaveLength(2 * VALUE_BYTES_MAX);
});

test('a transaction whose branches share a nested transaction is refused at the limit of operations', () => {
  const both = (txn: TxnSpec): TxnSpec => ({ success: [{ kind: 'txn', txn }], failure: [{ kind: 'txn', txn }] });
  expect(txnOperationOf(wrapped(10, both, {})).kind).toBe('txn');
  expect(() => txnOperationOf(wrapped(40, both, {}))).toThrow(REFUSAL);
});
