import { utf8Encode } from '@flotilla/bytes';
import { openStorage } from '@flotilla/storage';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { membersOf, RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const COMMAND = utf8Encode('acknowledged');
const CLUSTER = 'ab'.repeat(16);

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => undefined));
afterEach(() => void vi.restoreAllMocks());

/** A group that has acknowledged a command, and is stopped. */
async function usedGroup(ids: number[], options = {}, group = new RaftNodes(), prefix = ''): Promise<RaftNodes> {
  const nodes = await group.startAll(ids, (id) => ({ ...options, folder: `${prefix}${id}` }));
  await group.settle(nodes[0]!.propose(COMMAND));
  await group.virtual.advance(500);
  await group.stopAll();
  return group;
}

async function expectCommandKept(group: RaftNodes, ids: number[], options = {}): Promise<void> {
  const stateMachine = new RecordingMachine();
  const [first] = await group.startAll(ids, (id) => (id === 1 ? { ...options, stateMachine } : options));
  await group.settle(first!.read());
  expect(stateMachine.texts).toEqual(['acknowledged']);
}

test.each([
  ['more members', [1], 1, { members: membersOf(1, 2, 3) }, 'members'],
  ['fewer members', [1, 2, 3], 1, { members: membersOf(1) }, 'members'],
  ['another member in the place of one', [1, 2, 3], 1, { members: membersOf(1, 2, 4) }, 'members'],
  ['the id of another member', [1, 2, 3], 2, { folder: '1' }, 'id'],
  ['another cluster id', [1, 2, 3], 1, { clusterId: 'cd'.repeat(16) }, 'clusterId'],
])('a data folder rejects %s and keeps its data', async (_, ids, id, options, key) => {
  const group = await usedGroup(ids, { clusterId: CLUSTER });
  await expect(group.start(id, { clusterId: CLUSTER, ...options })).rejects.toMatchObject({
    code: 'InvalidConfig',
    details: { key },
  });
  await expectCommandKept(group, ids, { clusterId: CLUSTER });
});

test('the addresses of members may change', async () => {
  const members = new Map([1, 2, 3].map((id) => [id, `mem://${id}:2`]));
  await expectCommandKept(await usedGroup([1, 2, 3]), [1, 2, 3], { members });
});

test('a folder of release 0.2.0, which has no member id, opens and then records the id', async () => {
  const group = await usedGroup([1, 2, 3]);
  for (const files of group.folders.values()) {
    const storage = await group.settle(openStorage({ files, runtime: group.virtual.createRuntime() }));
    await group.settle(storage.catalog.load());
    await group.settle(storage.catalog.save(new Map([['standalone-member', undefined]])));
    await group.settle(storage.close());
  }
  await group.start(1);
  await group.stopAll();
  await expect(group.start(2, { folder: '1' })).rejects.toThrow('belongs to member 1');
  await expectCommandKept(group, [1, 2, 3]);
});

test('members that restart with empty folders stop, and cannot outvote the member that has the data', async () => {
  const group = await usedGroup([1, 2, 3]);
  const nodes = await group.startAll([1, 2, 3], (id) => ({ folder: id === 1 ? '1' : `empty${id}` }));
  await expect(group.settle(nodes[1]!.propose(COMMAND))).rejects.toThrow('member 2 has another folder');
  await expect(group.settle(nodes[0]!.read())).rejects.toThrow(/no reachable leader.*3 has another folder/);
  expect([...group.failures.keys()].toSorted((a, b) => a - b)).toEqual([2, 3]);
  await group.stopAll();
  await expectCommandKept(group, [1, 2, 3]);
});

test('a folder of another group with the same member ids is rejected, and the other members continue', async () => {
  const group = await usedGroup([1, 2, 3], {}, await usedGroup([1, 2, 3]), 'other');
  const nodes = await group.startAll([1, 2, 3], (id) => ({ folder: id === 3 ? 'other3' : `${id}` }));
  await group.settle(nodes[0]!.propose(COMMAND));
  await expect(group.settle(nodes[2]!.read())).rejects.toThrow('belong to different groups');
  expect(console.warn).toHaveBeenCalledWith(expect.stringContaining('member 3 refuses member 1'));
  expect(group.failures.size).toBe(0);
});
