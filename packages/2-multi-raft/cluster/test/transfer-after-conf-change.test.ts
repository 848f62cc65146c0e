import { ConfChangeType } from '@flotilla/raft-core';
import { expect, test } from 'vitest';
import { RaftWorld } from './world/raft-world.js';

/** Node 1 transfers leadership to node 2, which has a conf change in its log and needs `lagMs` to apply it. */
async function transferToLaggingNode(lagMs: number) {
  const world = await RaftWorld.of(3, [1]);
  const leader = await world.elect(1, 1);
  await world.virtual.advance(200);
  const { log } = world.node(2);
  // A change is applied once its commit index is durable. That write has no entries.
  log.delay = () => (log.batches.at(-1)?.some(({ entries = [] }) => entries.length > 0) ? 2 : lagMs);
  const change = { kind: 'v1', type: ConfChangeType.AddLearnerNode, nodeId: 4, context: new Uint8Array(0) } as const;
  await world.settle(leader.groups.proposeConfChange(1, change));
  const { term } = leader.groups.status(1);
  const transfer = leader.groups.transferLeadership(1, 2);
  log.delay = () => 2;
  return { world, leader, term, transfer };
}

test('a transfer target campaigns as soon as it has applied a pending conf change', async () => {
  const { world, transfer } = await transferToLaggingNode(50);
  await world.virtual.settle(transfer, { deadlineMs: 100 });
  expect(world.node(2).groups.status(1).role).toBe('leader');
});

test('a transfer target that applies the conf change too late does not disrupt the leader', async () => {
  const { world, leader, term, transfer } = await transferToLaggingNode(2_000);
  await expect(world.settle(transfer)).rejects.toMatchObject({ code: 'Timeout' });
  await world.virtual.advance(3_000);
  expect(world.node(2).groups.status(1)).toMatchObject({ term, appliedIndex: leader.groups.status(1).appliedIndex });
});
