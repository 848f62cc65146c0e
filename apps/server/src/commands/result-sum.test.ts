import { expect, test } from 'vitest';
import { ResultSum } from './result-sum.js';

function totalOf(results: readonly unknown[]): unknown {
  const sum = new ResultSum();
  for (const result of results) sum.add(result, 'a tenant');
  return sum.total;
}

test.each<[unknown[], unknown]>([
  [[], 0],
  [[1, null, 2n, undefined, 0.5], 3.5],
  [[Number.MAX_SAFE_INTEGER, 2], 2n ** 53n + 1n],
  [[{ open: 1, closed: null }, undefined, { open: 2, constructor: 4 }], { open: 3, closed: 0, constructor: 4 }],
])('the sum of %o', (results, total) => {
  expect(totalOf(results)).toEqual(total);
});

test.each<[unknown[]]>([[['1']], [[[1]]], [[new Map()]], [[{ a: '1' }]], [[1, { a: 1 }]], [[{ a: 1 }, 1]]])(
  '%o has no sum',
  (results) => {
    expect(() => totalOf(results)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
  },
);

test('a sum has a limited number of fields', () => {
  const results = Array.from({ length: 10_001 }, (_, at) => ({ [at]: 1 }));
  expect(() => totalOf(results)).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
});
