import { expect, test } from 'vitest';
import type { LastingFaultKind } from './lasting-fault-plan.js';
import { LastingFaultRun } from './lasting-fault-run.js';

/** These clusters are small. `.ci/run --full` draws large ones. */
test('each group that keeps a majority gets its voters back, whatever stays broken, and then nothing moves', async () => {
  const kinds: LastingFaultKind[] = [
    'stopped-group',
    'flaky-replica',
    'damaged-replica',
    'broken-replica',
    'slow-server',
    'dead-server',
    'broken-server',
  ];
  const faults = kinds.map((kind, at) => ({ kind, computer: `n${at + 1}`, afterMs: 5_000 }));
  const { violation } = await new LastingFaultRun({ seed: 1, nodes: 8, groups: 12, movesMax: 2, faults }).run();
  expect(violation).toBeUndefined();
});

test('faults that strike the repair of groups in memory do no harm', async () => {
  const kinds: LastingFaultKind[] = ['stopped-in-split', 'damaged-snapshots', 'flapping-server', 'cramped-newcomer'];
  const faults = kinds.map((kind, at) => ({ kind, computer: `n${at + 1}`, afterMs: 5_000 }));
  const plan = { seed: 1, nodes: 5, groups: 6, movesMax: 2, state: 'memory', faults } as const;
  expect((await new LastingFaultRun(plan).run()).violation).toBeUndefined();
});

test('all groups leave the leader of group 0 if its disk stays full', async () => {
  const faults = [{ kind: 'full-metadata-leader', computer: 'n1', afterMs: 5_000 }] as const;
  const plan = { seed: 1, nodes: 4, groups: 6, movesMax: 2, state: 'memory', faults } as const;
  expect((await new LastingFaultRun(plan).run()).violation).toBeUndefined();
});
