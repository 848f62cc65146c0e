import { ConfChangeType } from '@flotilla/raft-core';
import { describe, expect, test } from 'vitest';
import { Members } from './world/disk-members.js';
import { change, numbered, proposeAll } from './world/proposals.js';
import { RaftWorld, type RaftWorldOptions } from './world/raft-world.js';

const policy = { entriesMax: 20, bytesMax: 1 << 30, keepEntries: 5, keepBytes: 1 << 30 };
const broken = (): never => {
  throw new Error('ENOSPC');
};
const forever = (): Promise<never> => new Promise(() => undefined);

/** A group in memory that node 1 leads. Its log is compacted. */
async function compacted(count: number, options: RaftWorldOptions = {}) {
  const failedAtMs: number[] = [];
  const world: RaftWorld = await RaftWorld.of(count, [1], {
    ...options,
    snapshotting: { policy, chunkBytes: 1_000, ...options.snapshotting },
    observer: () => ({ snapshotSent: (_group, _peer, error) => error && failedAtMs.push(world.virtual.now()) }),
  });
  const leader = await world.elect(1, 1);
  for (const node of world.running) node.machine(1).ballast = 20_000;
  for (let round = 0; round < 5; round++) await proposeAll(world, leader, 1, numbered(`r${round}-`, 20));
  await world.virtual.advance(1_000);
  /** Adds node 9, which needs a snapshot that lists it. */
  const addLearner = async (): Promise<void> => {
    await world.node(9).start([{ group: 1, incarnation: 0, founders: undefined }]);
    await world.settle(leader.groups.proposeConfChange(1, change(ConfChangeType.AddLearnerNode, 9)));
  };
  const caughtUp = (): Promise<unknown> => world.until(() => world.node(9).machine(1).applied.length >= 100, 120_000);
  return { world, leader, failedAtMs, addLearner, caughtUp };
}

describe('a leader in memory that cannot take the snapshot for a peer', () => {
  test('goes on serving, and tries again with growing pauses', async () => {
    const { world, leader, failedAtMs, addLearner, caughtUp } = await compacted(1);
    const machine = leader.machine(1);
    const snapshot = machine.snapshot.bind(machine);
    machine.snapshot = broken;
    await addLearner();
    await world.virtual.advance(120_000);
    expect(failedAtMs).toHaveLength(11);
    await proposeAll(world, leader, 1, ['still served']);
    machine.snapshot = snapshot;
    await caughtUp();
  });

  test.each([
    ['fails', broken],
    [
      'hangs',
      () => ({ read: () => ({ [Symbol.asyncIterator]: () => ({ next: forever }) }), release: () => undefined }),
    ],
  ])('lets another voter lead if its snapshot %s', async (_, snapshot) => {
    const { world, leader, addLearner, caughtUp } = await compacted(3, { snapshotting: { stallTimeoutMs: 200 } });
    leader.machine(1).snapshot = snapshot;
    await addLearner();
    await caughtUp();
    expect(world.running.map(({ groups }) => groups.status(1).stopped)).toEqual(Array(4).fill(undefined));
    expect(leader.leads(1)).toBe(false);
  });

  test('waits for a snapshot that is slow, but grows', async () => {
    const { world, leader, failedAtMs, addLearner, caughtUp } = await compacted(3, {
      snapshotting: { stallTimeoutMs: 50 },
    });
    leader.snapshots.beforeWrite = () => new Promise((resolve) => leader.runtime.setTimer(200, resolve));
    await addLearner();
    await caughtUp();
    expect([failedAtMs, world.node(1).leads(1)]).toEqual([[], true]);
  });
});

test('a stored snapshot that cannot be read is taken anew, although nothing was applied since', async () => {
  const { world, leader, failedAtMs, addLearner, caughtUp } = await compacted(1);
  await addLearner();
  leader.snapshots.failingReads = 1;
  await world.until(() => failedAtMs.length > 0);
  const [unreadable] = leader.snapshots.contents.get(1)?.slice(-1) ?? [];
  await caughtUp();
  const renewed = leader.snapshots.contents.get(1)?.at(-1);
  expect([renewed === unreadable, renewed?.stored.index]).toEqual([false, unreadable?.stored.index]);
});

test('a leader whose transfer breaks again and again, but advances, stays the leader', async () => {
  const { world, leader, failedAtMs, addLearner, caughtUp } = await compacted(3, {
    snapshotting: { stallTimeoutMs: 200 },
  });
  await addLearner();
  let writes = 0;
  const { snapshots, runtime } = world.node(9);
  snapshots.beforeWrite = () => (++writes % 2 === 0 ? new Promise((go) => runtime.setTimer(250, go)) : undefined);
  await caughtUp();
  expect(failedAtMs.length).toBeGreaterThan(5);
  expect(leader.leads(1)).toBe(true);
});

describe('a replica on disk whose snapshot cannot be read', () => {
  test('goes on serving while a peer waits to be rebuilt', async () => {
    const world = await Members.started();
    await world.node(3).stop();
    world.disk(3).folders.delete(1);
    for (const id of [1, 2]) world.disk(id).before = (step) => step === 'read' && broken();
    await world.start(3);
    await world.virtual.advance(20_000);
    await world.write(25);
    expect(world.failures).toHaveLength(1);
    world.failures.length = 0;
    world.disk(2).before = () => undefined;
    await world.until(() => world.node(3).node.status().stopped === undefined, 120_000);
    await world.caughtUp(3);
    expect(world.snapshotFiles).toEqual([]);
  });

  test('lets another voter lead, and send the snapshot', async () => {
    const world = await Members.started();
    await world.leaveBehind();
    world.disk(1).before = (step) => step === 'read' && broken();
    await world.start(3);
    await world.caughtUp(3);
    expect(world.node(3).node.status().leader).toBe(2);
  });
});
