import { ConfChangeType } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { change, numbered, proposeAll } from './world/proposals.js';
import { RaftWorld } from './world/raft-world.js';

const SMALL = { policy: { entriesMax: 20, bytesMax: 1 << 30, keepEntries: 5, keepBytes: 1 << 30 } };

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
