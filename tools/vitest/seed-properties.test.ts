import * as fc from 'fast-check';
import { expect, inject, test } from 'vitest';

test('property tests use the seed of the run', async () => {
  expect(await fc.sample(fc.integer(), { numRuns: 20 })).toEqual(
    await fc.sample(fc.integer(), { numRuns: 20, seed: inject('seed') }),
  );
});
