import { expect, test } from 'vitest';
import { simulate } from '../src/index.js';

/** A sample. `npm run simulate -- --faults none --seeds 1..1000` runs a thousand seeds. */
const SEEDS = { from: 1, to: 10 };

test('a run without faults has no violation', async () => {
  const { seeds, violations, counts, operations } = await simulate({ seeds: SEEDS, faults: [], faultsMs: 5_000 });
  expect(violations.map(({ plan, violation }) => [plan.seed, violation])).toEqual([]);
  expect([seeds, counts.size]).toEqual([10, 0]);
  expect(operations).toBeGreaterThan(100);
});
