import { CLUSTER_LEVEL } from '@flotilla/cluster';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { FaultAction } from './fault.js';
import { FaultyCluster } from '../../test/faulty-cluster.js';

let faulty: FaultyCluster;

beforeEach(async () => {
  faulty = await FaultyCluster.started(3);
}, 60_000);

afterEach(async () => {
  await faulty.until(() => faulty.isHealthy());
  await faulty.serves();
  expect(faulty.crashes).toEqual([]);
}, 60_000);

const on = (node: string): Pick<FaultAction, 'target'> => ({ target: { kind: 'node', node } });
const states = (): string[] => [...faulty.cluster.nodes.values()].map(({ state }) => state);
const lives = (): number[] => [...faulty.cluster.nodes.values()].map(({ life }) => life);

/** Whether any peer still has an open connection to a computer. */
function isBelievedIn(computer: string): boolean {
  const others = [...faulty.cluster.nodes.values()].filter(({ name }) => name !== computer);
  return others.some(({ running }) =>
    running?.status().peers.some(({ name, connected }) => name === computer && connected),
  );
}

describe('a computer goes down, and restarts when the fault is healed', () => {
  test.each(['kill', 'power-cut', 'half-open'])('%s', async (kind) => {
    const action = faulty.action(kind, { ...on('n2'), amount: 2 });
    faulty.inject(action);
    expect(states()).toEqual(['running', 'down', 'running']);
    expect(faulty.count(kind)).toBe(1);
    await faulty.run(50);
    // Peers notice a killed process at once, but not a computer that has lost power.
    expect(isBelievedIn('n2')).toBe(kind !== 'kill');
    await faulty.run(5_000);
    expect(states()).toEqual(['running', 'down', 'running']);
    faulty.heal(action);
    await faulty.run(100);
    expect(lives()).toEqual([1, 2, 1]);
  });

  test.each(['kill-all', 'power-cut-all'])('%s', async (kind) => {
    const action = faulty.action(kind, { amount: 2 });
    faulty.inject(action);
    expect(states()).toEqual(['down', 'down', 'down']);
    expect(faulty.count(kind)).toBe(1);
    await faulty.run(500);
    faulty.heal(action);
    await faulty.run(500);
    expect(lives()).toEqual([2, 2, 2]);
  });

  test('a computer that two faults keep down restarts when both are healed', async () => {
    const first = faulty.action('kill', on('n1'));
    const all = faulty.action('kill-all');
    faulty.inject(all);
    faulty.inject(first);
    expect(faulty.count('kill')).toBe(0);
    faulty.heal(all);
    await faulty.until(() => faulty.isHealthy());
    const cut = faulty.action('power-cut', on('n1'));
    faulty.inject(cut);
    const again = faulty.action('kill-all');
    faulty.inject(again);
    faulty.heal(again);
    await faulty.run(1_000);
    expect(states()[0]).toBe('down');
    faulty.heal(cut);
  });

  test('a fault that targets the leader restarts the same computer afterwards', async () => {
    const leader = faulty.cluster.leaderOf(1);
    const action = faulty.action('kill', { target: { kind: 'leader', group: 1 } });
    faulty.inject(action);
    await faulty.until(() => ![undefined, leader].includes(faulty.cluster.leaderOf(1)));
    faulty.heal(action);
    await faulty.run(100);
    expect(faulty.node(leader ?? '').life).toBe(2);
  });
});

describe('restarts', () => {
  test('restart stops a node gracefully and starts it again', async () => {
    faulty.inject(faulty.action('restart', on('n3')));
    await faulty.until(() => lives()[2] === 2);
    expect(faulty.count('restart')).toBe(1);
  });

  test('rolling-restart restarts all nodes, one at a time', async () => {
    const action = faulty.action('rolling-restart', { durationMs: 9_000 });
    faulty.inject(action);
    const seen = new Set<string>();
    for (let ms = 0; ms < 9_000; ms += 100) {
      await faulty.run(100);
      seen.add(lives().join());
    }
    faulty.heal(action);
    expect([...seen]).toEqual(['1,1,1', '2,1,1', '2,2,1', '2,2,2'].filter((each) => seen.has(each)));
    expect(lives()).toEqual([2, 2, 2]);
    expect(faulty.count('rolling-restart')).toBe(1);
  });

  test('crash-during-start crashes the restarted process during recovery', async () => {
    const action = faulty.action('crash-during-start', { ...on('n1'), amount: 4 });
    faulty.inject(action);
    await faulty.until(() => faulty.node('n1').state === 'down');
    expect(lives()).toEqual([2, 1, 1]);
    expect(faulty.count('crash-during-start')).toBe(1);
    faulty.heal(action);
  });

  test('crash-at-disk-call crashes a process in the middle of a write', async () => {
    const action = faulty.action('crash-at-disk-call', { ...on('n1'), amount: 3 });
    faulty.inject(action);
    expect(faulty.count('crash-at-disk-call')).toBe(0);
    await faulty.until(() => faulty.node('n1').state === 'down');
    expect(faulty.count('crash-at-disk-call')).toBe(1);
    faulty.heal(action);
  });
});

describe('pauses', () => {
  test('pause stops the process while its clock keeps running', async () => {
    const action = faulty.action('pause', on('n2'));
    const before = faulty.node('n2').runtime?.now() ?? 0;
    faulty.inject(action);
    const frozen = faulty.node('n2').running?.groupStatus(1).lastIndex;
    await faulty.run(4_000);
    expect(faulty.node('n2').isPaused).toBe(true);
    expect(faulty.node('n2').running?.groupStatus(1).lastIndex).toBe(frozen);
    expect((faulty.node('n2').runtime?.now() ?? 0) - before).toBe(4_000);
    expect(faulty.count('pause')).toBe(1);
    faulty.heal(action);
    expect(faulty.node('n2').isPaused).toBe(false);
  });

  test('suspend stops both the process and its clock', async () => {
    const action = faulty.action('suspend', on('n2'));
    const before = faulty.node('n2').runtime?.now() ?? 0;
    faulty.inject(action);
    await faulty.run(4_000);
    faulty.heal(action);
    expect((faulty.node('n2').runtime?.now() ?? 0) - before).toBe(0);
    expect(faulty.count('suspend')).toBe(1);
    expect(faulty.node('n2').isPaused).toBe(false);
  });
});

test('earlier-release: the cluster level waits for nodes of the previous release, and cannot go back once it is raised', async () => {
  const young = new FaultyCluster(3);
  const levels = (): boolean[] => [...young.cluster.nodes.values()].map(({ node }) => node.mayUse(CLUSTER_LEVEL));
  young.cluster.heldBack.add('n3');
  await young.world.settle(young.cluster.start());
  await young.until(() => young.isHealthy());
  const action = young.action('earlier-release', on('n2'));
  young.inject(action);
  await young.until(() => young.count('earlier-release') === 1 && young.isHealthy());
  await young.run(60_000);
  expect(levels()).toEqual([false, false, false]);
  young.heal(action);
  young.cluster.heldBack.delete('n3');
  young.inject(young.action('restart', on('n3')));
  await young.until(() => young.isHealthy() && levels().every(Boolean));
  young.inject(young.action('earlier-release', on('n2')));
  await young.run(1_000);
  expect(levels()).toEqual([true, true, true]);
  expect(young.crashes).toEqual([]);
});

describe('missing disks', () => {
  const clusterIds = (): (string | undefined)[] =>
    [...faulty.cluster.nodes.values()].map(({ running }) => running?.clusterId);

  test('lost-disk-starts-first: the empty computer waits for the others, and joins their cluster', async () => {
    const [before] = clusterIds();
    const action = faulty.action('lost-disk-starts-first', on('n1'));
    faulty.inject(action);
    await faulty.run(10_000);
    expect(states()).toEqual(['running', 'down', 'down']);
    expect(clusterIds()).toEqual([undefined, undefined, undefined]);
    faulty.heal(action);
    await faulty.until(() => faulty.cluster.operator.lost.size === 0 && faulty.isHealthy());
    expect(clusterIds()).toEqual([before, before, before]);
    expect(faulty.count('lost-disk-starts-first')).toBe(1);
  });

  test('disk-missing: a temporary node runs until the disk is back, and is then removed', async () => {
    const { nodeId } = faulty.node('n2');
    const action = faulty.action('disk-missing', on('n2'));
    faulty.inject(action);
    expect(faulty.node('n2').state).toBe('down');
    const standIn = faulty.cluster.withoutDisk.get('n2');
    await faulty.until(() => standIn?.running?.lifecycle.phase === 'ready');
    const other = standIn?.nodeId ?? 0;
    faulty.heal(action);
    await faulty.until(() => faulty.cluster.operator.lost.size === 0 && faulty.isHealthy());
    expect(faulty.cluster.names).toEqual(['n1', 'n2', 'n3']);
    expect(faulty.node('n2').nodeId).toBe(nodeId);
    expect(faulty.node('n1').node.topology().nodes.get(other)?.state).toBe('decommissioned');
    expect(faulty.count('disk-missing')).toBe(1);
  });

  test('most-disks-missing: a majority of the seeds founds no second cluster', async () => {
    const [before] = clusterIds();
    const action = faulty.action('most-disks-missing');
    faulty.inject(action);
    await faulty.run(30_000);
    expect([...faulty.cluster.withoutDisk.values()].map(({ running }) => running?.clusterId)).toEqual([
      undefined,
      undefined,
    ]);
    faulty.heal(action);
    await faulty.until(() => faulty.isHealthy());
    expect(clusterIds()).toEqual([before, before, before]);
  });

  test.for(['old-copy', 'old-copy-starts-first'])('%s: the node keeps its id, and catches up', async (kind) => {
    const { nodeId, disk } = faulty.node('n2');
    const action = faulty.action(kind, { ...on('n2'), durationMs: 10_000 });
    faulty.inject(action);
    await faulty.until(() => disk.isCopy);
    faulty.heal(action);
    await faulty.until(() => !disk.isCopy && faulty.isHealthy());
    expect([faulty.node('n2').nodeId, faulty.count(kind)]).toEqual([nodeId, 1]);
  });

  test('all-disks-missing: no node founds a second cluster', async () => {
    const [before] = clusterIds();
    const action = faulty.action('all-disks-missing');
    faulty.inject(action);
    await faulty.run(30_000);
    expect([...faulty.cluster.withoutDisk.values()].map(({ running }) => running?.clusterId)).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    faulty.heal(action);
    await faulty.until(() => faulty.isHealthy());
    expect(clusterIds()).toEqual([before, before, before]);
    expect(faulty.count('all-disks-missing')).toBe(1);
  });
});

test('wipe: the old node is replaced by one with a new id', async () => {
  const { nodeId } = faulty.node('n2');
  faulty.inject(faulty.action('wipe', on('n2')));
  expect(faulty.count('wipe')).toBe(1);
  await faulty.until(() => faulty.cluster.operator.lost.size === 0 && faulty.isHealthy());
  expect(faulty.node('n2').nodeId).not.toBe(nodeId);
  const members = faulty.cluster.leader(1)?.running?.groupStatus(1).members ?? [];
  expect(members).toContain(faulty.node('n2').nodeId);
  expect(members).not.toContain(nodeId);
});
