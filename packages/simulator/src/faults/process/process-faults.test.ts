import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { FaultAction } from '../fault.js';
import { TormentedCluster } from '../../../test/faulty-cluster.js';

let tormented: TormentedCluster;

beforeEach(async () => {
  tormented = await TormentedCluster.started(3);
}, 60_000);

afterEach(async () => {
  await tormented.until(() => tormented.isWhole());
  await tormented.serves();
  expect(tormented.crashes).toEqual([]);
}, 60_000);

const on = (node: string): Pick<FaultAction, 'target'> => ({ target: { kind: 'node', node } });
const states = (): string[] => [...tormented.cluster.nodes.values()].map(({ state }) => state);
const lives = (): number[] => [...tormented.cluster.nodes.values()].map(({ life }) => life);

/** Whether any peer still has an open connection to a machine. */
function isBelievedIn(machine: string): boolean {
  const others = [...tormented.cluster.nodes.values()].filter(({ name }) => name !== machine);
  return others.some(({ running }) =>
    running?.status().peers.some(({ name, connected }) => name === machine && connected),
  );
}

describe('a machine goes down, and restarts when the fault is healed', () => {
  test.each(['kill', 'power-cut', 'half-open'])('%s', async (kind) => {
    const action = tormented.action(kind, { ...on('n2'), amount: 2 });
    tormented.inject(action);
    expect(states()).toEqual(['running', 'down', 'running']);
    expect(tormented.count(kind)).toBe(1);
    await tormented.run(50);
    // Peers notice a killed process at once, but not a machine that has lost power.
    expect(isBelievedIn('n2')).toBe(kind !== 'kill');
    await tormented.run(5_000);
    expect(states()).toEqual(['running', 'down', 'running']);
    tormented.heal(action);
    await tormented.run(100);
    expect(lives()).toEqual([1, 2, 1]);
  });

  test.each(['kill-all', 'power-cut-all'])('%s', async (kind) => {
    const action = tormented.action(kind, { amount: 2 });
    tormented.inject(action);
    expect(states()).toEqual(['down', 'down', 'down']);
    expect(tormented.count(kind)).toBe(1);
    await tormented.run(500);
    tormented.heal(action);
    await tormented.run(500);
    expect(lives()).toEqual([2, 2, 2]);
  });

  test('a machine that two faults keep down restarts when both are healed', async () => {
    const first = tormented.action('kill', on('n1'));
    const all = tormented.action('kill-all');
    tormented.inject(all);
    tormented.inject(first);
    expect(tormented.count('kill')).toBe(0);
    tormented.heal(all);
    await tormented.until(() => tormented.isWhole());
    const cut = tormented.action('power-cut', on('n1'));
    tormented.inject(cut);
    const again = tormented.action('kill-all');
    tormented.inject(again);
    tormented.heal(again);
    await tormented.run(1_000);
    expect(states()[0]).toBe('down');
    tormented.heal(cut);
  });

  test('a fault that targets the leader restarts the same machine afterwards', async () => {
    const leader = tormented.cluster.leaderOf(1);
    const action = tormented.action('kill', { target: { kind: 'leader', group: 1 } });
    tormented.inject(action);
    await tormented.until(() => ![undefined, leader].includes(tormented.cluster.leaderOf(1)));
    tormented.heal(action);
    await tormented.run(100);
    expect(tormented.node(leader ?? '').life).toBe(2);
  });
});

describe('restarts', () => {
  test('restart stops a node gracefully and starts it again', async () => {
    tormented.inject(tormented.action('restart', on('n3')));
    await tormented.until(() => lives()[2] === 2);
    expect(tormented.count('restart')).toBe(1);
  });

  test('rolling-restart restarts all nodes, one at a time', async () => {
    const action = tormented.action('rolling-restart', { durationMs: 9_000 });
    tormented.inject(action);
    const seen = new Set<string>();
    for (let ms = 0; ms < 9_000; ms += 100) {
      await tormented.run(100);
      seen.add(lives().join());
    }
    tormented.heal(action);
    expect([...seen]).toEqual(['1,1,1', '2,1,1', '2,2,1', '2,2,2'].filter((each) => seen.has(each)));
    expect(lives()).toEqual([2, 2, 2]);
    expect(tormented.count('rolling-restart')).toBe(1);
  });

  test('crash-during-start crashes the restarted process during recovery', async () => {
    const action = tormented.action('crash-during-start', { ...on('n1'), amount: 4 });
    tormented.inject(action);
    await tormented.until(() => tormented.node('n1').state === 'down');
    expect(lives()).toEqual([2, 1, 1]);
    expect(tormented.count('crash-during-start')).toBe(1);
    tormented.heal(action);
  });

  test('crash-at-disk-call crashes a process in the middle of a write', async () => {
    const action = tormented.action('crash-at-disk-call', { ...on('n1'), amount: 3 });
    tormented.inject(action);
    expect(tormented.count('crash-at-disk-call')).toBe(0);
    await tormented.until(() => tormented.node('n1').state === 'down');
    expect(tormented.count('crash-at-disk-call')).toBe(1);
    tormented.heal(action);
  });
});

describe('pauses', () => {
  test('pause stops the process while its clock keeps running', async () => {
    const action = tormented.action('pause', on('n2'));
    const before = tormented.node('n2').runtime?.now() ?? 0;
    tormented.inject(action);
    const frozen = tormented.node('n2').running?.groupStatus(1).lastIndex;
    await tormented.run(4_000);
    expect(tormented.node('n2').isPaused).toBe(true);
    expect(tormented.node('n2').running?.groupStatus(1).lastIndex).toBe(frozen);
    expect((tormented.node('n2').runtime?.now() ?? 0) - before).toBe(4_000);
    expect(tormented.count('pause')).toBe(1);
    tormented.heal(action);
    expect(tormented.node('n2').isPaused).toBe(false);
  });

  test('suspend stops both the process and its clock', async () => {
    const action = tormented.action('suspend', on('n2'));
    const before = tormented.node('n2').runtime?.now() ?? 0;
    tormented.inject(action);
    await tormented.run(4_000);
    tormented.heal(action);
    expect((tormented.node('n2').runtime?.now() ?? 0) - before).toBe(0);
    expect(tormented.count('suspend')).toBe(1);
    expect(tormented.node('n2').isPaused).toBe(false);
  });
});

test('earlier-release: the cluster level waits for nodes of the first release, and cannot go back once it is raised', async () => {
  const young = new TormentedCluster(3);
  const levels = (): boolean[] => [...young.cluster.nodes.values()].map(({ node }) => node.mayUse(2));
  young.cluster.heldBack.add('n3');
  await young.world.settle(young.cluster.start());
  await young.until(() => young.isWhole());
  const action = young.action('earlier-release', on('n2'));
  young.inject(action);
  await young.until(() => young.count('earlier-release') === 1 && young.isWhole());
  await young.run(60_000);
  expect(levels()).toEqual([false, false, false]);
  young.heal(action);
  young.cluster.heldBack.delete('n3');
  young.inject(young.action('restart', on('n3')));
  await young.until(() => young.isWhole() && levels().every(Boolean));
  young.inject(young.action('earlier-release', on('n2')));
  await young.run(1_000);
  expect(levels()).toEqual([true, true, true]);
  expect(young.crashes).toEqual([]);
});

describe('missing disks', () => {
  const clusterIds = (): (string | undefined)[] =>
    [...tormented.cluster.nodes.values()].map(({ running }) => running?.clusterId);

  test('lost-disk-starts-first: the empty machine waits for the others, and joins their cluster', async () => {
    const [before] = clusterIds();
    const action = tormented.action('lost-disk-starts-first', on('n1'));
    tormented.inject(action);
    await tormented.run(10_000);
    expect(states()).toEqual(['running', 'down', 'down']);
    expect(clusterIds()).toEqual([undefined, undefined, undefined]);
    tormented.heal(action);
    await tormented.until(() => tormented.cluster.operator.lost.size === 0 && tormented.isWhole());
    expect(clusterIds()).toEqual([before, before, before]);
    expect(tormented.count('lost-disk-starts-first')).toBe(1);
  });

  test('disk-missing: a temporary node runs until the disk is back, and is then removed', async () => {
    const { nodeId } = tormented.node('n2');
    const action = tormented.action('disk-missing', on('n2'));
    tormented.inject(action);
    expect(tormented.node('n2').state).toBe('down');
    const standIn = tormented.cluster.withoutDisk.get('n2');
    await tormented.until(() => standIn?.running?.lifecycle.phase === 'ready');
    const other = standIn?.nodeId ?? 0;
    tormented.heal(action);
    await tormented.until(() => tormented.cluster.operator.lost.size === 0 && tormented.isWhole());
    expect(tormented.cluster.names).toEqual(['n1', 'n2', 'n3']);
    expect(tormented.node('n2').nodeId).toBe(nodeId);
    expect(tormented.node('n1').node.topology().nodes.get(other)?.state).toBe('decommissioned');
    expect(tormented.count('disk-missing')).toBe(1);
  });

  test('all-disks-missing: no node founds a second cluster', async () => {
    const [before] = clusterIds();
    const action = tormented.action('all-disks-missing');
    tormented.inject(action);
    await tormented.run(30_000);
    expect([...tormented.cluster.withoutDisk.values()].map(({ running }) => running?.clusterId)).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    tormented.heal(action);
    await tormented.until(() => tormented.isWhole());
    expect(clusterIds()).toEqual([before, before, before]);
    expect(tormented.count('all-disks-missing')).toBe(1);
  });
});

test('wipe: the old node is replaced by one with a new id', async () => {
  const { nodeId } = tormented.node('n2');
  tormented.inject(tormented.action('wipe', on('n2')));
  expect(tormented.count('wipe')).toBe(1);
  await tormented.until(() => tormented.cluster.operator.lost.size === 0 && tormented.isWhole());
  expect(tormented.node('n2').nodeId).not.toBe(nodeId);
  const members = tormented.cluster.leader(1)?.running?.groupStatus(1).members ?? [];
  expect(members).toContain(tormented.node('n2').nodeId);
  expect(members).not.toContain(nodeId);
});
