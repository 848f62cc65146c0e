import { beforeEach, describe, expect, test } from 'vitest';
import { FaultyCluster } from '../../test/faulty-cluster.js';

let faulty: FaultyCluster;

beforeEach(async () => {
  faulty = await FaultyCluster.started(3, { compaction: { entries: 20 } });
}, 60_000);

const activeIds = (): number[] => {
  const nodes = faulty.cluster.readyNode()?.topology().nodes.values() ?? [];
  return [...nodes].filter(({ state }) => state === 'active').map(({ id }) => id);
};

describe('membership changes', () => {
  test('join: a new computer becomes a member, up to a limit of computers', async () => {
    for (let joined = 1; joined <= 4; joined++) {
      faulty.inject(faulty.action('join'));
      await faulty.until(() => faulty.count('join') === Math.min(joined, 2));
    }
    expect(faulty.cluster.names).toEqual(['n1', 'n2', 'n3', 'n4', 'n5']);
    await faulty.until(() => activeIds().join() === '1,2,3,4,5');
    await faulty.serves();
  });

  test('short-visit: a new computer joins and dies permanently, and its node is removed', async () => {
    for (const [number, aliveMs] of [20, 300, 3_000].entries()) {
      const action = faulty.action('short-visit', { number });
      faulty.inject(action);
      await faulty.run(aliveMs);
      faulty.heal(action);
      await faulty.until(() => faulty.cluster.operator.isIdle);
      await faulty.serves();
    }
    expect(activeIds()).toEqual([1, 2, 3]);
    expect(faulty.cluster.names).toEqual(['n1', 'n2', 'n3']);
  });

  test.each(['remove', 'remove-leader'])(
    '%s: a member is removed, and its computer joins as a new node',
    async (kind) => {
      const computer = kind === 'remove' ? 'n2' : (faulty.cluster.leaderOf(1) ?? '');
      const { nodeId } = faulty.node(computer);
      const target =
        kind === 'remove' ? ({ kind: 'node', node: 'n2' } as const) : ({ kind: 'leader', group: 1 } as const);
      faulty.inject(faulty.action(kind, { target }));
      await faulty.until(() => faulty.count(kind) === 1);
      await faulty.until(() => !activeIds().includes(nodeId ?? 0));
      await faulty.until(() => {
        const id = faulty.node(computer).nodeId;
        return id !== undefined && id !== nodeId && activeIds().includes(id);
      });
      await faulty.serves();
      expect(faulty.crashes).toEqual([]);
    },
  );

  test('replace: a new computer takes the place of a member in every group', async () => {
    faulty.inject(faulty.action('replace', { target: { kind: 'node', node: 'n3' } }));
    await faulty.until(() => faulty.count('replace') === 1);
    await faulty.until(() => !activeIds().includes(3));
    const fresh = faulty.node('n4').nodeId;
    expect(faulty.cluster.leader(1)?.running?.groupStatus(1).members).toContain(fresh);
    await faulty.serves();
  });

  test('called-off-removal: a member stays if its removal is cancelled', async () => {
    faulty.inject(faulty.action('join'));
    await faulty.until(() => activeIds().length === 4);
    const { nodeId } = faulty.node('n2');
    faulty.inject(faulty.action('called-off-removal', { target: { kind: 'node', node: 'n2' }, durationMs: 20 }));
    await faulty.until(() => faulty.count('called-off-removal') === 1);
    await faulty.run(10_000);
    expect(activeIds()).toContain(nodeId);
    await faulty.serves();
    expect(faulty.crashes).toEqual([]);
  });

  test('rebalance: triggers a sweep of the rebalancer', async () => {
    faulty.inject(faulty.action('join'));
    await faulty.until(() => activeIds().length === 4);
    faulty.inject(faulty.action('rebalance'));
    await faulty.until(() => faulty.count('rebalance') === 1);
    await faulty.until(() => faulty.isHealthy());
    await faulty.serves();
  });

  test('transfer: another node becomes leader', async () => {
    const before = faulty.cluster.leaderOf(1);
    faulty.inject(faulty.action('transfer', { target: { kind: 'leader', group: 1 } }));
    await faulty.until(() => faulty.count('transfer') === 1);
    expect(faulty.cluster.leaderOf(1)).not.toBe(before);
  });
});

describe('snapshots', () => {
  test('held-back-follower: a follower is isolated until the leader has compacted, then catches up by snapshot', async () => {
    const computer = faulty.cluster.leaderOf(1) === 'n3' ? 'n2' : 'n3';
    const node = faulty.node(computer);
    const action = faulty.action('held-back-follower', { target: { kind: 'node', node: computer } });
    faulty.inject(action);
    const last = node.running?.groupStatus(1).lastIndex ?? 0;
    await faulty.until(() => faulty.count('held-back-follower') === 1);
    const isBehind = faulty.cluster.groups.map((group) => {
      const first = faulty.cluster.leader(group)?.running?.groupStatus(group).firstIndex ?? 0;
      return first > (node.running?.groupStatus(group).lastIndex ?? 0) + 1;
    });
    expect(isBehind).toContain(true);
    // The follower is reconnected although the action was not healed.
    await faulty.until(() => (node.running?.snapshotMetadata(1)?.index ?? 0) > last);
    faulty.heal(action);
    await faulty.until(() => faulty.isHealthy());
  });

  test('held-back-follower: healing it early reconnects the follower', async () => {
    const action = faulty.action('held-back-follower', { target: { kind: 'node', node: 'n2' } });
    faulty.inject(action);
    await faulty.run(200);
    faulty.heal(action);
    await faulty.until(() => faulty.isHealthy());
    await faulty.run(20_000);
    expect(faulty.count('held-back-follower')).toBe(0);
  });

  test('snapshot-now: a node takes two snapshots close together', async () => {
    const { running } = faulty.node('n2');
    const before = running?.snapshotMetadata(1)?.index ?? 0;
    faulty.inject(faulty.action('snapshot-now', { target: { kind: 'node', node: 'n2' }, amount: 1 }));
    await faulty.run(300);
    expect(running?.snapshotMetadata(1)?.index).toBeGreaterThan(before);
    expect(faulty.count('snapshot-now')).toBe(1);
  });
});

describe('connections from outside the cluster', () => {
  test.each(['garbage-frames', 'connection-flood'])('%s: the node keeps serving', async (kind) => {
    const action = faulty.action(kind, { target: { kind: 'node', node: 'n1' }, amount: 20 });
    faulty.inject(action);
    await faulty.run(500);
    expect(faulty.count(kind)).toBe(1);
    await faulty.serves();
    faulty.heal(action);
    await faulty.run(8_000);
    expect(faulty.isHealthy()).toBe(true);
    expect(faulty.crashes).toEqual([]);
  });

  test.each([0, 1])(
    'foreign-peer: a node of another cluster, or with a member’s id, is refused (%i)',
    async (amount) => {
      faulty.inject(faulty.action('foreign-peer', { target: { kind: 'node', node: 'n1' }, amount }));
      await faulty.run(2_000);
      expect(faulty.count('foreign-peer')).toBe(1);
      expect(faulty.crashes).toEqual([]);
      expect(faulty.isHealthy()).toBe(true);
    },
  );
});
