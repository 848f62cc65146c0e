import { expect, test } from 'vitest';
import { successionTicks } from './quiescence.js';

const waits = (successors: readonly number[], rotation: number) =>
  successors.map((node) => successionTicks(node, successors, rotation, 10));

test('successors wait for different times within one election timeout, and take turns at being first', () => {
  expect(waits([1, 3], 0)).toEqual([2, 6]);
  expect(waits([1, 3], 1)).toEqual([6, 2]);
  expect(waits([1, 2, 4, 5], 0)).toEqual([2, 4, 6, 8]);
});

test('a non-voter is not a successor', () => {
  expect(successionTicks(2, [1, 3], 0, 10)).toBeUndefined();
});
