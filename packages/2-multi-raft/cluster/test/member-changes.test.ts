import { utf8Encode } from '@flotilla/bytes/internal';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { RaftNode } from '../src/index.js';
import { membersOf, RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const snapshotting = { policy: { entriesMax: 10, bytesMax: 1 << 30, keepEntries: 1, keepBytes: 1 << 30 } };
const addressOf = (id: number): string => `mem://${id}:1`;
const votersOf = (node: RaftNode): number[] => node.members().flatMap(({ id, voter }) => (voter ? [id] : []));

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => undefined));
afterEach(() => void vi.restoreAllMocks());

/** A group whose log was compacted, so that a new member needs a snapshot. */
class Group extends RaftNodes {
  static async of(...ids: number[]): Promise<Group> {
    const group = new Group();
    await group.startAll(ids, () => ({ snapshotting }));
    await group.propose(1, 12);
    return group;
  }

  at(id: number): RaftNode {
    return this.node(id).node;
  }

  async propose(id: number, count: number): Promise<void> {
    await this.settle(Promise.all(Array.from({ length: count }, () => this.at(id).propose(utf8Encode('x')))));
  }

  join(id: number, ...others: number[]): Promise<RaftNode> {
    return this.start(id, { members: membersOf(id, ...others), join: true, snapshotting });
  }

  /** Restarts all of `ids`, and resolves with the number of commands that the first one has. */
  async restart(ids: number[], list: (id: number) => number[]): Promise<number> {
    await this.stopAll();
    const stateMachine = new RecordingMachine();
    for (const id of ids)
      await this.start(id, { members: membersOf(...list(id)), ...(id === ids[0] && { stateMachine }) });
    await this.settle(this.at(ids[0]!).read());
    return stateMachine.applied.length;
  }
}

test('one member grows to three, which restart with the old list or the new one', async () => {
  const group = await Group.of(1);
  await group.join(2, 1);
  await group.settle(group.at(1).addMember(2, addressOf(2)));
  const adding = group.at(2).addMember(3, addressOf(3));
  await group.virtual.advance(3_000);
  expect(group.at(1).members().at(-1)).toEqual({ id: 3, address: addressOf(3), voter: false, connected: false });
  await group.join(3, 1);
  await group.settle(adding);
  expect(votersOf(group.at(2))).toEqual([1, 2, 3]);
  await group.propose(3, 12);
  expect(await group.restart([3, 2], (id) => [1, id])).toBe(24);
  expect(await group.restart([1, 3], (id) => (id === 1 ? [1] : [1, 2, 3]))).toBe(24);
  expect(await group.restart([1, 2], () => [1, 2, 3])).toBe(24);
  expect(group.failures.size).toBe(0);
});

test('a lost disk is replaced at the same address, and the old id never returns', async () => {
  const group = await Group.of(1, 2, 3);
  await group.node(3).stop();
  const lost = { members: membersOf(1, 2, 3), folder: 'empty', join: true };
  await expect(group.start(3, lost)).rejects.toThrow('replaceMember(3, newId, address)');
  await expect(group.settle(group.at(1).addMember(3, addressOf(3)))).rejects.toThrow('needs a new id');
  await group.start(3, { ...lost, id: 4, members: membersOf(1, 2).set(4, addressOf(3)) });
  await group.settle(group.at(2).replaceMember(3, 4, addressOf(3)));
  expect(votersOf(group.at(2))).toEqual([1, 2, 4]);
  await group.node(1).stop();
  await group.propose(2, 1);
  await expect(group.settle(group.at(2).addMember(3, addressOf(5)))).rejects.toMatchObject({
    code: 'NodeIdCollision',
    outcome: 'definite',
  });
  expect(console.warn).not.toHaveBeenCalled();
});

test.each([
  ['itself', 0],
  ['another member', 1],
])('the leader is removed by %s, stops, and does not start again', async (_, distance) => {
  const group = await Group.of(1, 2);
  const { id } = (await group.awaitLeader(1)).node;
  await group.settle(group.at(distance === 0 ? id : 3 - id).removeMember(id));
  await group.until(() => group.failures.has(id));
  expect(group.failures.get(id)?.message).toContain(`member ${id} was removed`);
  expect(await group.restart([3 - id], () => [3 - id])).toBe(12);
  await expect(group.start(id, { members: membersOf(1, 2) })).rejects.toThrow('was removed');
});

test('the only member replaces itself', async () => {
  const group = await Group.of(1);
  await group.join(2, 1);
  await group.settle(group.at(1).replaceMember(1, 2, addressOf(2)));
  expect(await group.restart([2], () => [2])).toBe(12);
});

test.each([
  ['old', [1, 2, 3]],
  ['new', [3, 4, 5]],
])('a member that was down while all others were replaced returns with the %s list', async (_, list) => {
  const group = await Group.of(1, 2, 3);
  await group.node(3).stop();
  for (const id of [1, 2]) {
    await group.join(id + 3, 2);
    await group.settle(group.at(2).replaceMember(id, id + 3, addressOf(id + 3)));
  }
  await group.propose(4, 12);
  const stateMachine = new RecordingMachine();
  const node = await group.start(3, { members: membersOf(...list), stateMachine });
  await group.settle(node.read());
  expect([stateMachine.applied.length, votersOf(node)]).toEqual([24, [3, 4, 5]]);
});

test('a member that was removed while it was down learns that and stops', async () => {
  const group = await Group.of(1, 2, 3);
  await group.node(3).stop();
  await group.settle(group.at(1).removeMember(3));
  await group.start(3);
  await group.until(() => group.failures.has(3));
  expect(group.failures.get(3)?.message).toContain('member 3 was removed');
});

test.each([70, 190, 330])('a replacement ends although the leader crashes %i ms into it', async (ms) => {
  const group = await Group.of(1, 2, 3);
  const leader = await group.awaitLeader(1);
  const [caller = 0, old = 0] = [1, 2, 3].filter((id) => id !== leader.node.id);
  await group.join(4, 1, 2, 3);
  const replacing = group.at(caller).replaceMember(old, 4, addressOf(4));
  await group.virtual.advance(ms);
  leader.crash('none');
  group.folders.set(leader.name, leader.files);
  await group.virtual.advance(3_000);
  await group.start(Number(leader.name));
  await group.settle(replacing);
  expect(await group.restart([4, caller], (id) => (id === 4 ? [4] : [1, 2, 3]))).toBe(12);
});

test('a member that never comes does not count for the majority, and can be removed', async () => {
  const group = await Group.of(1);
  const adding = group.at(1).addMember(2, addressOf(2), { timeoutMs: 2_000 });
  await expect(group.settle(adding)).rejects.toThrow(/Timeout.*must run at mem:\/\/2:1 with join: true/);
  await group.propose(1, 1);
  await group.settle(group.at(1).removeMember(2));
  expect(group.at(1).members()).toHaveLength(1);
});

test('changes that are invalid or would cost the majority are refused', async () => {
  const group = await Group.of(1, 2, 3);
  await group.node(3).stop();
  const node = group.at(1);
  for (const [change, code] of [
    [() => node.removeMember(2), 'UnsafeMembershipChange'],
    [() => node.removeMember(9), 'InvalidArgument'],
    [() => node.addMember(0, addressOf(4)), 'InvalidArgument'],
    [() => node.addMember(4, 'nowhere'), 'InvalidArgument'],
    [() => node.addMember(4, 'ws://a:1'), 'InvalidArgument'],
    [() => node.addMember(4, addressOf(2)), 'InvalidArgument'],
    [() => node.replaceMember(3, 3, addressOf(3)), 'InvalidArgument'],
    [() => node.replaceMember(3, 2, addressOf(2)), 'NodeIdCollision'],
  ] as const) {
    await expect(group.settle(change())).rejects.toMatchObject({ code, outcome: 'definite' });
  }
  expect(node.members().map(({ id }) => id)).toEqual([1, 2, 3]);
});

test('members that wait to join never found a group', async () => {
  const group = new Group();
  for (const id of [1, 2, 3]) await group.join(id, 1, 2, 3);
  await expect(group.settle(group.at(1).whenLeader({ timeoutMs: 5_000 }))).rejects.toMatchObject({ code: 'Timeout' });
  expect(group.at(1).status().lastIndex).toBe(0);
});
