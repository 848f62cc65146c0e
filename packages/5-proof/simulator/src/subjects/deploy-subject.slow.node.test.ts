import { VSHARD_COUNT } from '@flotilla/routing';
import { vshardOfTenant } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { KEYS } from '../deploys/mistake-workload.js';
import { simulate, type SimulateOptions } from '../simulate.js';
import { canarySubject, deploySubject, machineDeploySubject, mistakeSubject } from './deploy-subject.js';
import { withFrequentSplits } from './frequent-splits.js';

const PLAN: Omit<SimulateOptions, 'seeds'> = {
  mode: 'safety',
  faults: ['transfer', 'kill', 'power-cut'],
  faultsMs: 30_000,
  config: { numGroups: 4, replicationFactor: 3, compaction: { entries: 200 } },
  minimiseRuns: 0,
};

test.for([
  { nodes: 3, seed: 3 },
  { nodes: 5, seed: 6 },
])('tenants on $nodes members get each kind of release, and lose no argument', async ({ nodes, seed }) => {
  const kinds = new Set<string>();
  // Any change of the product changes what a seed does, so seeds run until each kind has occurred.
  for (let from = seed; kinds.size < 11 && from < seed + 4; from++) {
    const result = await simulate({ ...PLAN, nodes, subject: await deploySubject(), seeds: { from, to: from } });
    expect(result.violations.map(({ violation }) => violation)).toEqual([]);
    for (const kind of result.counts.keys()) if (kind.startsWith('release: ')) kinds.add(kind);
  }
  expect(kinds.size).toBe(11);
});

test('after bad releases, restores and a retry, each tenant has one recurring job', async () => {
  const result = await simulate({ ...PLAN, nodes: 3, subject: await mistakeSubject(), seeds: { from: 1, to: 4 } });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect([...result.counts.keys()]).toEqual(
    expect.arrayContaining(['retry: Error', 'retry: RestoredError', 'retry: MissingCodeError']),
  );
});

test('restores of tenants and their recurring jobs go on through splits', async () => {
  const subject = withFrequentSplits(await mistakeSubject(), KEYS.map(vshardOfTenant));
  const result = await simulate({ ...PLAN, nodes: 3, subject, seeds: { from: 1, to: 2 } });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('split')).toBeGreaterThan(2);
});

test('a held release stays within its canary through splits', async () => {
  const subject = withFrequentSplits(await canarySubject(), [...Array(VSHARD_COUNT).keys()]);
  const result = await simulate({ ...PLAN, nodes: 3, subject, seeds: { from: 1, to: 2 } });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('split')).toBeGreaterThan(2);
});

test.for([3, 5])('on %i members, only the canary runs a held release, and no tenant a withdrawn one', async (nodes) => {
  const result = await simulate({ ...PLAN, nodes, subject: await canarySubject(), seeds: { from: 1, to: 3 } });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('canary: withdrawn')).toBe(3);
});

test.for([3, 5])('a typed machine on %i members deploys and goes back, and loses no value', async (nodes) => {
  const result = await simulate({ ...PLAN, nodes, subject: machineDeploySubject(), seeds: { from: 1, to: 2 } });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('release: the last version')).toBe(2);
});
