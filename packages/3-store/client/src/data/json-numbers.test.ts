import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { roundedNumbersIn } from './json-numbers.js';

test.each([
  '9007199254740993',
  '-912345678901234567',
  '1152921504606846976',
  '0.1234567890123456789',
  '1e400',
  '1E-400',
])('%s is found as a number that would be rounded, but not inside a string', (number) => {
  expect(roundedNumbersIn(`{"\\"${number}":["\\\\",${number},true,1]}`)).toEqual([number]);
});

test('another notation of the same value is not rounding', () => {
  expect(roundedNumbersIn('[1.50000000000000000000,1000000000000000000000000,-0.0,0e999,15E-1,0.00000012]')).toEqual(
    [],
  );
});

test('nothing that JavaScript has written counts as rounded', async () => {
  await fc.assert(fc.property(fc.jsonValue(), (value) => roundedNumbersIn(JSON.stringify(value)).length === 0));
});

test('a small enough integer counts as rounded exactly if its digits change', async () => {
  const integers = fc.bigInt(-(2n ** 57n), 2n ** 57n).map(String);
  await fc.assert(
    fc.property(integers, (text) => roundedNumbersIn(text).length === (String(Number(text)) === text ? 0 : 1)),
  );
});
