import { expect, test } from 'vitest';
import { simulate, type SimulateOptions } from '../simulate.js';
import { ACCOUNT_VSHARDS } from '../tenants/mixed-bank.js';
import { automaticBackupSubject, databaseSubject, splitBackupSubject } from './database-subject.js';
import { withFrequentSplits } from './frequent-splits.js';

const PLAN: Omit<SimulateOptions, 'seeds'> = {
  mode: 'safety',
  nodes: 4,
  faultsMs: 15_000,
  config: { numGroups: 2, replicationFactor: 3, compaction: { entries: 20 } },
  workload: { clients: 3, pauseMs: 100 },
  minimiseRuns: 0,
};

test.for([1, 2, 3])(
  'keys, locks, machines and two databases have backups of one moment, with seed %i',
  async (seed) => {
    const { violations } = await simulate({
      ...PLAN,
      subject: await databaseSubject(),
      seeds: { from: seed, to: seed },
    });
    expect(violations.map(({ violation }) => violation)).toEqual([]);
  },
);

test('every listed point of automatic backups restores to the right sum, though the store fails and writers crash', async () => {
  const subject = await automaticBackupSubject();
  const { violations } = await simulate({ ...PLAN, mode: 'liveness', subject, seeds: { from: 1, to: 1 } });
  expect(violations.map(({ violation }) => violation)).toEqual([]);
});

test.for([
  ['backup file', async () => withFrequentSplits(await databaseSubject(), ACCOUNT_VSHARDS)],
  ['point', splitBackupSubject],
] as const)('through splits, timers, effects and messages run once, and each %s restores', async ([, subjectOf]) => {
  const result = await simulate({
    ...PLAN,
    faults: ['transfer', 'kill'],
    faultsMs: 24_000,
    subject: await subjectOf(),
    seeds: { from: 1, to: 1 },
  });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('split')).toBeGreaterThan(1);
});
