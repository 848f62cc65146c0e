import { expect, test } from 'vitest';
import { simulate } from '../simulate.js';
import { backupSubject } from './backup-subject.js';

test('each backup that is taken under faults while money moves is one moment, and restores to the same sum', async () => {
  const result = await simulate({
    subject: backupSubject(),
    seeds: { from: 3, to: 4 },
    mode: 'liveness',
    nodes: 3,
    faults: ['split', 'crash-in-split', 'kill', 'connection-reset', 'isolation', 'wall-clock-jump'],
    faultsMs: 20_000,
    config: { numGroups: 3 },
    workload: { clients: 2, pauseMs: 100 },
    minimiseRuns: 0,
  });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(Math.min(...['split', 'kill'].map((kind) => result.counts.get(kind) ?? 0))).toBeGreaterThan(0);
});
