import { expect, test } from 'vitest';
import { simulate } from '../simulate.js';
import { asynchronousSubject, diskSubject } from './disk-subject.js';

test.for([
  { name: 'a machine on disk', subject: diskSubject() },
  { name: 'an asynchronous machine on disk', subject: asynchronousSubject('disk') },
  { name: 'an asynchronous machine in memory', subject: asynchronousSubject('memory') },
])('$name applies each call once through power cuts, full disks and moves', async ({ subject }) => {
  const faults = ['power-cut', 'crash-at-disk-call', 'full-disk', 'replace'];
  const result = await simulate({
    subject,
    seeds: { from: 4, to: 7 },
    mode: 'safety',
    nodes: 4,
    faults,
    faultsMs: 40_000,
    config: { numGroups: 2, replicationFactor: 3, compaction: { entries: 10 } },
    workload: { clients: 3, pauseMs: 200 },
    minimiseRuns: 0,
  });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(faults.filter((kind) => (result.counts.get(kind) ?? 0) === 0)).toEqual([]);
});
