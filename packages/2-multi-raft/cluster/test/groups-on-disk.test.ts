import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { type ComputerOptions, TestCluster, TestNode } from '../../../5-proof/testing/test/test-cluster.js';
import { ClusterNode, MultiRaft, type MultiRaftOptions, SessionStateMachine } from '../src/index.js';
import { DiskMachine, MachineDisk, machineDisks } from './world/disk-machine.js';
import { membersOf, StaticCluster } from './world/raft-nodes.js';

class Fleet extends StaticCluster<MultiRaft> {
  readonly disk = machineDisks();

  start(id: number, options: Partial<MultiRaftOptions> = {}): Promise<MultiRaft> {
    return this.run(
      id,
      ({ runtime, storage, transport }) =>
        new MultiRaft({
          id,
          members: membersOf(1, 2),
          storage: { ...storage, machineFolders: this.disk(id) },
          transports: [transport],
          stateMachine: () => new DiskMachine(this.disk(id)),
          snapshotting: { takesMax: 1, policy: { entriesMax: 1, bytesMax: 1e6, keepEntries: 1, keepBytes: 1e6 } },
          runtime,
          ...options,
        }),
    );
  }
}

/** Node 1 is the only member of groups 1 and 2. */
async function twoGroups() {
  const fleet = new Fleet();
  const node = await fleet.start(1);
  for (const group of [1, 2]) {
    await fleet.settle(node.addGroup(group, [1]));
    await fleet.settle(node.propose(group, utf8Encode('first')));
  }
  return { fleet, node, disk: fleet.disk(1) };
}

describe('MultiRaft with machines on disk', () => {
  test('a removed replica frees its folder, and a start sets aside a folder that no replica has', async () => {
    const { fleet, node, disk } = await twoGroups();
    const saved = disk.folders.get(2);
    await fleet.settle(node.removeGroup(2));
    expect([await disk.list(), disk.machine(2).phase]).toEqual([[1], 'closed']);
    expect(disk.kept).toEqual([]);
    fleet.node(1).crash();
    disk.folders.set(2, saved);
    const paths: string[] = [];
    await fleet.start(1, { observer: { filesSetAside: (_, path) => paths.push(path) } });
    expect([await disk.list(), disk.kept, paths]).toEqual([[1], [saved], ['kept-1']]);
  });

  test('a start finishes the removal of a folder that a crash has interrupted', async () => {
    const { fleet, node, disk } = await twoGroups();
    disk.remove = () => new Promise(() => undefined);
    void node.removeGroup(2);
    await fleet.virtual.advance(1_000);
    fleet.node(1).crash();
    expect(await disk.list()).toEqual([1, 2]);
    await fleet.start(1);
    expect([await disk.list(), disk.kept]).toEqual([[1], []]);
  });

  test('the state of another replica is not removed with the one in whose folder it is', async () => {
    const { fleet, disk } = await twoGroups();
    await fleet.stopAll();
    const foreign = disk.folders.get(1);
    disk.folders.set(2, foreign);
    const node = await fleet.start(1, { observer: { groupStopped: () => undefined } });
    await fleet.settle(node.removeGroup(2));
    expect([await disk.list(), disk.kept]).toEqual([[1], [foreign]]);
  });

  test('a new replica sets aside what it finds in its folder', async () => {
    const { fleet, node, disk } = await twoGroups();
    const foreign = disk.folders.get(1);
    disk.folders.set(3, foreign);
    await fleet.settle(node.addGroup(3, [1]));
    await fleet.settle(node.propose(3, utf8Encode('own')));
    expect([disk.texts(3), disk.kept]).toEqual([['own'], [foreign]]);
  });

  test("a storage without setAside keeps another replica's state, and gives its folder to no new replica", async () => {
    const { fleet, disk } = await twoGroups();
    await fleet.stopAll();
    const foreign = disk.folders.get(1);
    Reflect.set(disk, 'setAside', undefined);
    disk.folders.set(2, foreign).set(3, undefined);
    const node = await fleet.start(1, { observer: { groupStopped: () => undefined } });
    await fleet.settle(node.removeGroup(2));
    for (const group of [2, 3]) await fleet.settle(node.addGroup(group, [1]));
    await fleet.settle(node.propose(3, utf8Encode('own')));
    expect([disk.folders.get(2), node.status(2).stopped]).toEqual([
      foreign,
      expect.stringContaining('another replica'),
    ]);
  });

  test('a folder that cannot be set aside does not fail the start', async () => {
    const { fleet, disk } = await twoGroups();
    await fleet.stopAll();
    disk.folders.set(3, disk.folders.get(1));
    disk.setAside = () => Promise.reject(new Error('EACCES'));
    const node = await fleet.start(1);
    await fleet.settle(node.propose(1, utf8Encode('second')));
  });

  test('its states stay its own when it is given a cluster id', async () => {
    const { fleet, disk } = await twoGroups();
    await fleet.stopAll();
    const node = await fleet.start(1, { clusterId: 'ab'.repeat(16) });
    await fleet.settle(node.propose(1, utf8Encode('second')));
    expect(disk.texts()).toEqual(['first', 'second']);
  });

  test("a slow snapshot does not delay another group's checkpoints", async () => {
    const { fleet, node, disk } = await twoGroups();
    disk.before = (step) => step === 'read' && new Promise(() => undefined);
    await fleet.settle((await fleet.start(2)).joinGroup(1));
    await fleet.settle(node.changeMembers(1, [{ addLearner: 2 }]));
    await fleet.until(() => disk.machine(1).snapshots > 0);
    for (const group of [1, 2]) await fleet.settle(node.propose(group, utf8Encode('second')));
    await fleet.virtual.advance(100);
    expect([1, 2].map((group) => disk.folders.get(group)?.applied.length)).toEqual([1, 2]);
  });
});

class DiskNode extends TestNode {
  readonly states = new MachineDisk();

  protected startNode({ storage, transport, ...options }: ComputerOptions): Promise<ClusterNode> {
    return ClusterNode.start({
      ...options,
      transports: [transport],
      storage: { ...storage, machineFolders: this.states },
      stateMachine: () => new SessionStateMachine(new DiskMachine(this.states)),
    });
  }
}

class DiskCluster extends TestCluster<DiskNode> {
  protected createComputer(name: string): DiskNode {
    return new DiskNode(this, name);
  }
}

/** Three nodes, of which two hold the only data group. */
async function cluster() {
  const world = new DiskCluster({ config: { numGroups: 1, replicationFactor: 2, rebalanceIntervalMs: 0 } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(2) && world.leader(0)?.node.groupStatus(0).members.length === 3);
  await world.until(() => nodes.every(({ node }) => node.mayUse(4)), 180_000);
  const [spare, one, other] = nodes.toSorted((a, b) => a.states.folders.size - b.states.folders.size) as [
    DiskNode,
    DiskNode,
    DiskNode,
  ];
  await world.settle(spare.node.call('key', utf8Encode('before')));
  const expectNothingLost = async (): Promise<void> => {
    await world.settle(spare.node.call('key', utf8Encode('after')));
    await world.until(() => spare.states.texts().length === 2);
    expect(utf8Decode(await world.settle(spare.node.query('key', utf8Encode('all'))))).toBe('before,after');
  };
  return { world, spare, one, other, expectNothingLost };
}

describe('ClusterNode with machines on disk', () => {
  test('a replica that moves away frees its folder', async () => {
    const { world, spare, one, expectNothingLost } = await cluster();
    await world.settle(spare.node.members.remove(one.node.nodeId));
    await expectNothingLost();
    expect(await one.states.list()).toEqual([]);
  });

  test.each([undefined, 'checkpoint', 'read'])('a repair keeps the state (power cut in: %s)', async (cut) => {
    const { world, spare, one, other, expectNothingLost } = await cluster();
    other.crash();
    await world.virtual.advance(5_000);
    let isReached = false;
    one.states.before = (step) => (isReached = step === cut) && new Promise(() => undefined);
    const repairing = spare.node.repair().catch((error: unknown) => expect(cut, String(error)).toBeDefined());
    if (cut !== undefined) {
      await world.until(() => isReached);
      one.crash('none');
      one.states.before = () => undefined;
      await one.start();
    }
    await world.settle(repairing);
    await expectNothingLost();
  });
});

test('a slow copy ends while large commands arrive at their own pace, and small commands do not wait for it', async () => {
  const fleet = new Fleet(8);
  const policy = { entriesMax: 10, bytesMax: 1e6, keepEntries: 1, keepBytes: 1 };
  const snapshotting = { policy, nodeBytesMax: 1_000_000, chunkBytes: 1_000, bytesPerSecond: 20_000 };
  const sent: (Error | undefined)[] = [];
  const observer = { snapshotSent: (_group: number, _peer: number, error: Error | undefined) => void sent.push(error) };
  const [leader, learner] = [await fleet.start(1, { snapshotting, observer }), await fleet.start(2)];
  const propose = (bytes: number) => leader.propose(1, new Uint8Array(bytes).fill(120), { timeoutMs: 1_000 });
  await fleet.settle(leader.addGroup(1, [1]));
  for (let count = 0; count < 30; count++) await fleet.settle(propose(10_000));
  await fleet.settle(learner.joinGroup(1));
  await fleet.settle(leader.changeMembers(1, [{ addLearner: 2 }]));
  const outcomes: Promise<string>[] = [];
  let small = 0;
  for (let step = 1; learner.status(1).appliedIndex < 30; step++) {
    outcomes.push(
      propose(10_000).then(
        () => 'applied',
        ({ code, outcome }) => `${code} ${outcome}`,
      ),
    );
    void propose(20).then(() => small++);
    await fleet.virtual.advance(100);
    expect([small, step < 300]).toEqual([step, true]);
  }
  expect(new Set(await fleet.settle(Promise.all(outcomes)))).toEqual(new Set(['applied', 'Overloaded definite']));
  // The callers that were refused in the last second have got through by now.
  expect(await Promise.all(outcomes.slice(-1))).toEqual(['applied']);
  await fleet.settle(learner.read(1));
  expect(sent).toEqual([undefined]);
  await fleet.stopAll();
});
