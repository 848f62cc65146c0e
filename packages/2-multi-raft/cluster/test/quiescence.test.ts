import { utf8Encode } from '@flotilla/bytes/internal';
import { ConfChangeType, createMessage, MessageType } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { RaftWorld, type RaftWorldOptions } from './world/raft-world.js';

async function idle(groups: readonly number[], options: RaftWorldOptions = {}): Promise<RaftWorld> {
  const world = await RaftWorld.of(3, groups, { quiescence: true, ...options });
  world.node(1).groups.campaignAll();
  await world.until(() => groups.every((group) => world.node(1).leads(group)));
  await world.until(() => allQuiescent(world));
  return world;
}

/** Three idle voters, and node 4 as an idle learner. */
async function withLearner(): Promise<RaftWorld> {
  const world = await idle([1]);
  await world.node(4).start([{ group: 1, incarnation: 0, founders: undefined }]);
  const change = { kind: 'v1', type: ConfChangeType.AddLearnerNode, nodeId: 4, context: new Uint8Array(0) } as const;
  await world.settle(world.node(1).groups.proposeConfChange(1, change));
  await world.until(() => world.node(4).machine(1) !== undefined && allQuiescent(world));
  return world;
}

function allQuiescent(world: RaftWorld): boolean {
  return world.running.every((node) => node.groups.statuses().every(({ quiescent }) => quiescent));
}

function turns(world: RaftWorld): number {
  return world.running.reduce((sum, node) => sum + node.data.metrics.iterations, 0);
}

describe('idle groups', () => {
  test('cause no loop turn, message or timer', async () => {
    const world = await idle([1, 2, 3]);
    await world.virtual.advance(100);
    const before = turns(world);
    world.network.record = true;
    await world.virtual.advance(600_000);
    expect(turns(world)).toBe(before);
    expect(world.network.sent).toEqual([]);
    expect(world.virtual.pending).toBeLessThan(10);
    expect(world.running.map((node) => node.groups.status(1).leader)).toEqual([1, 1, 1]);
  });

  test('a proposal wakes the group, the leader keeps its term, and the group quiesces again', async () => {
    const world = await idle([1]);
    const { term } = world.node(1).groups.status(1);
    await world.virtual.advance(600_000);
    await world.settle(world.node(1).groups.proposeToGroup(1, utf8Encode('a')));
    await world.until(() => world.running.every((node) => node.machine(1).texts.includes('a')));
    await world.virtual.advance(700);
    expect(world.running.some((node) => !node.groups.status(1).quiescent)).toBe(true);
    await world.until(() => allQuiescent(world));
    expect(world.node(1).groups.status(1)).toMatchObject({ role: 'leader', term });
  });

  test('a read just after the leader’s quiesce request causes no election', async () => {
    const world = await idle([1]);
    const { groups } = world.node(1);
    const { term } = groups.status(1);
    await world.settle(groups.proposeToGroup(1, utf8Encode('a')));
    let read: Promise<number> | undefined;
    groups.observe({
      messageLeaves: (_, { type, reject }) => {
        if (type !== MessageType.Heartbeat || !reject || read !== undefined) return;
        // Node 2 gets the quiesce request and the read's heartbeat in one turn, so its confirmation arrives last.
        world.node(2).runtime.pause();
        world.node(1).runtime.setTimer(10, () => world.node(2).runtime.resume());
        read = Promise.resolve().then(() => groups.readIndex(1));
      },
    });
    await world.until(() => read !== undefined);
    await world.virtual.advance(200);
    expect(groups.status(1).quiescent).toBe(world.node(2).groups.status(1).quiescent);
    await world.virtual.advance(60_000);
    expect(await read).toBeGreaterThan(0);
    expect(groups.status(1)).toMatchObject({ role: 'leader', term, quiescent: true });
  });

  test('a read on a follower wakes the group and is linearizable', async () => {
    const world = await idle([1]);
    await world.virtual.advance(60_000);
    await world.settle(world.node(2).groups.readIndex(1));
    expect(world.node(1).leads(1)).toBe(true);
  });

  test('when the leader’s host dies, its followers elect another', async () => {
    const world = await idle([1, 2]);
    await world.virtual.advance(60_000);
    world.node(1).crash();
    await world.until(() => [1, 2].every((group) => world.leader(group) !== undefined), 5_000);
    await world.settle(world.leader(1)!.groups.proposeToGroup(1, utf8Encode('a')));
  });

  test('a group keeps sending heartbeats while a member’s host is dead, and quiesces when it returns', async () => {
    const world = await idle([1]);
    world.node(3).crash();
    await world.virtual.advance(5_000);
    expect(world.node(1).groups.status(1).quiescent).toBe(false);
    await world.node(3).start();
    await world.until(() => allQuiescent(world));
    expect(world.running).toHaveLength(3);
  });

  test('a lost quiesce request or response only delays quiescence', async () => {
    const world = await RaftWorld.of(3, [1], { quiescence: true });
    let n = 0;
    world.network.faults.lost = () => n++ % 3 === 0;
    await world.awaitLeader(1);
    await world.virtual.advance(60_000);
    world.network.faults.lost = () => false;
    await world.until(() => allQuiescent(world));
    await world.virtual.advance(60_000);
    expect(allQuiescent(world)).toBe(true);
  });

  test('a learner quiesces and wakes with the voters', async () => {
    const world = await withLearner();
    await world.settle(world.node(1).groups.proposeToGroup(1, utf8Encode('a')));
    await world.until(() => world.node(4).machine(1).texts.includes('a'));
  });

  test('a learner that wrongly suspected its quiescent leader finds it again', async () => {
    const world = await withLearner();
    const { groups } = world.node(4);
    groups.hostChanged(1, 'dead');
    await world.virtual.advance(2_000);
    expect(groups.status(1).leader).toBeUndefined();
    groups.hostChanged(1, 'alive');
    await world.until(() => groups.status(1).leader === 1, 5_000);
  });

  test('a learner that returns while the leader is quiescing the group catches up', async () => {
    const world = await withLearner();
    world.network.isolate(4);
    await world.settle(world.node(1).groups.proposeToGroup(1, utf8Encode('while it was away')));
    await world.until(() => world.node(2).groups.status(1).quiescent && !world.node(1).groups.status(1).quiescent);
    world.network.heal();
    world.node(1).groups.hostChanged(4, 'alive');
    await world.until(() => world.node(4).machine(1).texts.includes('while it was away'), 5_000);
    await world.until(() => allQuiescent(world));
  });

  test('a voter that agrees to quiesce, then dies before the others agree, keeps its leader awake', async () => {
    const world = await idle([1]);
    world.network.faults.delay = () => 5;
    const leader = world.node(1).groups.set.get(1)!;
    leader.unquiesce();
    const followersStand = (): boolean => [2, 3].every((id) => world.node(id).groups.status(1).quiescent);
    await world.until(() => !followersStand());
    await world.until(() => followersStand() && !leader.raw.quiesced);
    const { term, commit } = leader.raw;
    leader.step(createMessage({ type: MessageType.HeartbeatResp, to: 1, from: 3, term, commit, reject: true }));
    world.node(3).crash();
    await world.virtual.advance(2_000);
    expect(world.node(1).groups.status(1)).toMatchObject({ role: 'leader', quiescent: false });
  });

  test('no group quiesces without host liveness', async () => {
    const world = await RaftWorld.of(3, [1]);
    await world.awaitLeader(1);
    await world.virtual.advance(60_000);
    expect(world.running.some((node) => node.groups.status(1).quiescent)).toBe(false);
  });

  test('a leader that stops on an error wakes its followers, which elect another', async () => {
    const world = await idle([1]);
    await world.virtual.advance(60_000);
    world.node(1).groups.set.get(1)!.fail(new Error('broken'));
    await world.until(() => [2, 3].some((id) => world.node(id).leads(1)), 5_000);
  });

  test('a leader that is removed from its node wakes its followers, which elect another', async () => {
    const world = await idle([1]);
    await world.virtual.advance(60_000);
    await world.settle(world.node(1).groups.removeGroup(1));
    await world.until(() => [2, 3].some((id) => world.node(id).leads(1)), 5_000);
  });

  test('a follower notices the death of the leader’s host in the same loop turn in which it agreed to quiesce', async () => {
    const world = await RaftWorld.of(3, [1], { quiescence: true });
    await world.elect(1, 1);
    const group = world.node(2).groups.set.get(1)!;
    await world.until(() => group.raw.quiesced);
    await world.until(() => world.node(1).groups.status(1).quiescent);
    group.unquiesce();
    const { term, commit } = group.raw;
    group.step(createMessage({ type: MessageType.Heartbeat, to: 2, from: 1, term, commit, reject: true }));
    expect(group.raw.quiesced).toBe(true);
    group.hostChanged(1, 'dead');
    expect([group.raw.quiesced, group.raw.leader]).toEqual([false, 0]);
  });

  test('a vote request to a follower also wakes the quiescent leader, which keeps its term', async () => {
    for (const preVote of [true, false]) {
      const world = await idle([1], { rules: { preVote } });
      await world.virtual.advance(60_000);
      const { term } = world.node(1).groups.status(1);
      const type = preVote ? MessageType.PreVote : MessageType.Vote;
      const request = createMessage({ type, to: 2, from: 3, term: term + 1, index: 1, logTerm: 1 });
      world.node(2).groups.set.get(1)!.step(request);
      world.node(2).groups.set.get(1)!.wake();
      await world.virtual.advance(60);
      expect(world.running.map((node) => node.groups.status(1).quiescent)).toEqual([false, false, false]);
      await world.until(() => allQuiescent(world));
      expect(world.node(1).groups.status(1)).toMatchObject({ role: 'leader', term });
    }
  });

  test('a broken connection wakes only the groups with replicas on both hosts', async () => {
    const world = new RaftWorld({ quiescence: true });
    for (const id of [1, 2, 3, 4]) {
      const groups = [1, ...(id < 4 ? [2] : []), ...(id > 1 ? [3] : [])];
      const founders = (group: number): number[] => (group === 1 ? [1, 2, 3, 4] : group === 2 ? [1, 2, 3] : [2, 3, 4]);
      await world.node(id).start(groups.map((group) => ({ group, incarnation: 0, founders: founders(group) })));
    }
    await world.elect(1, 1);
    await world.elect(1, 2);
    await world.elect(2, 3);
    await world.until(() => allQuiescent(world));
    world.network.cut(1, 4);
    await world.virtual.advance(10);
    expect([1, 2].map((group) => world.node(1).groups.status(group).quiescent)).toEqual([false, true]);
    expect(world.node(2).groups.status(3).quiescent).toBe(true);
  });
});

describe('when the leader’s host is reported dead', () => {
  test('followers wait only for the random part of the election timeout, quiescent or not', async () => {
    for (const isIdle of [true, false]) {
      for (let seed = 1; seed <= 5; seed++) {
        const world = await idle([1], { seed });
        if (!isIdle) await world.settle(world.node(1).groups.proposeToGroup(1, utf8Encode('a')));
        await world.virtual.advance(20);
        world.node(1).crash();
        // An election timeout is 500 to 1,000 ms; what is left of it is at most 500, and then a pre-vote and a vote.
        await world.until(() => world.leader(1) !== undefined, 600);
      }
    }
  });

  test('followers wait for the whole election timeout without pre-vote, since they could depose a live leader', async () => {
    const world = await idle([1], { rules: { preVote: false } });
    world.node(1).crash();
    await world.virtual.advance(495);
    expect(world.node(2).groups.status(1).term).toBe(world.node(3).groups.status(1).term);
    expect(world.leader(1)).toBeUndefined();
    await world.until(() => world.leader(1) !== undefined, 5_000);
  });

  test('a leader that is in fact alive keeps its term', async () => {
    const world = await idle([1]);
    const { term } = world.node(1).groups.status(1);
    for (let at = 0; at < 20; at++) {
      world.node(2).groups.hostChanged(1, 'dead');
      world.node(1).groups.set.get(1)!.unquiesce();
      await world.virtual.advance(5_000);
    }
    expect(world.node(1).groups.status(1)).toMatchObject({ role: 'leader', term });
    expect(allQuiescent(world)).toBe(true);
  });
});
