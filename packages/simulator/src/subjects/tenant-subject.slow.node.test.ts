import { expect, test } from 'vitest';
import { simulate, type SimulateOptions } from '../simulate.js';
import { JOURNAL } from '../tenants/journal-database.js';
import { tenantSubject } from './tenant-subject.js';

const PLAN: Omit<SimulateOptions, 'seeds'> = {
  mode: 'safety',
  nodes: 4,
  faultsMs: 20_000,
  config: { numGroups: 2, replicationFactor: 3, compaction: { entries: 10 }, snapshotChunkBytes: 65_536 },
  workload: { clients: 2, pauseMs: 300, keys: 3 },
  minimiseRuns: 0,
};

test('tenants stay linearizable and equal through elections, moves, snapshots, power cuts and full disks', async () => {
  const faults = ['transfer', 'replace', 'held-back-follower', 'power-cut', 'torn-write', 'full-disk', 'failing-sync'];
  // In the last one, each of these faults takes effect. A replacement rarely ends among so many others.
  const seeds = { from: 256, to: 258 };
  const result = await simulate({ ...PLAN, subject: await tenantSubject(), seeds, faults });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(faults.filter((kind) => (result.counts.get(kind) ?? 0) === 0)).toEqual([]);
});

test('a seed repeats its trace, also when members restart with a release that has another migration', async () => {
  const next = { ...JOURNAL, migrations: [...(JOURNAL.migrations as string[]), 'ALTER TABLE entries ADD COLUMN note'] };
  const hashOfRun = async (): Promise<string> => {
    let [starts, hash] = [0, ''];
    const subject = await tenantSubject({ releaseFor: () => (++starts > 4 ? next : JOURNAL) });
    const plan = { ...PLAN, nodes: 3, faultsMs: 8_000, faults: ['kill', 'restart', 'power-cut'] };
    const result = await simulate({ ...plan, subject, seeds: { from: 4, to: 4 }, onRun: (run) => (hash = run.hash) });
    expect(result.violations.map(({ violation }) => violation)).toEqual([]);
    expect(starts).toBeGreaterThan(4);
    return hash;
  };
  expect(await hashOfRun()).toBe(await hashOfRun());
});
