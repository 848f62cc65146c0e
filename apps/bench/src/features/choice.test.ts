import { expect, test } from 'vitest';
import { chosenRows } from './choice.js';

test('each row has a name of its own, which ends with its interface', () => {
  const names = chosenRows('', 1).map(({ name }) => name);
  expect(new Set(names).size).toBe(names.length);
  for (const name of names) expect(name).toMatch(/, (member|client|http|command)$/);
});

test('a scale keeps the sizes between 1 and the limit of a row', () => {
  expect(chosenRows('transaction', 0.1).map(({ sizes }) => sizes)).toEqual([[1, 12]]);
  expect(chosenRows('transaction', 10).map(({ sizes }) => sizes)).toEqual([[40, 128]]);
});

test('a phrase that no row has is refused', () => {
  expect(chosenRows('transaction, lock', 1)).toHaveLength(2);
  expect(() => chosenRows('transaction,lok', 1)).toThrow('got lok');
});
