import { utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { RaftWorld } from './world/raft-world.js';

describe('reads', () => {
  test('all reads in one loop turn share one ReadIndex', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    await world.virtual.advance(100);
    const { messagesSent } = leader.data.metrics;
    const indexes = await world.settle(Promise.all(Array.from({ length: 50 }, () => leader.groups.readIndex(1))));
    expect(new Set(indexes).size).toBe(1);
    expect(leader.data.metrics.messagesSent - messagesSent).toBeLessThan(8);
  });

  test('a linearizable read on a follower sees what was acknowledged before it', async () => {
    const world = await RaftWorld.of(3, [1]);
    const leader = await world.elect(1, 1);
    await world.settle(leader.groups.proposeToGroup(1, utf8Encode('a')));
    const follower = world.node(2);
    const index = await world.settle(follower.groups.readIndex(1));
    expect(follower.groups.status(1).appliedIndex).toBeGreaterThanOrEqual(index);
    expect(follower.machine(1).texts).toEqual(['a']);
  });

  test('a partitioned leader confirms no read, and fails the reads when it steps down', async () => {
    const world = await RaftWorld.of(3, [1]);
    const old = await world.elect(1, 1);
    world.network.isolate(1);
    const read = world.outcome(old.groups.readIndex(1));
    expect(await read).toMatchObject({ code: 'NotLeader' });
    const next = await world.awaitLeader(1);
    expect(next.id).not.toBe(1);
    await world.settle(next.groups.readIndex(1));
  });

  test('a read is retried if its message is lost', async () => {
    const world = await RaftWorld.of(3, [1]);
    await world.elect(1, 1);
    let losses = 0;
    const { faults } = world.network;
    faults.lost = () => losses++ < 1;
    const index = await world.settle(world.node(3).groups.readIndex(1));
    expect(losses).toBeGreaterThan(1);
    expect(index).toBeGreaterThan(0);
  });

  test('without a known leader, a read fails at once', async () => {
    const world = await RaftWorld.of(3, [1]);
    expect(await world.outcome(world.node(2).groups.readIndex(1))).toMatchObject({
      code: 'NotLeader',
      details: { group: 1 },
    });
  });
});

test('a follower read completes even if the follower retries before each response arrives (thesis, section 6.4)', async () => {
  const world = new ClusterWorld({ config: { numGroups: 1 } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.until(() => world.settled(3));
  const leader = world.leader(1) as ClusterWorldNode;
  const follower = nodes.find((node) => node !== leader) as ClusterWorldNode;
  const { index } = await world.settle(leader.node.proposeToGroup(1, utf8Encode('x')));
  // A read takes four hops, and is retried after 200 ms.
  world.network.setLatency(100);
  expect(await world.settle(follower.node.readIndex(1), 500)).toBeGreaterThanOrEqual(index);
});
