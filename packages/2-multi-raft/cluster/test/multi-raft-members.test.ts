// How the groups of a MultiRaft grow, shrink and replace a node. standalone-mistakes.test.ts has the shared refusals.
import { utf8Encode } from '@flotilla/bytes/internal';
import { malformedFrame } from '@flotilla/errors/internal';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { PeerRequests } from '../src/host/peers/peer-requests.js';
import type { MemberChange, MultiRaft } from '../src/index.js';
import { LIST_REPLICAS } from '../src/standalone/peer-replicas.js';
import { MultiRaftNodes } from './world/multi-raft-nodes.js';
import { membersOf, RaftNodes } from './world/raft-nodes.js';

const ALL = [1, 2, 3, 4, 5, 6, 7];

beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(() => undefined));
afterEach(() => void vi.restoreAllMocks());

/** Group 1, with one command. Every node lists all the others. */
class Fleet extends MultiRaftNodes {
  static async of(...founders: number[]): Promise<Fleet> {
    const fleet = new Fleet(8);
    for (const id of founders) await fleet.found(id, founders);
    await fleet.propose(founders[0]!);
    return fleet;
  }

  at(id: number): MultiRaft {
    return this.node(id).node;
  }

  async found(id: number, voters: number[]): Promise<void> {
    await this.settle((await this.start(id, ALL)).addGroup(1, voters));
  }

  async join(id: number, folder = `${id}`): Promise<void> {
    await this.settle((await this.start(id, ALL, { folder })).joinGroup(1));
  }

  propose(id: number): Promise<unknown> {
    return this.settle(this.at(id).propose(1, utf8Encode('x')));
  }

  async change(...changes: MemberChange[]): Promise<unknown> {
    return this.settle((await this.awaitLeader(1)).node.changeMembers(1, changes));
  }

  async count(id: number): Promise<number> {
    await this.settle(this.at(id).read(1));
    return this.texts(id, 1).length;
  }
}

async function grownToThree(): Promise<Fleet> {
  const fleet = await Fleet.of(1);
  for (const id of [2, 3]) await fleet.join(id);
  await fleet.change({ addVoter: 2 }, { addVoter: 3 });
  await fleet.propose(2);
  await fleet.virtual.advance(500);
  return fleet;
}

test.for([
  ['first', [1]],
  ['new', [1, 2, 3]],
] as const)('after changeMembers, a node that starts alone may give addGroup the %s list', async ([, list]) => {
  const fleet = await grownToThree();
  await fleet.stopAll();
  await fleet.found(1, [...list]);
  await fleet.found(2, [1, 2, 3]);
  expect(await fleet.count(1)).toBe(2);
  expect(console.warn).not.toHaveBeenCalled();
});

test('a founder that was down during a change accepts the new list from a node that runs', async () => {
  const fleet = await Fleet.of(1, 2, 3);
  await fleet.node(3).stop();
  await fleet.join(4);
  await fleet.change({ addVoter: 4 });
  await fleet.found(3, [1, 2, 3, 4]);
  expect(await fleet.count(3)).toBe(1);
});

test('after a change, a list that is edited again is refused by the new nodes, and by a founder if they are a majority', async () => {
  const fleet = await grownToThree();
  const refusal = { code: 'InvalidConfig' };
  await expect(fleet.found(4, [1, 2, 3, 4])).rejects.toMatchObject(refusal);
  await expect(fleet.settle(fleet.at(1).addGroup(1, ALL))).rejects.toMatchObject(refusal);
  await fleet.node(1).stop();
  await expect(fleet.found(5, [2, 3, 5])).rejects.toMatchObject(refusal);
  expect([fleet.at(4).groupIds(), fleet.at(5).groupIds()]).toEqual([[], []]);
});

test('a group id is used again with other founders once all its replicas are removed', async () => {
  const fleet = await Fleet.of(1, 2);
  await fleet.start(3, ALL);
  await fleet.virtual.advance(500);
  for (const id of [1, 2]) await fleet.settle(fleet.at(id).removeGroup(1));
  for (const id of [3, 2]) await fleet.settle(fleet.at(id).addGroup(1, [2, 3]));
  await fleet.propose(3);
  expect(await fleet.count(2)).toBe(1);
});

test('a replica stops if a connected node has founded the group with another list just before', async () => {
  const fleet = new Fleet(8);
  for (const id of [1, 2]) await fleet.start(id, ALL, { observer: { groupStopped: () => undefined } });
  await fleet.virtual.advance(500);
  await fleet.settle(fleet.at(1).addGroup(1, [1]));
  await fleet.settle(fleet.at(2).addGroup(1, [1, 2, 3]));
  await expect(fleet.propose(2)).rejects.toMatchObject({ code: 'GroupStopped', cause: { code: 'InvalidConfig' } });
  await fleet.propose(1);
});

test('a node that has founded a second group is added only after it has removed that group', async () => {
  const fleet = await Fleet.of(1);
  // Nodes that share a group have met, so they found further groups while one is down.
  for (const id of [2, 3]) await fleet.start(id, ALL);
  for (const id of [1, 2, 3]) await fleet.settle(fleet.at(id).addGroup(2, [1, 2, 3]));
  await fleet.virtual.advance(3_000);
  await fleet.stopAll();
  for (const id of [2, 3]) await fleet.found(id, [1, 2, 3]);
  await fleet.propose(2);
  await fleet.found(1, [1]);
  await fleet.virtual.advance(3_000);
  const add = () => fleet.settle(fleet.at(1).changeMembers(1, [{ addLearner: 2 }]));
  await expect(add()).rejects.toMatchObject({ code: 'UnsafeMembershipChange', details: { node: 2 } });
  await fleet.settle(fleet.at(2).removeGroup(1));
  await fleet.settle(fleet.at(2).joinGroup(1));
  await add();
  await fleet.propose(1);
  expect(await fleet.count(2)).toBe(2);
});

test('removeGroup takes effect after an addGroup that was called before it', async () => {
  const fleet = new Fleet(8);
  const node = await fleet.start(1, ALL);
  await fleet.settle(Promise.all([node.addGroup(1, [1, 2]), node.removeGroup(1)]));
  expect(node.groupIds()).toEqual([]);
});

test.for([
  ['is not listed', 9, 'InvalidArgument'],
  ['does not run', 3, 'UnsafeMembershipChange'],
  ['has not called joinGroup', 2, 'UnsafeMembershipChange'],
] as const)('a group of one refuses a second voter that %s', async ([, id, code]) => {
  const fleet = await Fleet.of(1);
  await fleet.start(2, ALL);
  await expect(fleet.change({ addVoter: id })).rejects.toMatchObject({ code, outcome: 'definite' });
  await fleet.propose(1);
});

test('a change waits for a new voter that is just starting', async () => {
  const fleet = await Fleet.of(1);
  const changing = fleet.at(1).changeMembers(1, [{ addVoter: 2 }]);
  await fleet.virtual.advance(500);
  await fleet.join(2);
  await fleet.settle(changing);
  expect(await fleet.count(2)).toBe(1);
});

test('a learner, and a voter that the majority does not need, may be added before they run', async () => {
  const fleet = await Fleet.of(1, 2, 3);
  await fleet.change({ addLearner: 9 });
  await fleet.change({ addVoter: 4 });
  await fleet.join(4);
  expect(await fleet.count(4)).toBe(1);
});

test('the next change may follow as soon as a change of several voters has resolved', async () => {
  const fleet = await Fleet.of(1);
  for (const id of [2, 3]) await fleet.join(id);
  const both = async () => {
    await fleet.at(1).changeMembers(1, [{ addVoter: 2 }, { addVoter: 3 }]);
    return fleet.at(1).changeMembers(1, [{ addLearner: 4 }]);
  };
  expect((await fleet.settle(both())).confState).toMatchObject({ voters: [1, 2, 3], learners: [4] });
});

test('a removal may be repeated after setMembers has dropped the node', async () => {
  const fleet = await grownToThree();
  await fleet.change({ remove: 3 });
  for (const id of [1, 2]) fleet.at(id).setMembers(membersOf(1, 2));
  await expect(fleet.change({ remove: 3 })).resolves.toMatchObject({ confState: { voters: [1, 2] } });
});

/** Founders 2 and 3 are replaced by 4 and 5, and delete their replicas. */
async function withoutTwoFounders(missesRemoval: boolean): Promise<Fleet> {
  const fleet = await Fleet.of(1, 2, 3);
  for (const id of [4, 5]) await fleet.join(id);
  await fleet.settle((await fleet.awaitLeader(1)).node.transferLeadership(1, 1));
  await fleet.change({ addVoter: 4 }, { addVoter: 5 });
  if (missesRemoval) for (const id of [2, 3]) await fleet.node(id).stop();
  await fleet.change({ remove: 2 }, { remove: 3 });
  if (missesRemoval) for (const id of [2, 3]) await fleet.start(id, ALL);
  await fleet.virtual.advance(500);
  for (const id of [2, 3]) await fleet.settle(fleet.at(id).removeGroup(1));
  await fleet.virtual.advance(500);
  return fleet;
}

test.for([false, true])(
  'founders that have left a group do not found it again while its members are down (missed the removal: %s)',
  async (missesRemoval) => {
    const fleet = await withoutTwoFounders(missesRemoval);
    await fleet.stopAll();
    for (const id of [2, 3, 1]) await fleet.found(id, [1, 2, 3]);
    await fleet.start(4, ALL);
    expect([fleet.at(2).groupIds(), fleet.at(3).groupIds(), await fleet.count(1)]).toEqual([[], [], 1]);
  },
);

test.for([false, true])(
  'a founder that has left a group gets a replica when the leader adds it again (another member is down: %s)',
  async (isOneDown) => {
    const fleet = await withoutTwoFounders(false);
    if (isOneDown) await fleet.node(5).stop();
    await fleet.node(3).stop();
    await fleet.found(3, [1, 2, 3]);
    await fleet.change(isOneDown ? { addLearner: 3 } : { addVoter: 3 });
    await fleet.until(() => fleet.texts(3, 1).length === 1);
    await fleet.settle(fleet.at(3).removeGroup(1));
    await fleet.virtual.advance(1_000);
    expect(fleet.at(3).groupIds()).toEqual([]);
  },
);

test('a silent node delays only one call of addGroup, however many groups have moved to it', async () => {
  const fleet = new Fleet(8);
  const [first, second, groups] = [await fleet.start(1, [1, 2]), await fleet.start(2, [1, 2]), [1, 2, 3, 4, 5]];
  for (const group of groups) {
    await fleet.settle(Promise.all([first.addGroup(group, [1]), second.joinGroup(group)]));
    await fleet.settle(first.whenLeader(group).then(() => first.propose(group, utf8Encode('x'))));
    await fleet.settle(first.changeMembers(group, [{ addVoter: 2 }, { remove: 1 }]));
    await fleet.settle(first.removeGroup(group));
  }
  await fleet.node(1).stop();
  fleet.network.isolate('2');
  const [again, beganMs] = [await fleet.start(1, [1, 2]), fleet.virtual.now()];
  for (const group of groups) await fleet.settle(again.addGroup(group, [1]));
  expect([again.groupIds(), Math.floor((fleet.virtual.now() - beganMs) / 1_000)]).toEqual([[], 2]);
});

test('a group is not founded again beside the replica of a former learner, until that replica is removed', async () => {
  const fleet = await Fleet.of(1, 2);
  await fleet.join(4);
  await fleet.change({ addLearner: 4 });
  await fleet.count(4);
  for (const id of [1, 2]) await fleet.settle(fleet.at(id).removeGroup(1));
  for (const id of [1, 2]) await fleet.node(id).stop();
  await fleet.start(2, ALL);
  await expect(fleet.found(1, [1, 2])).rejects.toMatchObject({ code: 'InvalidConfig' });
  await fleet.settle(fleet.at(4).removeGroup(1));
  for (const id of [1, 2]) await fleet.settle(fleet.at(id).addGroup(1, [1, 2]));
  expect(await fleet.count(1)).toBe(0);
});

test('a founder that has left a group founds it again once the group has ended everywhere', async () => {
  const fleet = await withoutTwoFounders(false);
  for (const id of [1, 4, 5]) await fleet.settle(fleet.at(id).removeGroup(1));
  for (const id of [1, 2, 3]) await fleet.settle(fleet.at(id).addGroup(1, [1, 2, 3]));
  await fleet.propose(2);
  expect(await fleet.count(3)).toBe(1);
});

test('a group that was deleted on all its members is founded again by nodes that start in turn', async () => {
  const fleet = await Fleet.of(1, 2, 3);
  for (const id of [1, 2, 3]) await fleet.settle(fleet.at(id).removeGroup(1));
  await fleet.stopAll();
  for (const id of [1, 2, 3]) await fleet.found(id, [1, 2, 3]);
  expect(await fleet.count(1)).toBe(0);
});

test.for(['before', 'after'])(
  'the only founder returns with an empty folder, and is told to join %s it is added again',
  async (order) => {
    const fleet = await grownToThree();
    await fleet.node(1).stop();
    await fleet.change({ remove: 1 });
    if (order === 'after') await fleet.change({ addLearner: 1 });
    const node = await fleet.start(1, ALL, { folder: 'empty' });
    await expect(fleet.settle(node.addGroup(1, [1]))).rejects.toMatchObject({ code: 'InvalidConfig' });
    await fleet.settle(node.joinGroup(1));
    await fleet.settle(node.addGroup(1, [1]));
    await fleet.change({ addLearner: 1 });
    expect(await fleet.count(1)).toBe(2);
  },
);

test('a founder that has left and joined again adds another founder back', async () => {
  const fleet = await Fleet.of(1, 2, 3);
  await fleet.settle((await fleet.awaitLeader(1)).node.transferLeadership(1, 1));
  await fleet.change({ remove: 3 });
  await fleet.virtual.advance(500);
  await fleet.settle(fleet.at(3).removeGroup(1));
  await fleet.settle(fleet.at(3).joinGroup(1));
  await fleet.change({ addVoter: 3 });
  await fleet.node(3).stop();
  await fleet.start(3, ALL);
  await fleet.count(3);
  await fleet.settle(fleet.at(1).transferLeadership(1, 3));
  await fleet.change({ remove: 1 });
  await fleet.change({ addVoter: 1 });
  expect(console.warn).not.toHaveBeenCalled();
});

test('a group without a quorum does not keep a node from returning to other groups with an empty folder', async () => {
  const fleet = await Fleet.of(1, 2, 3);
  await fleet.start(4, ALL);
  for (const id of [1, 4]) await fleet.settle(fleet.at(id).addGroup(2, [1, 4]));
  await fleet.settle((await fleet.awaitLeader(2)).node.transferLeadership(2, 1));
  await fleet.node(4).stop();
  await fleet.settle(
    fleet
      .at(1)
      .propose(2, utf8Encode('x'), { timeoutMs: 100 })
      .catch(() => undefined),
  );
  for (const id of [1, 3]) await fleet.node(id).stop();
  await fleet.start(1, ALL);
  await fleet.change({ remove: 3 });
  await fleet.join(3, 'empty');
  await fleet.change({ addVoter: 3 });
  expect([await fleet.count(3), fleet.failures.size]).toEqual([1, 0]);
});

test('the only voter may stop as soon as changeMembers has replaced it', async () => {
  const fleet = await Fleet.of(1);
  await fleet.join(2);
  await fleet.change({ addVoter: 2 }, { remove: 1 });
  fleet.node(1).crash('none');
  expect(await fleet.count(2)).toBe(1);
});

test.for(['before', 'after'])(
  'a node that has left all groups returns under its id with an empty folder, %s it is added again',
  async (order) => {
    const fleet = await Fleet.of(1, 2, 3);
    await fleet.node(3).stop();
    await fleet.change({ remove: 3 });
    if (order === 'after') await fleet.change({ addLearner: 3 });
    await fleet.join(3, 'empty');
    await fleet.change({ addVoter: 3 });
    expect([await fleet.count(3), fleet.failures.size]).toEqual([1, 0]);
    // Its new folder counts from now on.
    await fleet.node(3).stop();
    await fleet.start(3, ALL, { folder: 'empty again' });
    await fleet.until(() => fleet.failures.has(3));
    await expect(fleet.at(3).joinGroup(1)).rejects.toMatchObject({ code: 'UnknownIncarnation' });
  },
);

test('nodes of an earlier release, which do not list their replicas, found groups and become voters', async () => {
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its object below.
  const { handle } = PeerRequests.prototype;
  vi.spyOn(PeerRequests.prototype, 'handle').mockImplementation(function (this: PeerRequests, kind, handler) {
    const unknown = () => Promise.reject(malformedFrame(`a request of unknown kind ${kind.id}`));
    handle.call(this, kind, kind.id === LIST_REPLICAS.id ? unknown : handler);
  });
  expect(await (await grownToThree()).count(3)).toBe(2);
});

test('the folder of a RaftNode with sessions is refused', async () => {
  const single = new RaftNodes();
  await single.start(1, { members: membersOf(1), exactlyOnce: true });
  await single.stopAll();
  const fleet = new Fleet(8);
  fleet.folders.set('1', single.folders.get('1')!);
  await expect(fleet.start(1, [1])).rejects.toMatchObject({ code: 'InvalidConfig', details: { key: 'storage' } });
});
