import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { ConfChangeType } from '@flotilla/raft-core';
import { describe, expect, test, vi } from 'vitest';
import { change, numbered, proposeAll } from './world/proposals.js';
import { RaftWorld } from './world/raft-world.js';

describe('three nodes', () => {
  test('elect a leader, replicate, and apply in the same order everywhere', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.awaitLeader(1);
    const outcomes = await world.settle(
      Promise.all(['a', 'b', 'c'].map((text) => leader.groups.proposeToGroup(1, utf8Encode(text)))),
    );
    expect(outcomes.map(({ result }) => utf8Decode(result))).toEqual(['a#0', 'b#1', 'c#2']);
    await world.until(() => world.running.every((node) => node.machine(1).applied.length === 3));
    for (const node of world.running) expect(node.machine(1).texts).toEqual(['a', 'b', 'c']);
  });
});

const SMALL = { policy: { entriesMax: 20, bytesMax: 1 << 30, keepEntries: 5, keepBytes: 1 << 30 } };

describe('restart', () => {
  test('three nodes killed at once restart with all acknowledged writes', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.awaitLeader(1);
    const texts = numbered('t', 30);
    await proposeAll(world, leader, 1, texts);
    const terms = world.running.map((node) => node.groups.status(1).term);
    for (const node of world.running) node.crash();
    for (const node of world.nodes.values()) await node.start();
    for (const node of world.running) {
      expect(node.groups.status(1).term).toBeGreaterThanOrEqual(Math.min(...terms));
    }
    await world.awaitLeader(1);
    await world.until(() => world.running.every((node) => node.machine(1).applied.length === 30));
    for (const node of world.running) expect(node.machine(1).texts).toEqual(texts);
  });

  test('a node that was stopped applies all it had applied, also without a quorum', async () => {
    const world = await RaftWorld.of(3, [1]);
    await proposeAll(world, await world.elect(1, 1), 1, ['last']);
    const survivor = world.node(3);
    await world.until(() => survivor.machine(1).texts.includes('last'));
    for (const id of [1, 2]) world.node(id).crash();
    await world.settle(survivor.data.stop());
    survivor.crash();
    await survivor.start();
    await world.virtual.advance(100);
    expect(survivor.machine(1).texts).toEqual(['last']);
  });

  test('a follower that is killed after it has lost its leader applies all it had applied', async () => {
    const world = await RaftWorld.of(3, [1]);
    await proposeAll(world, await world.elect(1, 1), 1, ['last']);
    const survivor = world.node(3);
    await world.until(() => survivor.machine(1).texts.includes('last'));
    for (const id of [1, 2]) world.node(id).crash();
    survivor.groups.hostChanged(1, 'suspected');
    await world.virtual.advance(10);
    survivor.crash();
    await survivor.start();
    await world.virtual.advance(100);
    expect(survivor.machine(1).texts).toEqual(['last']);
  });

  test('after a kill, a replica tries the command at which it stopped again, also without a quorum', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    const survivor = world.node(3);
    survivor.machine(1).poison = 'last';
    await proposeAll(world, leader, 1, ['last']);
    await world.until(() => survivor.groups.set.get(1)!.hasFailedState);
    await world.virtual.advance(100);
    for (const node of world.running) node.crash();
    await survivor.start();
    await world.virtual.advance(100);
    expect(survivor.machine(1).texts).toEqual(['last']);
  });

  test('a stop stores no commit index for entries whose write fails', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    const { log, data } = world.node(3);
    const inFlight = Promise.withResolvers<void>();
    const append = vi.spyOn(log, 'append').mockReturnValue(inFlight.promise);
    await proposeAll(world, leader, 1, ['lost']);
    await world.until(() => world.node(3).groups.status(1).commitIndex === leader.groups.status(1).commitIndex);
    const stop = data.stop();
    inFlight.reject(new Error('the disk failed'));
    await world.settle(stop);
    expect(append).toHaveBeenCalledOnce();
  });

  test('term and vote survive: a restarted node does not vote twice in a term', async () => {
    const world = await RaftWorld.of(3, [1]);
    await world.elect(1, 1);
    const { term } = world.node(2).groups.status(1);
    world.node(2).crash();
    await world.node(2).start();
    const { raw } = world.node(2).groups.set.get(1)!;
    expect([raw.term, raw.vote]).toEqual([term, 1]);
  });

  test('a leader that crashes under load loses no acknowledged write, and catches up', async () => {
    const world = await RaftWorld.of(3, [1]);
    const first = await world.awaitLeader(1);
    const acknowledged: string[] = [];
    for (const text of numbered('a', 50)) {
      void first.groups.proposeToGroup(1, utf8Encode(text)).then(
        () => acknowledged.push(text),
        () => undefined,
      );
      if (text.endsWith('5')) await world.virtual.advance(1);
    }
    await world.virtual.advance(3);
    first.crash('all');
    const second = await world.awaitLeader(1);
    await proposeAll(world, second, 1, numbered('b', 10));
    await first.start();
    await world.until(() => world.running.every((node) => node.machine(1).texts.includes('b9')));
    const [reference] = world.running;
    for (const node of world.running) expect(node.machine(1).applied).toEqual(reference?.machine(1).applied);
    for (const text of acknowledged) expect(reference?.machine(1).texts).toContain(text);
  });

  test('an interrupted removal is finished at the next start', async () => {
    const world = await RaftWorld.of(1, [1, 2], { snapshotting: SMALL });
    const node = world.node(1);
    node.groups.campaignAll();
    await world.until(() => node.leads(1) && node.leads(2));
    await proposeAll(world, node, 2, numbered('x', 50));
    await world.until(() => node.snapshots.contents.has(2));
    node.crash();
    await node.start([{ group: 1, incarnation: 0, founders: [1] }]);
    expect(node.snapshots.contents.has(2)).toBe(false);
    node.crash();
    await node.start([
      { group: 1, incarnation: 0, founders: [1] },
      { group: 2, incarnation: 5, founders: [1] },
    ]);
    node.groups.campaignAll();
    await world.until(() => node.leads(2));
    await proposeAll(world, node, 2, ['new']);
    expect(node.machine(2).texts).toEqual(['new']);
  });
});

describe('durability of membership changes', () => {
  test('a change is applied only after its commit is durable, so two voters that shrink to one can elect after a crash', async () => {
    const world = await RaftWorld.of(2, [1]);
    const leader = await world.elect(1, 1);
    await proposeAll(world, leader, 1, ['a']);
    const removal = leader.groups.proposeConfChange(1, change(ConfChangeType.RemoveNode, 2));
    await world.until(() => leader.groups.status(1).members.length === 1);
    world.node(2).crash();
    leader.crash();
    await removal.catch(() => undefined);
    await leader.start();
    await world.until(() => leader.leads(1));
    await proposeAll(world, leader, 1, ['b']);
    expect(leader.machine(1).texts).toEqual(['a', 'b']);
  });
});

describe('the disk', () => {
  test('a failed append stops the loop and breaks connections, so that leadership moves', async () => {
    const world = await RaftWorld.of(3, [1, 2]);
    const leader = await world.elect(1, 1);
    leader.log.failNext = true;
    const outcome = world.outcome(leader.groups.proposeToGroup(1, utf8Encode('x')));
    expect(await outcome).toMatchObject({ code: 'ProposalOutcomeUnknown' });
    expect(leader.failures).toMatchObject([{ code: 'StorageFailed' }]);
    expect(leader.data.metrics).toMatchObject({ up: 0, errors: { storage: 1 } });
    expect(await world.outcome(leader.groups.proposeToGroup(2, utf8Encode('x')))).toMatchObject({
      code: 'StorageFailed',
    });
    const next = await world.awaitLeader(1);
    expect(next.id).not.toBe(1);
  });

  test('a stalled disk on the leader stops neither its heartbeats nor commits by the followers', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    leader.log.stalled = true;
    const outcome = leader.groups.proposeToGroup(1, utf8Encode('x'));
    await world.virtual.advance(1_000);
    expect(leader.leads(1)).toBe(true);
    expect(leader.groups.status(1).commitIndex).toBe(leader.groups.status(1).lastIndex);
    expect(leader.machine(1).applied).toEqual([]);
    leader.log.stalled = false;
    expect(await world.settle(outcome)).toMatchObject({ group: 1 });
  });

  test('a node whose disk hangs for long goes silent so that leadership moves, and returns when the disk does', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    leader.log.stalled = true;
    const outcome = leader.groups.proposeToGroup(1, utf8Encode('x')).catch((error: unknown) => error);
    await world.until(() => world.node(2).leads(1) || world.node(3).leads(1));
    expect(leader.data.metrics.errors.storage_stalled).toBe(1);
    await world.until(() => !leader.leads(1));
    expect(await world.settle(outcome)).toMatchObject({ code: 'ProposalOutcomeUnknown' });
    leader.log.stalled = false;
    await world.until(() => leader.machine(1).texts.includes('x'));
    const next = await world.awaitLeader(1);
    await world.settle(next.groups.transferLeadership(1, 1));
    await world.until(() => leader.leads(1));
  });

  test('a loop turn’s writes form one batch, queued batches merge, and a commit index alone is never written', async () => {
    const world = await RaftWorld.of(1, [1, 2, 3]);
    const node = world.node(1);
    node.groups.campaignAll();
    await world.until(() => [1, 2, 3].every((group) => node.leads(group)));
    await world.virtual.advance(100);
    const before = node.log.batches.length;
    node.log.delay = () => 10;
    const all = [1, 2, 3].map((group) => node.groups.proposeToGroup(group, utf8Encode('a')));
    await world.virtual.advance(1);
    for (let at = 0; at < 5; at++) {
      all.push(...[1, 2].map((group) => node.groups.proposeToGroup(group, utf8Encode(`b${at}`))));
      await world.virtual.advance(1);
    }
    await world.settle(Promise.all(all));
    await world.virtual.advance(200);
    const written = node.log.batches.slice(before);
    expect(written.map((batch) => batch.map(({ group, entries }) => [group, entries?.length]))).toEqual([
      [
        [1, 1],
        [2, 1],
        [3, 1],
      ],
      [
        [1, 5],
        [2, 5],
      ],
    ]);
  });
});

describe('the network', () => {
  test('the send queue for a peer that is down stays bounded', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    world.node(3).crash();
    await world.virtual.advance(100);
    const { framesSent, framesRefused } = leader.data.metrics;
    await world.virtual.advance(1_000);
    expect(leader.data.metrics.framesRefused - framesRefused).toBeLessThan(60);
    expect(leader.data.metrics.framesSent - framesSent).toBeLessThan(60);
    await proposeAll(world, leader, 1, numbered('x', 10));
  });

  test('malformed frames are counted and change nothing', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    const peers = world.network.injector(2);
    for (const frame of [
      new Uint8Array(0),
      new Uint8Array([1]),
      new Uint8Array([1, 1, 0, 3, 1, 0, 0, 0]),
      new Uint8Array(50).fill(255),
    ]) {
      peers(1, frame);
    }
    await world.virtual.advance(20);
    expect(leader.data.metrics.errors.malformed_frame).toBe(4);
    await proposeAll(world, leader, 1, ['fine']);
  });
});

describe('promotion', () => {
  test('caught-up learners are promoted one conf change at a time, and others when promotions are reconsidered', async () => {
    const wanted = new Set([4]);
    const world = await RaftWorld.of(3, [1], {
      promotion: {
        promote: (_group, learner) => (wanted.has(learner) ? change(ConfChangeType.AddNode, learner) : undefined),
      },
    });
    const leader = await world.elect(1, 1);
    for (const id of [4, 5]) {
      await world.node(id).start([{ group: 1, incarnation: 0, founders: undefined }]);
      await world.settle(leader.groups.proposeConfChange(1, change(ConfChangeType.AddLearnerNode, id)));
    }
    await world.until(() => leader.groups.status(1).members.includes(4));
    await world.virtual.advance(2_000);
    expect(leader.groups.status(1)).toMatchObject({ members: [1, 2, 3, 4], learners: [5] });
    wanted.add(5);
    leader.data.reconsiderPromotions();
    await world.until(() => leader.groups.status(1).members.includes(5));
  });

  test('a learner that is down is not promoted', async () => {
    const world = await RaftWorld.of(3, [1], {
      promotion: { promote: (_group, learner) => change(ConfChangeType.AddNode, learner) },
    });
    const leader = await world.elect(1, 1);
    await world.settle(leader.groups.proposeConfChange(1, change(ConfChangeType.AddLearnerNode, 9)));
    await world.virtual.advance(3_000);
    expect(leader.groups.status(1)).toMatchObject({ members: [1, 2, 3], learners: [9] });
  });
});

test('stop fails pending requests with Shutdown, and rejects new ones', async () => {
  const world = await RaftWorld.of(3, [1]);
  const leader = await world.elect(1, 1);
  for (const id of [2, 3]) world.node(id).crash();
  const proposal = leader.groups.proposeToGroup(1, utf8Encode('x')).catch((error: unknown) => error);
  const watcher = leader.groups.waitApplied(1, 1_000).catch((error: unknown) => error);
  await world.virtual.advance(5);
  const queued = leader.groups.proposeToGroup(1, utf8Encode('y')).catch((error: unknown) => error);
  const stop = leader.data.stop();
  expect(await queued).toMatchObject({ code: 'Shutdown', outcome: 'definite' });
  expect(await proposal).toMatchObject({ code: 'ProposalOutcomeUnknown' });
  await world.settle(stop);
  expect(await watcher).toMatchObject({ code: 'Shutdown' });
  expect(await world.outcome(leader.groups.proposeToGroup(1, utf8Encode('x')))).toMatchObject({ code: 'Shutdown' });
  expect(() => leader.groups.addGroup(7, [1])).toThrow(/Shutdown/);
});

test('a group’s load counts pending requests, and drops to zero when all have completed', async () => {
  const world = await RaftWorld.of(3, [1]);
  const leader = await world.elect(1, 1);
  const before = leader.groups.loads()[0]?.logEntries ?? 0;
  for (const id of [2, 3]) world.node(id).log.stalled = true;
  const writes = ['one', 'two'].map((text) => leader.groups.proposeToGroup(1, utf8Encode(text)));
  const read = leader.groups.readIndex(1);
  expect(leader.groups.loads()).toMatchObject([{ group: 1, proposals: 2, reads: 1, confChanges: 0 }]);
  await world.virtual.advance(10);
  expect(leader.groups.loads()).toMatchObject([{ proposals: 2, logEntries: before + 2 }]);
  for (const id of [2, 3]) world.node(id).log.stalled = false;
  await world.settle(Promise.all([...writes, read]));
  expect(leader.groups.loads()).toMatchObject([{ proposals: 0, reads: 0, confChanges: 0, logEntries: before + 2 }]);
});

describe('applying', () => {
  test('an exception in the state machine stops that group, keeps its applied index, and is reported', async () => {
    const stopped: [number, number, string][] = [];
    const world = await RaftWorld.of(3, [1, 2], {
      observer: (node) => ({ groupStopped: (group, error) => stopped.push([node, group, error.message]) }),
    });
    const leader = await world.elect(1, 1);
    await world.elect(1, 2);
    await world.settle(leader.groups.proposeToGroup(1, utf8Encode('fine')));
    leader.machine(1).poison = 'bad';
    const { appliedIndex } = leader.groups.status(1);
    expect(await world.outcome(leader.groups.proposeToGroup(1, utf8Encode('bad')))).toMatchObject({
      code: 'ProposalOutcomeUnknown',
    });
    expect(stopped).toEqual([[1, 1, 'poisoned by bad']]);
    expect(leader.groups.status(1)).toMatchObject({ appliedIndex, stopped: 'poisoned by bad' });
    expect(await world.outcome(leader.groups.proposeToGroup(1, utf8Encode('more')))).toMatchObject({
      code: 'GroupStopped',
      outcome: 'definite',
    });
    await world.settle(leader.groups.proposeToGroup(2, utf8Encode('other group lives')));
    await world.until(() => world.node(2).leads(1) || world.node(3).leads(1));
    await world.until(() => world.node(2).machine(1).texts.includes('bad'));
    expect(leader.data.metrics.errors.group_stopped).toBe(1);
  });

  test('entries applied per loop turn are limited, so a busy group 0 delays data groups by at most one turn', async () => {
    const world = await RaftWorld.of(1, [0, 1], { limits: { applyEntriesMax: 10 } });
    const node = world.node(1);
    node.groups.campaignAll();
    await world.until(() => node.leads(0) && node.leads(1));
    const order: string[] = [];
    node.machine(0).onApply = () => order.push('0');
    node.machine(1).onApply = () => order.push('1');
    const proposals = Array.from({ length: 100 }, (_, at) => node.groups.proposeToGroup(0, utf8Encode(`m${at}`)));
    proposals.push(node.groups.proposeToGroup(1, utf8Encode('d')));
    await world.settle(Promise.all(proposals));
    expect(Math.max(...node.machine(0).batches)).toBeLessThanOrEqual(10);
    expect(order.indexOf('1')).toBe(1);
    expect(order.filter((group) => group === '0')).toHaveLength(10);
  });

  test('waitApplied resolves at its index, can be aborted, and is monotonic', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    const { lastIndex } = leader.groups.status(1);
    const reached = world.node(2).groups.waitApplied(1, lastIndex + 1);
    const abort = new AbortController();
    const aborted = world.node(2).groups.waitApplied(1, lastIndex + 99, { signal: abort.signal });
    const { index, result } = await world.settle(leader.groups.proposeToGroup(1, utf8Encode('a')));
    expect(index).toBe(lastIndex + 1);
    expect(utf8Decode(result)).toBe('a#0');
    expect(await world.settle(reached)).toBe('reached');
    abort.abort();
    expect(await world.outcome(aborted)).toMatchObject({ code: 'Aborted' });
  });
});
