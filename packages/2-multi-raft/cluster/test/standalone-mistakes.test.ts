// RaftNode and MultiRaft refuse the same mistakes.
import { utf8Encode } from '@flotilla/bytes/internal';
import { openStorage } from '@flotilla/storage';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { MultiRaftNodes } from './world/multi-raft-nodes.js';
import { membersOf, RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const COMMAND = utf8Encode('acknowledged');
const CLUSTER = 'ab'.repeat(16);

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => undefined));
afterEach(() => void vi.restoreAllMocks());

interface Start {
  readonly members?: Map<number, string>;
  readonly folder?: string;
  readonly clusterId?: string;
}

/** One group, on either kind of node. */
interface Group {
  readonly nodes: RaftNodes | MultiRaftNodes;
  /** Starts a member as a program does at every start. */
  start(id: number, list: number[], options?: Start): Promise<void>;
  propose(id: number, command?: Uint8Array): Promise<unknown>;
  /** The commands that a linearizable read shows. */
  read(id: number): Promise<readonly string[]>;
  /** Asks the leader to remove a member. */
  remove(leader: number, id: number): Promise<unknown>;
}

function onRaftNodes(): Group {
  const nodes = new RaftNodes();
  const machines = new Map<number, RecordingMachine>();
  return {
    nodes,
    async start(id, list, options) {
      const stateMachine = new RecordingMachine();
      machines.set(id, stateMachine);
      await nodes.start(id, { members: membersOf(...list), stateMachine, ...options });
    },
    propose: (id, command = COMMAND) => nodes.settle(nodes.node(id).node.propose(command)),
    read: (id) => nodes.settle(nodes.node(id).node.read()).then(() => machines.get(id)!.texts),
    remove: (leader, id) => nodes.settle(nodes.node(leader).node.removeMember(id)),
  };
}

function onMultiRaft(): Group {
  const nodes = new MultiRaftNodes(4);
  return {
    nodes,
    async start(id, list, options) {
      const node = await nodes.start(id, list, options);
      await nodes.settle(node.addGroup(1, list)).catch(async (error: unknown) => {
        await nodes.node(id).stop();
        throw error;
      });
    },
    propose: (id, command = COMMAND) => nodes.settle(nodes.node(id).node.propose(1, command)),
    read: (id) => nodes.settle(nodes.node(id).node.read(1)).then(() => nodes.texts(id, 1)),
    remove: (leader, id) => nodes.settle(nodes.node(leader).node.changeMembers(1, [{ remove: id }])),
  };
}

describe.for([
  { name: 'RaftNode', create: onRaftNodes, listKey: 'members', toGrow: 'addMember', toReplace: 'replaceMember' },
  { name: 'MultiRaft', create: onMultiRaft, listKey: 'voters', toGrow: 'joinGroup', toReplace: 'changeMembers' },
])('$name', ({ create, listKey, toGrow, toReplace }) => {
  /** A group that has acknowledged a command, and is stopped. */
  async function usedGroup(ids: number[], options: Start = {}, group = create(), prefix = ''): Promise<Group> {
    for (const id of ids) await group.start(id, ids, { ...options, folder: `${prefix}${id}` });
    await group.propose(1);
    await group.nodes.virtual.advance(500);
    await group.nodes.stopAll();
    return group;
  }

  async function expectCommandKept(group: Group, ids: number[], options: Start = {}): Promise<void> {
    for (const id of ids) await group.start(id, ids, options);
    expect(await group.read(1)).toEqual(['acknowledged']);
  }

  test.for([
    ['more members', [1], [1, 2, 3]],
    ['fewer members', [1, 2, 3], [1]],
    ['another member in the place of one', [1, 2, 3], [1, 2, 4]],
  ] as const)('a used folder refuses a list with %s, and keeps its data', async ([, ids, list]) => {
    const group = await usedGroup([...ids]);
    await expect(group.start(1, [...list])).rejects.toMatchObject({
      code: 'InvalidConfig',
      details: { key: listKey },
      message: expect.stringContaining(toGrow),
    });
    await expectCommandKept(group, [...ids]);
  });

  test.for([
    ['the id of another member', 2, { folder: '1' }, 'id'],
    ['another cluster id', 1, { clusterId: 'cd'.repeat(16) }, 'clusterId'],
  ] as const)('a used folder refuses %s, and keeps its data', async ([, id, options, key]) => {
    const group = await usedGroup([1, 2, 3], { clusterId: CLUSTER });
    await expect(group.start(id, [1, 2, 3], { clusterId: CLUSTER, ...options })).rejects.toMatchObject({
      code: 'InvalidConfig',
      details: { key },
    });
    await expectCommandKept(group, [1, 2, 3], { clusterId: CLUSTER });
  });

  test('an empty folder with an edited list founds no second group beside a running member', async () => {
    const group = await usedGroup([1]);
    await group.start(1, [1]);
    await expect(group.start(2, [1, 2, 3])).rejects.toMatchObject({
      code: 'InvalidConfig',
      details: { key: listKey },
      message: expect.stringContaining(toGrow),
    });
  });

  test('new members found no second group while the member is down', async () => {
    const group = await usedGroup([1]);
    for (const id of [2, 3]) await group.start(id, [1, 2, 3]);
    await expect(group.propose(2, utf8Encode('other'))).rejects.toMatchObject({ code: 'Timeout' });
    await group.start(1, [1], { members: membersOf(...(create === onMultiRaft ? [1, 2, 3] : [1])) });
    await group.nodes.virtual.advance(10_000);
    await group.propose(1);
    expect(await group.read(1)).toEqual(['acknowledged', 'acknowledged']);
    expect(console.warn).toHaveBeenCalled();
  });

  test('a majority that has lost its folders founds no second group while the last member is down', async () => {
    const group = await usedGroup([1, 2, 3]);
    for (const id of [1, 2]) await group.start(id, [1, 2, 3], { folder: `empty ${id}` });
    await expect(group.propose(1, utf8Encode('other'))).rejects.toMatchObject({ code: 'Timeout' });
    await group.nodes.stopAll();
    await expectCommandKept(group, [1, 2, 3]);
  });

  test('an old copy of a folder helps to elect no leader that lacks a command', async () => {
    const group = await usedGroup([1, 2, 3]);
    const { nodes } = group;
    nodes.folders.set('copy', nodes.folders.get('3')!.fork('process'));
    await expectCommandKept(group, [1, 2, 3]);
    await nodes.node(2).stop();
    await group.propose(1);
    await nodes.stopAll();
    await group.start(2, [1, 2, 3]);
    await group.start(3, [1, 2, 3], { folder: 'copy' });
    await expect(group.read(2)).rejects.toMatchObject({ code: 'Timeout' });
    await group.start(1, [1, 2, 3]);
    expect(await group.read(3)).toEqual(['acknowledged', 'acknowledged']);
  });

  test('the addresses of members may change', async () => {
    const members = new Map([1, 2, 3].map((id) => [id, `mem://${id}:2`]));
    await expectCommandKept(await usedGroup([1, 2, 3]), [1, 2, 3], { members });
  });

  test('a folder of release 0.2.0, which has no member id, opens and then records the id', async () => {
    const group = await usedGroup([1, 2, 3]);
    const { nodes } = group;
    for (const files of nodes.folders.values()) {
      const storage = await nodes.settle(openStorage({ files, runtime: nodes.virtual.createRuntime() }));
      await nodes.settle(storage.catalog.load());
      await nodes.settle(storage.catalog.save(new Map([['standalone-member', undefined]])));
      await nodes.settle(storage.close());
    }
    await group.start(1, [1, 2, 3]);
    await nodes.stopAll();
    await expect(group.start(2, [1, 2, 3], { folder: '1' })).rejects.toThrow('belongs to member 1');
    await expectCommandKept(group, [1, 2, 3]);
  });

  test('members that restart with empty folders stop, and cannot outvote the member that has the data', async () => {
    const group = await usedGroup([1, 2, 3]);
    for (const id of [2, 3]) await group.start(id, [1, 2, 3], { folder: `empty${id}` });
    await group.start(1, [1, 2, 3]);
    await expect(group.propose(2)).rejects.toThrow('member 2 has another folder');
    await expect(group.read(1)).rejects.toThrow(/no reachable leader.*3 has another folder/);
    const { failures } = group.nodes;
    expect([...failures.keys()].toSorted((a, b) => a - b)).toEqual([2, 3]);
    expect(failures.get(2)?.message).toContain(toReplace);
    await group.nodes.stopAll();
    await expectCommandKept(group, [1, 2, 3]);
  });

  test('a member that has lost its disk does not elect a member that lacks a command (thesis 3.8)', async () => {
    const group = await usedGroup([1, 2, 3]);
    for (const id of [1, 2]) await group.start(id, [1, 2, 3]);
    await group.propose(1);
    await group.nodes.stopAll();
    await group.start(3, [1, 2, 3]);
    await group.start(1, [1, 2, 3], { folder: 'empty' }).catch(() => undefined);
    await expect(group.propose(3)).rejects.toMatchObject({ code: 'Timeout' });
    expect([...group.nodes.failures.keys()]).toEqual([1]);
    await group.start(2, [1, 2, 3]);
    expect(await group.read(3)).toHaveLength(2);
  });

  test('a folder of another group with the same member ids is rejected, and the other members continue', async () => {
    const group = await usedGroup([1, 2, 3], {}, await usedGroup([1, 2, 3]), 'other');
    for (const id of [1, 2, 3]) await group.start(id, [1, 2, 3], { folder: id === 3 ? 'other3' : `${id}` });
    await group.propose(1);
    await expect(group.read(3)).rejects.toThrow('belong to different groups');
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining('member 3 refuses member 1'));
    expect(group.nodes.failures.size).toBe(0);
  });

  test('a removal that would cost the majority is refused', async () => {
    const group = await usedGroup([1, 2, 3]);
    for (const id of [1, 2]) await group.start(id, [1, 2, 3]);
    const leader = Number((await group.nodes.awaitLeader(1)).name);
    await expect(group.remove(leader, 3 - leader)).rejects.toMatchObject({ code: 'UnsafeMembershipChange' });
    await group.remove(leader, 3);
    await group.propose(leader);
  });
});

test('a replica that was removed from its group does not keep a copied folder under suspicion', async () => {
  const [nodes, all] = [new MultiRaftNodes(4), [1, 2, 3]];
  for (const id of all) await nodes.start(id, all);
  for (const id of all) for (const group of [1, 2]) await nodes.settle(nodes.node(id).node.addGroup(group, all));
  await nodes.settle((await nodes.awaitLeader(2)).node.changeMembers(2, [{ remove: 3 }]));
  await nodes.virtual.advance(5_000);
  nodes.folders.set('copy', nodes.folders.get('3')!.fork('process'));
  for (const folder of ['3', 'copy']) {
    await nodes.node(3).stop();
    await nodes.start(3, all, { folder });
    await nodes.virtual.advance(30_000);
  }
  await nodes.node(1).stop();
  for (const id of [2, 3]) await nodes.settle(nodes.node(id).node.addGroup(3, all));
  await nodes.settle(nodes.node(3).node.propose(3, COMMAND));
  expect(nodes.texts(3, 3)).toEqual(['acknowledged']);
});
