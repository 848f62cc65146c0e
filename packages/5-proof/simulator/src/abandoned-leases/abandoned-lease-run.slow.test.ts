import { expect, test } from 'vitest';
import { AbandonedLeaseRun, drawAbandonedLeasePlan } from './abandoned-lease-run.js';

// A browser has no `process`.
const SEED_COUNT = globalThis.process?.env['FLOTILLA_FULL'] === '1' ? 24 : 3;
const SEEDS = Array.from({ length: SEED_COUNT }, (_, at) => at + 1);

test.for(SEEDS)(
  'what dead owners leave ends in time, beside large writes and changes of leader: seed %i',
  async (seed) => {
    expect(await new AbandonedLeaseRun(drawAbandonedLeasePlan(seed)).run()).toBeUndefined();
  },
);
