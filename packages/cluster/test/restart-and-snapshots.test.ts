import { utf8Encode } from '@flotilla/bytes';
import { ConfChangeType } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { RaftWorld, type RaftWorldNode } from './world/raft-world.js';

const NO_BYTES = new Uint8Array(0);
const SMALL = { policy: { entriesMax: 20, bytesMax: 1 << 30, keepEntries: 5, keepBytes: 1 << 30 } };

function change(type: ConfChangeType, nodeId: number) {
  return { kind: 'v1', type, nodeId, context: NO_BYTES } as const;
}

async function proposeAll(
  world: RaftWorld,
  node: RaftWorldNode,
  group: number,
  texts: readonly string[],
): Promise<void> {
  await world.settle(Promise.all(texts.map((text) => node.groups.proposeToGroup(group, utf8Encode(text)))));
}

function numbered(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, at) => `${prefix}${at}`);
}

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

describe('snapshots and compaction', () => {
  test('the log is compacted by policy, and a restart applies only the entries after the snapshot', async () => {
    const world = await RaftWorld.of(1, [1], { snapshotting: SMALL });
    const node = world.node(1);
    node.groups.campaign(1);
    await world.until(() => node.leads(1));
    const texts = numbered('t', 100);
    for (const text of texts) await proposeAll(world, node, 1, [text]);
    await world.until(() => node.groups.status(1).firstIndex > 60);
    const { index } = node.groups.snapshotMetadata(1)!;
    expect(node.groups.set.get(1)!.log.length).toBeLessThanOrEqual(30);
    node.crash();
    await node.start();
    expect(node.machine(1).restores).toBe(1);
    expect(node.groups.status(1).appliedIndex).toBe(index);
    node.groups.campaign(1);
    await world.until(() => node.machine(1).applied.length === 100);
    expect(node.machine(1).texts).toEqual(texts);
    expect(node.machine(1).batches.reduce((a, b) => a + b, 0)).toBeLessThan(40);
  });

  test('a follower behind the compacted log gets one snapshot, then entries', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: SMALL });
    const leader = await world.elect(1, 1);
    world.node(3).crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    await world.until(() => leader.groups.status(1).firstIndex > 50);
    const watcher = leader.groups.status(1).lastIndex;
    await world.node(3).start();
    const reached = world.node(3).groups.waitApplied(1, watcher);
    expect(await world.settle(reached)).toBe('reached');
    expect(world.node(3).machine(1).restores).toBe(1);
    await proposeAll(world, leader, 1, ['after']);
    await world.until(() => world.node(3).machine(1).texts.includes('after'));
    expect(world.node(3).machine(1).applied).toEqual(leader.machine(1).applied);
    await world.until(() => leader.groups.progress(1)?.get(3)?.state === 'replicate');
    await world.virtual.advance(1_000);
    expect(world.node(3).machine(1).restores).toBe(1);
  });

  test('a snapshot that arrives during a slow restore is not overwritten by the older one', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: SMALL });
    const leader = await world.elect(1, 1);
    const follower = world.node(3);
    const machine = follower.machine(1);
    const restore = machine.restore.bind(machine);
    const slow = Promise.withResolvers<void>();
    let restores = 0;
    machine.restore = async (chunks) => {
      if (restores++ > 0) return restore(chunks);
      const pieces: Uint8Array[] = [];
      for await (const chunk of chunks) pieces.push(chunk);
      await slow.promise;
      return restore(pieces as never);
    };
    for (const name of ['a', 'b', 'c']) {
      world.network.isolate(3);
      for (let round = 0; round < 3; round++) await proposeAll(world, leader, 1, numbered(`${name}${round}-`, 20));
      await world.until(() => leader.groups.status(1).firstIndex > follower.groups.status(1).lastIndex + 1);
      world.network.heal();
      await world.virtual.advance(2_000);
    }
    slow.resolve();
    await proposeAll(world, leader, 1, ['after']);
    await world.virtual.advance(1_000);
    expect(machine.applied).toEqual(leader.machine(1).applied);
    // The second snapshot was replaced before its turn.
    expect(restores).toBe(2);
  });

  test('an installed snapshot survives a restart of the follower', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: SMALL });
    const leader = await world.elect(1, 1);
    world.node(3).crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    await world.node(3).start();
    await world.until(() => world.node(3).machine(1).restores === 1);
    await world.until(() => world.node(3).machine(1).applied.length === 100);
    world.node(3).crash();
    await world.node(3).start();
    await world.until(() => world.node(3).machine(1).applied.length === 100);
    expect(world.node(3).machine(1).applied).toEqual(leader.machine(1).applied);
  });

  test('a failed snapshot read is retried during installation and restart, and persistent failure stops the group', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: SMALL });
    const leader = await world.elect(1, 1);
    const behind = world.node(3);
    behind.crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    behind.snapshots.failingReads = 3;
    await behind.start();
    await world.until(() => behind.machine(1).applied.length === 100);
    expect([behind.snapshots.failingReads, behind.machine(1).restores]).toEqual([0, 1]);
    behind.crash();
    behind.snapshots.failingReads = 3;
    await behind.start();
    await world.until(() => behind.machine(1).applied.length === 100);
    behind.crash();
    behind.snapshots.failingReads = 1_000;
    await behind.start();
    expect(behind.groups.status(1).stopped).toContain('a bad read');
  });

  test('a crash between storing a received snapshot and logging it is repaired at the next start', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: SMALL });
    const leader = await world.elect(1, 1);
    world.node(3).crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    await world.node(3).start();
    world.node(3).log.stalled = true;
    await world.until(() => world.node(3).snapshots.contents.has(1));
    await world.virtual.advance(50);
    expect(world.node(3).machine(1).restores).toBe(0);
    world.node(3).crash();
    for (const id of [1, 2]) world.network.cut(id, 3);
    await world.node(3).start();
    expect(world.node(3).machine(1).restores).toBe(1);
    expect(world.node(3).groups.status(1).appliedIndex).toBeGreaterThan(50);
    world.network.heal();
    await world.until(() => world.node(3).machine(1).applied.length === 100);
    expect(world.node(3).machine(1).applied).toEqual(leader.machine(1).applied);
  });

  test('an interrupted snapshot transfer resumes at its offset', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: { ...SMALL, chunkBytes: 1000 } });
    const leader = await world.elect(1, 1);
    for (const node of world.running) node.machine(1).ballast = 50_000;
    world.node(3).crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    await world.node(3).start();
    const offsets: number[] = [];
    let breaks = 0;
    world.node(3).snapshots.beforeWrite = (_group, offset) => {
      offsets.push(offset);
      if (offset > 20_000 && breaks === 0) {
        breaks++;
        world.network.breakStreams();
      }
    };
    await world.until(() => world.node(3).machine(1).restores === 1);
    expect(breaks).toBe(1);
    expect(offsets.filter((offset) => offset === 0)).toHaveLength(1);
    expect(offsets).toEqual([...offsets].sort((a, b) => a - b));
    await world.until(() => world.node(3).machine(1).applied.length === 100);
  });

  test('a group that is removed while it receives a snapshot is gone at once', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: { ...SMALL, chunkBytes: 1000, bytesPerSecond: 20_000 } });
    const leader = await world.elect(1, 1);
    for (const node of world.running) node.machine(1).ballast = 50_000;
    world.node(3).crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    await world.node(3).start();
    await world.until(() => (world.node(3).snapshots.partials.get(1)?.bytes.length ?? 0) > 10_000);
    const at = world.virtual.now();
    await world.settle(world.node(3).groups.removeGroup(1));
    expect(world.virtual.now() - at).toBeLessThan(50);
    expect([world.node(3).snapshots.partials.size, world.node(3).snapshots.contents.size]).toEqual([0, 0]);
  });

  test('a corrupt chunk is rejected, and the transfer is retried', async () => {
    const world = await RaftWorld.of(3, [1], { snapshotting: { ...SMALL, chunkBytes: 1000 } });
    const leader = await world.elect(1, 1);
    world.node(3).crash();
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    let damages = 0;
    world.network.damage = (bytes) => {
      if (bytes.length < 500 || damages > 0) return bytes;
      damages++;
      const damaged = bytes.slice();
      damaged[100] = (damaged[100] ?? 0) ^ 1;
      return damaged;
    };
    await world.node(3).start();
    await world.until(() => world.node(3).machine(1).applied.length === 100);
    expect(damages).toBe(1);
    expect(world.node(3).machine(1).applied).toEqual(leader.machine(1).applied);
    expect(leader.data.metrics.errors.snapshot).toBeGreaterThan(0);
  });

  test('a snapshot carries the configuration at its index, and is not sent to a member that was added later', async () => {
    const world = await RaftWorld.of(1, [1], { snapshotting: SMALL });
    const leader = world.node(1);
    leader.groups.campaign(1);
    await world.until(() => leader.leads(1));
    for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
    await world.until(() => leader.groups.status(1).firstIndex > 50);
    expect(leader.groups.snapshotMetadata(1)?.confState).toMatchObject({ voters: [1], learners: [] });
    await world.node(2).start([{ group: 1, incarnation: 0, founders: undefined }]);
    await world.settle(leader.groups.proposeConfChange(1, change(ConfChangeType.AddLearnerNode, 2)));
    await world.until(() => world.node(2).machine(1).applied.length === 100);
    expect(world.node(2).groups.snapshotMetadata(1)?.confState).toMatchObject({ voters: [1], learners: [2] });
    expect(world.node(2).groups.status(1)).toMatchObject({ members: [1], learners: [2] });
  });

  test('a requested snapshot is durable when the call resolves', async () => {
    const world = await RaftWorld.of(1, [1]);
    const node = world.node(1);
    node.groups.campaign(1);
    await world.until(() => node.leads(1));
    await proposeAll(world, node, 1, ['a', 'b']);
    const mark = await world.settle(node.data.snapshotNow(1));
    expect(mark.index).toBe(node.groups.status(1).appliedIndex);
    node.crash();
    await node.start();
    expect(node.machine(1).texts).toEqual(['a', 'b']);
    expect(await world.outcome(node.data.snapshotNow(9))).toMatchObject({ code: 'GroupNotFound' });
  });

  test('a missing snapshot file stops only its own group at start', async () => {
    const world = await RaftWorld.of(1, [1, 2], { snapshotting: SMALL });
    const node = world.node(1);
    node.groups.campaignAll();
    await world.until(() => node.leads(1) && node.leads(2));
    await proposeAll(world, node, 1, numbered('x', 100));
    await world.until(() => node.groups.snapshotMetadata(1) !== undefined);
    await world.virtual.advance(100);
    node.crash();
    node.snapshots.contents.delete(1);
    await node.start();
    expect(node.groups.status(1).stopped).toMatch(/StorageCorrupt/);
    node.groups.campaign(2);
    await world.until(() => node.leads(2));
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
  expect(() => leader.groups.addGroup(7, [1])).toThrowError(/Shutdown/);
});
