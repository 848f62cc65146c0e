import { expect, test } from 'vitest';
import { ratioOf, spreadOf } from './spread.js';

test('the median is the middle number, or the mean of the two middle ones', () => {
  expect(spreadOf([30, 4, 10])).toEqual({ median: 10, lowest: 4, highest: 30 });
  expect(spreadOf([4, 1, 2, 3])).toEqual({ median: 2.5, lowest: 1, highest: 4 });
});

test('a ratio compares the runs of the same turn', () => {
  expect(ratioOf([10, 40, 90], [10, 10, 30])).toEqual({ median: 3, lowest: 1, highest: 4 });
});

test('a side that was not measured has no spread and no ratio', () => {
  expect(spreadOf([])).toBeNull();
  expect(ratioOf([10], [])).toBeNull();
});
