import { utf8Encode } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import { ConfChangeType, createMessage, MessageType } from '@flotilla/raft-core';
import { decodeRaftBatch } from '@flotilla/wire';
import { describe, expect, test } from 'vitest';
import { RaftWorld } from './world/raft-world.js';

const NO_BYTES = new Uint8Array(0);

function addLearner(nodeId: number) {
  return { kind: 'v1', type: ConfChangeType.AddLearnerNode, nodeId, context: NO_BYTES } as const;
}

describe('basic behaviour of several groups on a node', () => {
  test('one node with four groups leads all four after one forced tick', async () => {
    const world = await RaftWorld.of(1, [0, 1, 2, 3]);
    const { groups } = world.node(1);
    groups.campaignAll();
    await world.until(() => groups.statuses().every(({ role }) => role === 'leader'));
    expect(groups.groupCount).toBe(4);
    expect(groups.statuses().map(({ group }) => group)).toEqual([0, 1, 2, 3]);
    expect(world.virtual.now()).toBeLessThan(50);
  });

  test('each group numbers its proposals with its own log indexes', async () => {
    const world = await RaftWorld.of(1, [1, 2]);
    const { groups } = world.node(1);
    groups.campaignAll();
    await world.until(() => groups.statuses().every(({ role }) => role === 'leader'));
    const before = [groups.status(1).lastIndex, groups.status(2).lastIndex];
    const outcomes = await world.settle(
      Promise.all([1, 2, 1].map((group) => groups.proposeToGroup(group, utf8Encode(`g${group}`)))),
    );
    expect(outcomes.map(({ group, index }) => [group, index - (before[group - 1] ?? 0)])).toEqual([
      [1, 1],
      [2, 1],
      [1, 2],
    ]);
  });

  test('a forced election makes node 1 the leader of both groups, as seen by all three nodes', async () => {
    const world = await RaftWorld.of(3, [1, 2]);
    const { groups } = world.node(1);
    groups.campaignAll();
    await world.until(() => world.running.every((node) => node.groups.statuses().every(({ leader }) => leader === 1)));
    expect(groups.led().map(({ group }) => group)).toEqual([1, 2]);
  });

  test('a redirect yields the address of the leader', async () => {
    const world = await RaftWorld.of(3, [1]);
    await world.elect(2, 1);
    const refused = await world.outcome(world.node(1).groups.proposeToGroup(1, utf8Encode('x')));
    expect(isFlotillaError(refused, 'NotLeader') && refused.details).toEqual({
      group: 1,
      leader: 2,
      address: 'mem://2',
    });
  });

  test('a new group is a follower in term 0, without a leader', async () => {
    const world = new RaftWorld();
    await world.node(1).start([{ group: 5, incarnation: 0, founders: undefined }]);
    const { role, term, leader, commitIndex } = world.node(1).groups.status(5);
    expect({ role, term, leader, commitIndex }).toEqual({
      role: 'follower',
      term: 0,
      leader: undefined,
      commitIndex: 0,
    });
  });
});

describe('groups on a running node', () => {
  test('addGroup and removeGroup are idempotent, and removing a group closes its watchers with “gone”', async () => {
    const world = await RaftWorld.of(1, [1]);
    const { groups } = world.node(1);
    groups.addGroup(2, [1]);
    groups.addGroup(2, [1]);
    groups.campaign(2);
    await world.until(() => world.node(1).leads(2));
    await world.settle(groups.proposeToGroup(2, utf8Encode('kept')));
    const watcher = groups.waitApplied(2, 1_000);
    const removals = [groups.removeGroup(2), groups.removeGroup(2)];
    expect(await world.settle(watcher)).toBe('gone');
    await world.settle(Promise.all(removals));
    expect(groups.hasGroup(2)).toBe(false);
    expect(await world.outcome(groups.proposeToGroup(2, utf8Encode('x')))).toMatchObject({ code: 'GroupNotFound' });
    expect(await world.outcome(groups.waitApplied(2, 1))).toMatchObject({ code: 'GroupNotFound' });
    world.node(1).crash();
    await world.node(1).start([{ group: 1, incarnation: 0, founders: [1] }]);
    expect(world.node(1).groups.groupIds()).toEqual([1]);
  });

  test('a group that was removed and added again starts afresh', async () => {
    const world = await RaftWorld.of(1, [1]);
    const { groups } = world.node(1);
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    await world.settle(groups.proposeToGroup(1, utf8Encode('old')));
    const removal = groups.removeGroup(1);
    expect(() => groups.addGroup(1, [1])).toThrow(/NotReady/);
    await world.settle(removal);
    groups.addGroup(1, [1], { incarnation: 9 });
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    await world.settle(groups.proposeToGroup(1, utf8Encode('new')));
    expect(world.node(1).machine(1).texts).toEqual(['new']);
    world.node(1).crash();
    await world.node(1).start([{ group: 1, incarnation: 9, founders: [1] }]);
    world.node(1).groups.campaign(1);
    await world.until(() => world.node(1).machine(1).applied.length === 1);
    expect(world.node(1).machine(1).texts).toEqual(['new']);
  });

  test('invalid group ids are rejected, and no group is added', async () => {
    const world = await RaftWorld.of(1, []);
    const { groups } = world.node(1);
    expect(() => groups.addGroup(-1, [1])).toThrow(/InvalidArgument/);
    expect(() => groups.addGroup(1, [])).toThrow(/InvalidArgument/);
    expect(() => groups.addGroup(1, [2])).toThrow(/InvalidArgument/);
    expect(() => groups.addGroup(1, [1, 0.5])).toThrow(/InvalidArgument/);
    expect(() => groups.status(1)).toThrow(/GroupNotFound/);
    expect(groups.groupCount).toBe(0);
  });

  test('a learner opened on a running node learns log and configuration from the leader', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    for (const text of ['a', 'b']) await world.settle(leader.groups.proposeToGroup(1, utf8Encode(text)));
    await world.node(4).start([]);
    world.node(4).groups.addGroupAsLearner(1, [1, 2, 3], [4]);
    expect(world.node(4).groups.status(1)).toMatchObject({ role: 'learner', members: [1, 2, 3], learners: [4] });
    const { confState } = await world.settle(leader.groups.proposeConfChange(1, addLearner(4)));
    expect(confState).toMatchObject({ voters: [1, 2, 3], learners: [4] });
    await world.until(() => world.node(4).machines.get(1)?.applied.length === 2);
    await world.until(() => leader.groups.matchIndex(1, 4) === leader.groups.status(1).lastIndex);
    expect(world.node(4).groups.status(1)).toMatchObject({
      role: 'learner',
      members: [1, 2, 3],
      learners: [4],
      leader: 1,
    });
    expect(leader.groups.matchIndex(1, 7)).toBeUndefined();
    expect(world.node(2).groups.matchIndex(1, 4)).toBeUndefined();
  });

  test('frames for an unknown group or another incarnation are dropped and counted', async () => {
    const world = new RaftWorld();
    await world.node(1).start([
      { group: 1, incarnation: 3, founders: [1, 2] },
      { group: 2, incarnation: 0, founders: [1, 2] },
    ]);
    await world.node(2).start([{ group: 1, incarnation: 4, founders: [1, 2] }]);
    world.node(1).groups.campaignAll();
    await world.virtual.advance(100);
    const { errors } = world.node(2).data.metrics;
    expect(errors.stale_incarnation).toBeGreaterThan(0);
    expect(errors.unknown_group).toBeGreaterThan(0);
    expect(world.node(1).groups.status(1).role).not.toBe('leader');
  });
});

describe('a replica that lost part of its log', () => {
  test('stops when the leader has seen it acknowledge more entries than it has', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    for (const text of ['a', 'b', 'c']) await world.settle(leader.groups.proposeToGroup(1, utf8Encode(text)));
    await world.until(() => leader.groups.matchIndex(1, 3) === leader.groups.status(1).commitIndex);
    world.network.cut(1, 3);
    world.node(3).crash();
    world.network.heal();
    world.node(3).disk.wipe();
    await world.node(3).start([{ group: 1, incarnation: 0, founders: [1, 2, 3] }]);
    await world.until(() => world.node(3).groups.status(1).stopped !== undefined, 5_000);
    expect(world.node(3).groups.status(1).stopped).toMatch(
      /its log ends at \d+, and node 1, which leads, has seen it acknowledge 7/,
    );
    expect(world.node(3).failures).toEqual([]);
    await world.settle(leader.groups.proposeToGroup(1, utf8Encode('d')));
  });

  test('ignores a heartbeat meant for an earlier replica on the same node', async () => {
    const world = await RaftWorld.of(3, [1]);
    await world.elect(1, 1);
    const group = world.node(3).groups.set.get(1)!;
    const late = createMessage({
      type: MessageType.Heartbeat,
      to: 3,
      from: 1,
      term: group.raw.term,
      commit: group.raw.lastIndex + 100,
    });
    for (let at = 0; at < 30; at++) {
      expect(group.step(late)).toBe('commit-beyond-log');
      await world.virtual.advance(60);
    }
    expect(world.node(3).groups.status(1).stopped).toBeUndefined();
    expect(world.node(1).leads(1)).toBe(true);
  });
});

describe('proposals', () => {
  test('100 proposals in one loop turn are sent as one message per peer and group', async () => {
    const world = await RaftWorld.of(3, [1, 2]);
    const leader = await world.elect(1, 1);
    await world.elect(1, 2);
    await world.virtual.advance(200);
    world.network.record = true;
    const outcomes = Array.from({ length: 200 }, (_, at) =>
      leader.groups.proposeToGroup(1 + (at % 2), utf8Encode(`p${at}`)),
    );
    await world.virtual.advance(0);
    const entries = new Map<string, number[]>();
    for (const { from, to, frame } of world.network.sent.filter(({ from }) => from === 1)) {
      const batch = decodeRaftBatch(frame);
      for (const [at, message] of batch.messages.entries()) {
        if (message.entries.length === 0) continue;
        const key = `${from}-${to} group ${batch.groups[at]}`;
        entries.set(key, [...(entries.get(key) ?? []), message.entries.length]);
      }
    }
    expect(Object.fromEntries(entries)).toEqual({
      '1-2 group 1': [100],
      '1-2 group 2': [100],
      '1-3 group 1': [100],
      '1-3 group 2': [100],
    });
    expect(world.network.sent.filter(({ from }) => from === 1)).toHaveLength(2);
    await world.settle(Promise.all(outcomes));
    expect(leader.machine(1).batches.at(-1)).toBe(100);
  });

  test('two proposals to a single voter are each applied once', async () => {
    const world = await RaftWorld.of(1, [1]);
    const { groups } = world.node(1);
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    await world.settle(Promise.all(['a', 'b'].map((text) => groups.proposeToGroup(1, utf8Encode(text)))));
    await world.virtual.advance(500);
    expect(world.node(1).machine(1).texts).toEqual(['a', 'b']);
  });

  test('a proposal has an unknown outcome if leadership is lost before it commits', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    world.network.isolate(1);
    const pending = world.outcome(leader.groups.proposeToGroup(1, utf8Encode('lost')));
    const outcome = await pending;
    expect(outcome).toMatchObject({ code: 'ProposalOutcomeUnknown', outcome: 'unknown' });
    const next = await world.awaitLeader(1);
    expect(next.id).not.toBe(1);
    await world.settle(next.groups.proposeToGroup(1, utf8Encode('kept')));
    world.network.heal();
    await world.until(() => world.running.every((node) => node.machine(1).applied.length === 1));
    for (const node of world.running) expect(node.machine(1).texts).toEqual(['kept']);
  });

  test('oversized, empty and too many proposals are rejected', async () => {
    const world = await RaftWorld.of(1, [1], { limits: { proposalBytesMax: 10, proposalsPendingMax: 3 } });
    const { groups } = world.node(1);
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    expect(await world.outcome(groups.proposeToGroup(1, new Uint8Array(11)))).toMatchObject({ code: 'LimitExceeded' });
    expect(await world.outcome(groups.proposeToGroup(1, NO_BYTES))).toMatchObject({ code: 'InvalidArgument' });
    const outcomes = await world.settle(
      Promise.allSettled(Array.from({ length: 5 }, () => groups.proposeToGroup(1, utf8Encode('x')))),
    );
    expect(outcomes.map(({ status }) => status)).toEqual([
      'fulfilled',
      'fulfilled',
      'fulfilled',
      'rejected',
      'rejected',
    ]);
    const last = outcomes[4];
    expect(last?.status === 'rejected' && last.reason).toMatchObject({ code: 'Overloaded', outcome: 'definite' });
    expect(world.node(1).machine(1).applied).toHaveLength(3);
  });

  test('aborting the wait does not withdraw the proposal', async () => {
    const world = await RaftWorld.of(1, [1]);
    const { groups } = world.node(1);
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    const abort = new AbortController();
    const outcome = world.outcome(groups.proposeToGroup(1, utf8Encode('x'), { signal: abort.signal }));
    abort.abort();
    expect(await outcome).toMatchObject({ code: 'Aborted', outcome: 'unknown' });
    await world.until(() => world.node(1).machine(1).applied.length === 1);
  });
});

describe('membership changes', () => {
  test('a change fails definitely with ConfChangeInProgress while another is in flight', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    const first = leader.groups.proposeConfChange(1, addLearner(4));
    const second = leader.groups.proposeConfChange(1, addLearner(5));
    expect(await world.outcome(second)).toMatchObject({ code: 'ConfChangeInProgress', outcome: 'definite' });
    expect(await world.settle(first)).toMatchObject({ group: 1, confState: { learners: [4] } });
    await world.settle(leader.groups.proposeConfChange(1, addLearner(5)));
    expect(leader.groups.status(1).learners).toEqual([4, 5]);
  });

  test('an invalid change is rejected, and the group keeps running', async () => {
    const world = await RaftWorld.of(1, [1]);
    const { groups } = world.node(1);
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    const remove = { kind: 'v1', type: ConfChangeType.RemoveNode, nodeId: 1, context: NO_BYTES } as const;
    expect(await world.outcome(groups.proposeConfChange(1, remove))).toMatchObject({ code: 'ConfChangeInvalid' });
    await world.settle(groups.proposeToGroup(1, utf8Encode('lives')));
  });

  test('conf changes and empty entries never reach the state machine, but advance the applied index', async () => {
    const world = await RaftWorld.of(1, [1]);
    const { groups } = world.node(1);
    groups.campaign(1);
    await world.until(() => world.node(1).leads(1));
    const { index } = await world.settle(groups.proposeConfChange(1, addLearner(2)));
    expect(await world.settle(groups.waitApplied(1, index))).toBe('reached');
    expect(world.node(1).machine(1).applied).toEqual([]);
    expect(groups.status(1).appliedIndex).toBe(groups.status(1).commitIndex);
  });

  test('a proposal during a leadership transfer is redirected to the new leader, or applied if the transfer fails', async () => {
    const world = await RaftWorld.of(3, [1]);
    await world.elect(1, 1);
    const proposeWhileMoving = (from: number, to: number) => {
      const { groups } = world.node(from);
      groups.transferLeadership(1, to).catch(() => undefined);
      return world.outcome(groups.proposeToGroup(1, utf8Encode(`at ${from}`)));
    };
    expect(await proposeWhileMoving(1, 3)).toMatchObject({
      code: 'NotLeader',
      outcome: 'definite',
      details: { leader: 3 },
    });
    world.node(2).crash();
    await proposeWhileMoving(3, 2);
    expect(world.node(3).machine(1).texts).toEqual(['at 3']);
  });

  test('leadership is transferred on request, and only to voters', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    await world.settle(leader.groups.transferLeadership(1, 3));
    await world.until(() => world.node(3).leads(1));
    expect(await world.outcome(leader.groups.transferLeadership(1, 2))).toMatchObject({ code: 'NotLeader' });
    expect(await world.outcome(world.node(3).groups.transferLeadership(1, 9))).toMatchObject({
      code: 'InvalidArgument',
    });
    world.node(2).crash();
    expect(await world.outcome(world.node(3).groups.transferLeadership(1, 2))).toMatchObject({ code: 'Timeout' });
    expect(world.node(3).leads(1)).toBe(true);
  });
});
