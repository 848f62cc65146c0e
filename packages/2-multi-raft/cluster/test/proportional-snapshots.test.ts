import { expect, test } from 'vitest';
import { logAllowance } from '../src/host/snapshot/snapshot-policy.js';
import { numbered, proposeAll } from './world/proposals.js';
import { RaftWorld } from './world/raft-world.js';

const POLICY = { entriesMax: 20, bytesMax: 1 << 30, keepEntries: 5, keepBytes: 1 << 30, logPercent: 50 };

/** Three nodes, each with a snapshot of a little over 40,000 bytes. `write` proposes commands of 100 bytes. */
async function withLargeState({ limits = {} } = {}) {
  const world = await RaftWorld.of(3, [1], { limits, snapshotting: { policy: POLICY } });
  const leader = await world.elect(1, 1);
  const write = async (count: number): Promise<void> => {
    for (let at = 0; at < count; at += 10) await proposeAll(world, leader, 1, numbered(`${at}-`.padStart(99), 10));
  };
  const snapshotIndex = (id: number): number => world.node(id).groups.snapshotMetadata(1)?.index ?? 0;
  const inMemory = (id: number): number => world.node(id).groups.set.get(1)!.log.length;
  /** Returns how many snapshots the node restored, its own included. */
  const restart = async (id: number): Promise<number> => {
    const node = world.node(id);
    await node.start();
    await world.until(() => node.machine(1).applied.length === leader.machine(1).applied.length);
    expect(node.machine(1).applied).toEqual(leader.machine(1).applied);
    return node.machine(1).restores;
  };
  for (const id of [1, 2, 3]) world.node(id).machine(1).ballast = 40_000;
  await write(20);
  await world.virtual.advance(1_000);
  return { world, write, snapshotIndex, inMemory, restart, first: snapshotIndex(1) };
}

test('a snapshot waits until the log has half the size of the last one (thesis 5.1.2)', async () => {
  const { world, write, snapshotIndex, first } = await withLargeState();
  await write(200);
  expect(snapshotIndex(1)).toBe(first);
  await write(30);
  await world.until(() => snapshotIndex(1) > first + 200);
});

test('memory holds the tail of the log, and a restart finds the rest on the disk', async () => {
  const { world, write, inMemory, restart } = await withLargeState();
  await write(150);
  expect(Math.max(...[1, 2, 3].map(inMemory))).toBeLessThanOrEqual(20);
  world.node(2).crash();
  expect(await restart(2)).toBe(1);
});

test.each([150, 250])('a follower that briefly falls %i entries behind needs no snapshot', async (count) => {
  const { world, write, restart } = await withLargeState();
  world.node(3).crash();
  await write(count);
  expect(await restart(3)).toBe(1);
});

test('no entries are held for a follower that is down, and it gets a new snapshot when it returns', async () => {
  const { world, write, inMemory, restart, snapshotIndex, first } = await withLargeState();
  world.node(3).crash();
  for (let round = 0; round < 3; round++) {
    await world.virtual.advance(3_000);
    await write(50);
  }
  expect(inMemory(1)).toBeLessThanOrEqual(20);
  expect(await restart(3)).toBe(2);
  expect(snapshotIndex(3)).toBe(first + 150);
});

test('the logs that a restart reads stay within half of the budget of the node', () => {
  const budget = { entries: 80, bytes: 800 };
  expect([1_000, 3_000].map((bytes) => logAllowance(50, bytes, 4_000, budget))).toEqual([
    { entries: 10, bytes: 100 },
    { entries: 30, bytes: 300 },
  ]);
});

test('an idle group takes a snapshot of a long log, so that a restart need not replay it', async () => {
  const { world, write, snapshotIndex, first } = await withLargeState();
  await write(20);
  await world.virtual.advance(5_000);
  expect(snapshotIndex(1)).toBe(first);
  await write(10);
  expect(snapshotIndex(1)).toBe(first);
  await world.virtual.advance(5_000);
  expect([1, 2, 3].map(snapshotIndex)).toEqual(Array(3).fill(world.node(1).groups.status(1).appliedIndex));
});

test('the log keeps what the core has not counted as applied, which a campaign during a replay reads', async () => {
  const { world, write } = await withLargeState({ limits: { applyEntriesMax: 10 } });
  const node = world.node(2);
  node.crash();
  await write(150);
  await node.start();
  const [group, machine] = [node.groups.set.get(1)!, node.machine(1)];
  machine.onApply = () => {
    if (machine.applied.length < 80) return;
    machine.onApply = undefined;
    // As the election timer does. The host's own `campaign` waits until all is applied.
    node.runtime.nextTurn(() => group.guarded(() => group.raw.campaign()));
  };
  await world.virtual.advance(1_000);
  expect(node.groups.status(1).stopped).toBeUndefined();
  expect(node.machine(1).applied).toEqual(world.node(1).machine(1).applied);
});
