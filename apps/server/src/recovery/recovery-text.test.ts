import type { ClusterRecoveryReport, ReplicaRecovery } from '@flotilla/cluster/internal';
import { expect, test } from 'vitest';
import { recoveryText } from './recovery-text.js';

const node = {
  name: 'node-3',
  addresses: ['ws://127.0.0.1:7103'],
  state: 'active',
  incarnation: '0'.repeat(16),
  voter: true,
  versions: { min: 1, max: 1 },
  spkiPins: [],
} as const;

function replica(group: number, more: Partial<ReplicaRecovery> = {}): ReplicaRecovery {
  const whole = { role: 'voter', lastIndex: 20, lastTerm: 2, uncertainEntries: 0, mayMissEntries: true } as const;
  return { group, vshards: [], ...whole, ...more };
}

function report(...groups: ReplicaRecovery[]): ClusterRecoveryReport {
  return {
    clusterId: 'ab'.repeat(16),
    node: { ...node, id: 3 },
    others: [{ ...node, id: 1, name: 'node-1' }],
    voters: [1, 3],
    groups,
  };
}

test('the report lists lost groups, writes that may be lost, and uncertain entries that are kept', () => {
  const none = { role: 'none', lastIndex: 0, vshards: Array.from({ length: 100 }, (_, at) => 3 * at) } as const;
  const text = recoveryText(
    report(replica(0, { mayMissEntries: false }), replica(1), replica(2, { uncertainEntries: 4 }), replica(3, none)),
    '/data',
  );
  expect(text).toContain('Node 3 (node-3) will go on alone');
  expect(text).toContain('  node 1  node-1  ws://127.0.0.1:7103\n');
  expect(text).toContain('LOST: all data of group 3: 100 of 1024 vShards (0, 3, 6, 9, 12, 15, … 297).');
  expect(text).toContain('May be lost: writes to groups 1, 2 ');
  expect(text).toContain('Kept: the uncertain entries at the end of group 2.');
});

test('the report mentions no loss if none is possible', () => {
  const text = recoveryText(
    report(replica(0, { mayMissEntries: false }), replica(1, { mayMissEntries: false })),
    '/data',
  );
  expect(text).not.toMatch(/lost/i);
});
