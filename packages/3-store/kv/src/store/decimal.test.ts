import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { calculate, compareNumbers } from './decimal.js';
import { KvStore } from './kv-store.js';

function result(stored: string | undefined, action: 'add' | 'min' | 'max', operand: number | bigint) {
  const operation = {
    action,
    key: utf8Encode('k'),
    operand: utf8Encode(String(operand)),
    isBigInt: typeof operand === 'bigint',
  };
  return utf8Decode(calculate({ kind: 'number', ...operation }, stored === undefined ? undefined : utf8Encode(stored)));
}

test.each([
  [undefined, 'add', -3, '-3'],
  [undefined, 'min', 3, '3'],
  [undefined, 'max', -3, '-3'],
  ['0.1', 'add', 0.2, '0.3'],
  ['19.99', 'add', 0.01, '20'],
  ['-0', 'add', -0, '0'],
  ['007\r\n', 'add', 1, '8'],
  ['1E3', 'add', 1e-7, '1000.0000001'],
  ['.5', 'add', -1, '-0.5'],
  ['9', 'max', 10, '10'],
  ['9', 'min', 10, '9'],
  ['18446744073709551615', 'add', 1n, '18446744073709551616'],
] as const)('%j %s %s is %s', (stored, action, operand, expected) => {
  expect(result(stored, action, operand)).toBe(expected);
});

test.each([
  ['', 1, 'the value of "k" is not a decimal number'],
  ['.', 1, 'not a decimal number'],
  ['0x10', 1, 'not a decimal number'],
  ['"5"', 1, 'not a decimal number'],
  ['9007199254740991', 1, 'use a bigint'],
  ['-9007199254740991', -1, 'use a bigint'],
  ['0.5', 1n, 'use a number'],
  ['1e999', 1n, 'digits'],
  ['0', 1e-61, 'digits'],
  ['9'.repeat(60), 1n, 'digits'],
] as const)('%j plus %s is refused: %s', (stored, operand, reason) => {
  expect(() => result(stored, 'add', operand)).toThrow(reason);
});

test('integers of any size add and compare as bigints do', async () => {
  const store = new KvStore();
  const integer = fc.nat(150).chain((bits) => fc.bigInt(-(2n ** BigInt(bits)), 2n ** BigInt(bits)));
  await fc.assert(
    fc.property(integer, integer, (a, b) => {
      expect(result(`${a}`, 'add', b)).toBe(`${a + b}`);
      store.put('\0k', utf8Encode(`${a}`), 0);
      expect(Math.sign(compareNumbers(store.latest('\0k'), utf8Encode(`${b}`)))).toBe(Math.sign(Number(a - b)));
    }),
    { seed: 1, numRuns: 1_000 },
  );
});

test('any text is a number with the value that JavaScript reads, or a typed error', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...'0123456789.-+e \n'), maxLength: 8 }), (text) => {
      let sum: string;
      try {
        sum = result(text, 'add', 0);
      } catch (error) {
        return isFlotillaError(error);
      }
      return text.trim() !== '' && Number(sum) === Number(text);
    }),
    { seed: 1, numRuns: 3_000 },
  );
});
