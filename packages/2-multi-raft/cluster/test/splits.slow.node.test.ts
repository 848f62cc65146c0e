import { utf8Encode } from '@flotilla/bytes/internal';
import { openStorage } from '@flotilla/storage';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { SessionStateMachine, type StateMachine } from '../src/index.js';
import { ClusterRecovery } from '../src/internal.js';
import { copyOfKeyedSessionLayer } from './second-copy.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { RecordingMachine } from './world/recording-machine.js';

const withSessions = (machine: RecordingMachine): StateMachine => new SessionStateMachine(machine);

/** Three nodes with one data group, which has a command of each of the vShards 0 to 3. */
async function started(wrap = withSessions) {
  const world = new ClusterWorld({ wrap, config: { numGroups: 1, compaction: { entries: 1 } } });
  const nodes = await world.startCluster('a', 'b', 'c');
  await world.virtual.advance(5_000);
  for (const vshard of [0, 1, 2, 3]) {
    const command = encodeSessionEnvelope({ kind: 'bare', command: utf8Encode(String(vshard)) });
    await world.settle(world.leader(1)!.node.proposeToVshard(vshard, command));
  }
  await world.virtual.advance(100);
  return { world, nodes };
}

/** Begins a split, and cuts the power of all nodes `ms` after it was decided. */
async function interrupted(ms: number) {
  const { world, nodes } = await started();
  const { node } = world.leader(0)!;
  node.split(1).catch(() => undefined);
  await world.until(() => nodes.every((each) => each.node.routing().groups.has(2)));
  await world.virtual.advance(ms);
  for (const each of nodes) each.crash('none');
  return { world, nodes };
}

function expectSplit({ node, machines }: ClusterWorldNode) {
  expect(node.pendingSplits()).toEqual([]);
  expect(node.routing().vshards.slice(0, 4)).toEqual([1, 2, 1, 2]);
  expect([1, 2].map((group) => machines.get(group)?.texts.join())).toEqual(['0,2', '1,3']);
  expect((node.stateMachine(1) as SessionStateMachine).heldFork).toBeUndefined();
}

const MOMENTS = [0, 1, 2, 3, 5, 8, 12, 16, 20, 24, 28, 50];

test('a state machine with fork is split, and every node reports it', async () => {
  const { world, nodes } = await started();
  await world.settle(nodes[2]!.node.split(1));
  await world.virtual.advance(1_000);
  for (const node of nodes) {
    expectSplit(node);
    expect(node.eventsNamed('split.ended')).toEqual([{ name: 'split.ended', group: 1, child: 2, vshards: 512 }]);
  }
});

test('a SessionStateMachine from a second copy of the package is split too', async () => {
  const Copy = await copyOfKeyedSessionLayer();
  const { world, nodes } = await started((machine) => new Copy(machine));
  await world.settle(nodes[2]!.node.split(1));
  await world.virtual.advance(1_000);
  nodes.forEach(expectSplit);
});

/** Takes three steps to prepare, and hands the child's state over from memory. */
function preparing(machine: RecordingMachine): StateMachine {
  const fork = machine.fork.bind(machine);
  let stepsLeft = 3;
  return withSessions(
    Object.assign(machine, {
      prepareFork: () => --stepsLeft > 0,
      fork(split: { readonly vshards: readonly number[] }) {
        const applied = machine.applied.filter(({ text }) => split.vshards.includes(Number(text)));
        const handOver = (child: RecordingMachine) => stepsLeft === 0 && Boolean(Object.assign(child, { applied }));
        return { ...fork(split), handOver };
      },
    }),
  );
}

test('a prepared child group starts from memory, and from its snapshot after a restart', async () => {
  const { world, nodes } = await started(preparing);
  await world.settle(nodes[2]!.node.split(1));
  await world.virtual.advance(1_000);
  nodes.forEach(expectSplit);
  expect(nodes.map(({ machines }) => machines.get(2)?.restores)).toEqual([0, 0, 0]);
  for (const node of nodes) node.crash('none');
  for (const node of nodes) await node.start();
  await world.virtual.advance(10_000);
  nodes.forEach(expectSplit);
});

test('a group without sessions is not split', async () => {
  const { world, nodes } = await started((machine) => machine);
  await expect(world.settle(nodes[0]!.node.split(1))).rejects.toMatchObject({
    code: 'InvalidArgument',
    message: expect.stringContaining('SessionStateMachine'),
  });
  expect(nodes[0]!.node.routing().groups.size).toBe(2);
});

test.each(MOMENTS)('a split continues after a power cut at %i ms', async (ms) => {
  const { world, nodes } = await interrupted(ms);
  for (const node of nodes) await node.start();
  await world.virtual.advance(10_000);
  nodes.forEach(expectSplit);
});

test.each(MOMENTS)('a recovery from one node finishes a split that stopped at %i ms', async (ms) => {
  const { world, nodes } = await interrupted(ms);
  const survivor = nodes[ms % nodes.length]!;
  const runtime = world.virtual.createRuntime();
  const storage = await world.settle(openStorage({ files: survivor.files, runtime }));
  const stateMachine = () => withSessions(new RecordingMachine());
  const recovery = await world.settle(ClusterRecovery.open({ storage, runtime, stateMachine }));
  await world.settle(recovery.recover());
  await world.settle(storage.close());
  await survivor.start();
  await world.allReady(survivor);
  expectSplit(survivor);
});
