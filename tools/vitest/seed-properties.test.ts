import fc from 'fast-check';
import { expect, inject, test } from 'vitest';

test('property tests use the seed of the run', () => {
  expect(fc.sample(fc.integer(), 20)).toEqual(fc.sample(fc.integer(), { numRuns: 20, seed: inject('seed') }));
});
