import { utf8Encode } from '@flotilla/bytes/internal';
import { openStorage } from '@flotilla/storage';
import { expect, test } from 'vitest';
import { ClusterRecovery } from '../src/internal.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { RecordingMachine } from './world/recording-machine.js';

/** Opens the recovery of a stopped node, runs `work` with it, and closes its storage. */
async function recovering<T>(node: ClusterWorldNode, work: (recovery: ClusterRecovery) => Promise<T> | T): Promise<T> {
  const { world, files } = node;
  const runtime = world.virtual.createRuntime();
  const storage = await openStorage({ files, runtime });
  Object.assign(storage.catalog, { copyMark: node.copyMark() });
  try {
    const stateMachine = (): RecordingMachine => new RecordingMachine();
    return await work(await ClusterRecovery.open({ storage, runtime, stateMachine }));
  } finally {
    await storage.close();
  }
}

async function threeWithData(seed: number): Promise<{ world: ClusterWorld; nodes: ClusterWorldNode[] }> {
  const world = new ClusterWorld({ seed, config: { numGroups: 2 } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3) && world.leader(0)?.node.groupStatus(0).members.length === 3);
  for (let value = 0; value < 10; value++) await put(world, 1 + (value % 2), `value ${value}`);
  return { world, nodes };
}

async function put(world: ClusterWorld, group: number, text: string): Promise<void> {
  await world.until(() => world.leader(group) !== undefined);
  await world.settle(world.leader(group)!.node.proposeToGroup(group, utf8Encode(text)));
}

function textsOf(node: ClusterWorldNode): string[] {
  return [1, 2].flatMap((group) => node.machines.get(group)?.texts ?? []);
}

const VALUES = [0, 2, 4, 6, 8, 1, 3, 5, 7, 9].map((value) => `value ${value}`);

test('one of three nodes recovers alone with all its data; new nodes can join, and former members are rejected', async () => {
  const { world, nodes } = await threeWithData(1);
  const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  const former = c.node.clusterId!;
  for (const node of nodes) node.crash();
  // A careful operator recovers a copy of the folder.
  c.isCopy = true;

  const clusterId = await world.settle(
    recovering(c, (recovery) => {
      const { report } = recovery;
      expect(report).toMatchObject({ clusterId: former, node: { id: 3 } });
      expect(report.others.map(({ id }) => id)).toEqual([1, 2]);
      expect(report.groups.map(({ group, role }) => [group, role])).toEqual([
        [0, 'voter'],
        [1, 'voter'],
        [2, 'voter'],
      ]);
      return recovery.recover();
    }),
  );
  expect(clusterId).not.toBe(former);

  await c.start();
  await world.allReady(c);
  await world.until(() => c.node.groupStatuses().every(({ role }) => role === 'leader'));
  expect(c.node.clusterId).toBe(clusterId);
  expect([...c.node.topology().nodes.keys()]).toEqual([3]);
  expect(textsOf(c)).toEqual(VALUES);
  await put(world, 1, 'after');

  // Two of the former three would form a quorum, but they fail as soon as they reach the recovered node.
  await a.launch();
  await b.launch();
  await world.until(() => [a, b].every(({ node }) => node.lifecycle.phase === 'failed'));
  for (const { node } of [a, b]) {
    await expect(world.settle(node.whenReady())).rejects.toMatchObject({
      code: 'WrongCluster',
      message: expect.stringMatching(/recovered without it.*join as a new node/),
    });
  }
  for (const machine of [a, b]) await machine.stop();
  expect(c.node.lifecycle.phase).toBe('ready');

  a.wipe();
  b.wipe();
  for (const node of [a, b]) await node.start({ seeds: [c.address] });
  await world.allReady(a, b, c);
  await world.until(() => world.settled(3));
  expect([...c.node.topology().nodes.keys()]).toEqual([3, 4, 5]);
  await world.until(() => textsOf(a).length === VALUES.length + 1);
  expect(textsOf(a)).toEqual([...VALUES.slice(0, 5), 'after', ...VALUES.slice(5)]);
});

test('recovery keeps entries at the end of the log that are not known to be committed', async () => {
  const { world, nodes } = await threeWithData(2);
  const [a, b, c] = nodes as [ClusterWorldNode, ClusterWorldNode, ClusterWorldNode];
  await world.until(() => world.leader(1) !== undefined);
  const leader = world.leader(1)!;
  // The followers receive nothing from now on, so new entries stay in the leader's log.
  for (const node of nodes) if (node !== leader) node.crash();
  leader.node.proposeToGroup(1, utf8Encode('uncertain')).catch(() => undefined);
  await world.virtual.advance(20);
  leader.crash();
  await world.settle(
    recovering(leader, async (recovery) => {
      expect(recovery.report.groups[1]!.uncertainEntries).toBeGreaterThan(0);
      await recovery.recover();
    }),
  );
  await leader.start();
  await world.until(() => leader.machines.get(1)?.texts.includes('uncertain') === true);
  expect([a, b, c]).toContain(leader);
});

test('recovery is atomic under a crash at any disk call, and can be repeated', async () => {
  const outcomes = { before: 0, recovered: 0 };
  const { world, nodes } = await threeWithData(3);
  const c = nodes[2]!;
  const former = c.node.clusterId!;
  for (const node of nodes) node.crash();
  const disk = c.files;
  for (let call = 1; ; call += 5) {
    c.files = disk.crash('process');
    let died = false;
    c.files.onCall = ({ number }) => {
      if (number !== call || died) return undefined;
      died = true;
      return { kind: 'crash', when: (['before', 'during', 'after'] as const)[call % 3]! };
    };
    await world.settle(recovering(c, (recovery) => recovery.recover()).catch(() => undefined));
    if (!died) break;
    c.files = c.files.crash('none');
    await c.start();
    if (c.node.clusterId === former) {
      outcomes.before++;
      expect(c.node.topology().nodes.size).toBe(3);
    } else {
      outcomes.recovered++;
      await world.allReady(c);
      await world.until(() => c.node.groupStatuses().every(({ role }) => role === 'leader'));
      expect(textsOf(c)).toEqual(VALUES);
    }
    await c.stop();
    const again = await world.settle(recovering(c, async (recovery) => recovery.isAlone || (await recovery.recover())));
    expect(again).not.toBe(former);
  }
  expect(outcomes.before).toBeGreaterThan(2);
  expect(outcomes.recovered).toBeGreaterThan(2);
});

test('recovery makes a learner the voter of its groups, and fails for missing groups unless they may start empty', async () => {
  const world = new ClusterWorld({ seed: 4, config: { numGroups: 4 } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3));
  const d = world.node('d');
  await d.start({ seeds: nodes.map(({ address }) => address), voter: false, learnerGroups: [1, 3] });
  await world.allReady(d);
  for (const group of [1, 2, 3, 4]) await put(world, group, `old ${group}`);
  await world.until(() => [1, 3].every((group) => d.machines.get(group)?.texts.length === 1));
  for (const node of world.running) node.crash();
  await world.settle(
    recovering(d, async (recovery) => {
      const roles = recovery.report.groups.map(({ group, role }) => [group, role]);
      expect(roles).toEqual([
        [0, 'learner'],
        [1, 'learner'],
        [2, 'none'],
        [3, 'learner'],
        [4, 'none'],
      ]);
      await expect(recovery.recover()).rejects.toMatchObject({ code: 'UnsafeMembershipChange' });
      await recovery.recover({ startLostGroupsEmpty: true });
    }),
  );
  await d.start();
  await world.allReady(d);
  for (const group of [1, 2, 3, 4]) await put(world, group, `new ${group}`);
  expect([1, 2, 3, 4].map((group) => d.machines.get(group)?.texts)).toEqual([
    ['old 1', 'new 1'],
    ['new 2'],
    ['old 3', 'new 3'],
    ['new 4'],
  ]);
});
