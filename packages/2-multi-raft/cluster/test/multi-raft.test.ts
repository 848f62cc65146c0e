import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { delay } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import type { MultiRaft } from '../src/index.js';
import { BUSY_SENDS, SEND_DELAY_MS } from '../src/host/raft-loop/delayed-send.js';
import { MultiRaftNodes } from './world/multi-raft-nodes.js';
import { membersOf } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

describe('MultiRaft: many groups, placed by the caller', () => {
  test('commands from any node reach the leader of each group, and a restart reopens the groups', async () => {
    const fleet = new MultiRaftNodes(8);
    const groups = [1, 2, 3, 4, 5];
    for (const id of [1, 2, 3]) await fleet.start(id, [1, 2, 3]);
    for (const { node } of fleet.running) {
      for (const group of groups) await fleet.settle(node.addGroup(group, [3, 1, 2]));
    }
    for (const group of groups) {
      for (const { name: id, node } of fleet.running) {
        const { result } = await fleet.settle(node.propose(group, utf8Encode(id)));
        expect(utf8Decode(result)).toBe(`${id}#${node.id - 1}`);
      }
    }
    await fleet.stopAll();
    for (const id of [1, 2, 3]) await fleet.start(id, [1, 2, 3]);
    const node = fleet.node(2).node;
    expect(node.groupIds()).toEqual(groups);
    await fleet.settle(node.propose(4, utf8Encode('again')));
    await fleet.settle(node.read(4));
    expect(fleet.texts(2, 4)).toEqual(['1', '2', '3', 'again']);
    await fleet.stopAll();
  });

  test('a replica moves: the new one joins as a learner, and one conf change promotes it and removes the old one', async () => {
    const fleet = new MultiRaftNodes(8);
    for (const id of [1, 2, 3]) await fleet.start(id, [1, 2, 3]);
    for (const { node } of fleet.running) await fleet.settle(node.addGroup(7, [1, 2, 3]));
    await fleet.settle(fleet.node(1).node.propose(7, utf8Encode('before')));
    const fresh = await fleet.start(4, [1, 2, 3, 4]);
    for (const id of [1, 2, 3]) fleet.node(id).node.setMembers(membersOf(1, 2, 3, 4));
    await fleet.settle(fresh.joinGroup(7));
    const leader = fleet.node(await fleet.settle(fleet.node(1).node.whenLeader(7))).node;
    const leaving = [1, 2, 3].find((id) => id !== leader.id) as number;
    await fleet.settle(leader.changeMembers(7, [{ addLearner: 4 }]));
    await fleet.until(() => fleet.texts(4, 7).length === 1);
    await fleet.settle(leader.changeMembers(7, [{ addVoter: 4 }, { remove: leaving }]));
    await fleet.until(() => leader.status(7).confState.votersOutgoing.length === 0);
    await fleet.settle(fleet.node(leaving).node.removeGroup(7));
    const voters = [1, 2, 3, 4].filter((id) => id !== leaving);
    expect(leader.status(7)).toMatchObject({ members: voters, learners: [] });
    expect(fleet.node(leaving).node.groupIds()).toEqual([]);
    await fleet.node(voters.find((id) => id !== leader.id && id !== 4) as number).stop();
    expect(utf8Decode((await fleet.settle(fresh.propose(7, utf8Encode('after')))).result)).toBe('after#1');
    await fleet.stopAll();
  });

  test('a proposal waits for a leader, and fails definitely if none is elected', async () => {
    const fleet = new MultiRaftNodes(8);
    const node = await fleet.start(1, [1, 2, 3]);
    await fleet.settle(node.addGroup(1, [1, 2, 3]));
    const alone = await fleet.settle(
      node.propose(1, utf8Encode('x'), { timeoutMs: 3_000 }).catch((error: unknown) => error),
    );
    expect(alone).toMatchObject({ code: 'Timeout', outcome: 'definite' });
    const waiting = node.propose(1, utf8Encode('y'));
    for (const id of [2, 3]) await fleet.settle((await fleet.start(id, [1, 2, 3])).addGroup(1, [1, 2, 3]));
    expect(utf8Decode((await fleet.settle(waiting)).result)).toBe('y#0');
    await fleet.stopAll();
  });

  test('commands go to the group of a vShard', async () => {
    const fleet = new MultiRaftNodes(8);
    const node = await fleet.start(1, [1], {
      groupOfVshard: (vshard) => (vshard < 512 ? 1 + (vshard % 2) : undefined),
    });
    for (const group of [1, 2]) await fleet.settle(node.addGroup(group, [1]));
    expect(await fleet.settle(node.proposeToVshard(3, utf8Encode('odd')))).toMatchObject({ group: 2 });
    await expect(node.proposeToVshard(600, utf8Encode('x'))).rejects.toMatchObject({ code: 'VShardNotMapped' });
    await fleet.stopAll();
  });

  test('invalid arguments and calls in the wrong state are rejected at once', async () => {
    const fleet = new MultiRaftNodes(8);
    const node = await fleet.start(1, [1, 2]);
    await expect(node.addGroup(1, [2])).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(node.addGroup(1.5, [1])).rejects.toThrow('must be an integer ≥ 0, got 1.5');
    await expect(node.propose(9, utf8Encode('x'))).rejects.toMatchObject({ code: 'GroupNotFound' });
    await fleet.settle(node.addGroup(1, [1]));
    await expect(node.changeMembers(1, [])).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(node.changeMembers(1, [{ add: 2 } as never])).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect(() => node.setMembers(membersOf(2))).toThrow('node 1 is not among the members');
    await fleet.stopAll();
    await expect(node.propose(1, utf8Encode('x'))).rejects.toMatchObject({ code: 'Shutdown' });
  });
});

describe('MultiRaft: a group of three', () => {
  const command = utf8Encode('x');

  async function elected() {
    const fleet = new MultiRaftNodes(8);
    for (const id of [1, 2, 3]) await fleet.settle((await fleet.start(id, [1, 2, 3])).addGroup(1, [1, 2, 3]));
    await fleet.settle(fleet.node(1).node.propose(1, command));
    const leader = fleet.node(await fleet.node(1).node.whenLeader(1)).node;
    const followers = fleet.running.map(({ node }) => node).filter((node) => node !== leader) as [MultiRaft, MultiRaft];
    return { fleet, leader, followers };
  }

  test('quiesces when idle, and still replaces a failed leader', async () => {
    const { fleet, leader, followers } = await elected();
    await fleet.until(() => [leader, ...followers].every((node) => node.status(1).quiescent));
    await fleet.node(leader.id).stop();
    await fleet.virtual.advance(300);
    expect(followers.map((node) => node.status(1).role)).toContain('leader');
    await fleet.stopAll();
  });

  test('a proposal at the leader times out with an unknown outcome, and its late result is not given to another proposal', async () => {
    const { fleet, leader } = await elected();
    const hasty = fleet.settle(leader.propose(1, command, { timeoutMs: 1 }));
    await expect(hasty).rejects.toMatchObject({ code: 'Timeout', outcome: 'unknown' });
    expect(utf8Decode((await fleet.settle(leader.propose(1, utf8Encode('y')))).result)).toBe('y#2');
    await fleet.stopAll();
  });

  test('a proposal during a transfer goes to the next leader', async () => {
    const { fleet, leader, followers } = await elected();
    const both = Promise.all([leader.transferLeadership(1, followers[0].id), leader.propose(1, command)]);
    expect(utf8Decode((await fleet.settle(both))[1].result)).toBe('x#1');
    await fleet.stopAll();
  });

  test.each([
    ['at once from an idle leader', 1, 0],
    ['after a bounded wait from a busy one', 2 * BUSY_SENDS, SEND_DELAY_MS],
  ])('followers learn the last commit %s', async (_, proposals, waitMs) => {
    const { fleet, leader, followers } = await elected();
    for (let sent = 0; sent < proposals; sent++) await fleet.settle(leader.propose(1, command));
    await fleet.virtual.advance(waitMs + 1.5);
    for (const { id } of followers) expect(fleet.texts(id, 1)).toHaveLength(1 + proposals);
    await fleet.stopAll();
  });
});

test('a query of a MultiRaft goes to its group, and never sees half a command', async () => {
  const fleet = new MultiRaftNodes(8);
  const runtime = fleet.virtual.createRuntime();
  function stateMachine(group: number) {
    let halves = 0;
    async function apply(commands: readonly unknown[]) {
      halves += commands.length;
      await delay(runtime, 30);
      halves += commands.length;
      return commands.map(() => new Uint8Array(0));
    }
    return Object.assign(new RecordingMachine(), { apply, query: () => Uint8Array.of(group, halves) }) as never;
  }
  const node = await fleet.start(1, [1], { stateMachine });
  for (const group of [1, 2]) await fleet.settle(node.addGroup(group, [1]));
  await fleet.settle(node.propose(2, utf8Encode('first')));
  const second = node.propose(2, utf8Encode('second'));
  await fleet.virtual.advance(15);
  const answers = await fleet.settle(Promise.all([1, 2].map((group) => node.query(group, new Uint8Array(0)))));
  expect(answers).toEqual([Uint8Array.of(1, 0), Uint8Array.of(2, 4)]);
  await fleet.settle(second);
  await fleet.stopAll();
});
