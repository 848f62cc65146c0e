import { utf8Encode } from '@flotilla/bytes/internal';
import { createMessage, MessageType } from '@flotilla/raft-core';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { onlyVoters } from '../src/host/snapshot/staged-snapshot.js';
import { SessionStateMachine } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { RaftWorld } from './world/raft-world.js';
import { RecordingMachine } from './world/recording-machine.js';

/** One data group with a command of each of the vShards 0 to 3. `bug.in` names the method that throws on all nodes. */
async function started(...names: string[]) {
  const bug: { in?: 'apply' | 'fork' | undefined } = {};
  const world = new ClusterWorld({
    config: { numGroups: 1, rebalanceIntervalMs: 0 },
    wrap(machine) {
      const check = (method: typeof bug.in): void => {
        if (bug.in === method) throw new Error('a bug');
      };
      const fork = machine.fork.bind(machine);
      machine.onApply = () => check('apply');
      machine.fork = (split) => (check('fork'), fork(split));
      return new SessionStateMachine(machine);
    },
  });
  const nodes = await world.startCluster(...names);
  await world.virtual.advance(5_000);
  const write = (vshard: number): Promise<unknown> => {
    const command = encodeSessionEnvelope({ kind: 'bare', command: utf8Encode(String(vshard)) });
    return world.settle(world.leader(1)!.node.proposeToVshard(vshard, command));
  };
  for (const vshard of [0, 1, 2, 3]) await write(vshard);
  return { world, nodes, bug, write };
}

/** Begins a split whose fork throws. Each node then has a stopped parent and an empty child. */
async function stoppedInFork(...names: string[]) {
  const { world, nodes, bug } = await started(...names);
  bug.in = 'fork';
  nodes[0]!.node.split(1).catch(() => undefined);
  await world.virtual.advance(5_000);
  const stopped = nodes.filter(({ node }) => node.groupStatus(1).stopped !== undefined);
  expect(stopped.length * 2).toBeGreaterThan(nodes.length);
  for (const { node } of stopped) expect(node.groupStatus(2).lastIndex).toBe(0);
  bug.in = undefined;
  return { world, nodes };
}

async function expectSplit(world: ClusterWorld, nodes: readonly ClusterWorldNode[]): Promise<void> {
  await world.until(() => nodes.every(({ node }) => node.pendingSplits().length === 0), 60_000);
  await world.virtual.advance(10_000);
  for (const { machines } of nodes) {
    expect([1, 2].map((group) => machines.get(group)?.texts.join())).toEqual(['0,2', '1,3']);
  }
}

test('a group that has stopped is not split', async () => {
  const { world, nodes, bug, write } = await started('a', 'b', 'c');
  bug.in = 'apply';
  await write(0).catch(() => undefined);
  await world.virtual.advance(3_000);
  const { node } = nodes[0]!;
  await expect(world.settle(node.split(1))).rejects.toMatchObject({ code: 'NotReady' });
  await expect(world.settle(node.migrate(0, node.nodeId))).rejects.toMatchObject({ code: 'NotReady' });
  expect(node.routing().groups.size).toBe(2);
});

test.each([[['a']], [['a', 'b', 'c']]])('a split whose fork has thrown ends once that works: %j', async (names) => {
  const { world, nodes } = await stoppedInFork(...names);
  await expectSplit(world, nodes);
});

test('empty children that a start finds take the fork, and keep it through a power cut', async () => {
  const { world, nodes } = await stoppedInFork('a', 'b', 'c');
  for (let starts = 0; starts < 2; starts++) {
    for (const node of nodes) node.crash('none');
    for (const node of nodes) await node.start();
    await expectSplit(world, nodes);
  }
});

test('an empty replica keeps its vote when it takes a first snapshot, and one with a log takes none', async () => {
  const world = new RaftWorld({ keepsVotes: true });
  const node = world.node(1);
  const spec = { group: 1, incarnation: 0, founders: undefined };
  await node.start([spec]);
  node.groups.set
    .get(1)!
    .step(createMessage({ type: MessageType.Vote, from: 2, to: 1, term: 7, index: 1, logTerm: 1 }));
  node.groups.set.get(1)!.wake();
  await world.virtual.advance(10);
  for (const index of [1, 5]) {
    const mark = { index, term: 1, confState: onlyVoters([1, 2, 3]) };
    await world.settle(node.data.firstSnapshots.fill(spec, { mark, state: new RecordingMachine().snapshot() }));
  }
  node.crash();
  await node.start();
  expect(node.groups.set.get(1)!.log.hardState).toEqual({ term: 7, vote: 2, commit: 1 });
});
