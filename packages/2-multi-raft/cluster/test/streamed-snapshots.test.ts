import { delay } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import type { PinnedSnapshot } from '../src/index.js';
import { MachineDisk } from './world/disk-machine.js';
import { numbered, proposeAll } from './world/proposals.js';
import { RaftWorld } from './world/raft-world.js';
import { RecordingMachine } from './world/recording-machine.js';

const policy = { entriesMax: 10, bytesMax: 1e6, keepEntries: 2, keepBytes: 1e6, logPercent: 0 };
const MIB = 1_048_576;

/** A machine on disk that may run ahead. It does not outlive its process. */
class AheadMachine extends RecordingMachine {
  snapshots = 0;
  pins = 0;
  restoredBytes = 0;
  readonly runningAhead = {
    pinCheckpoint: () => () => Promise.resolve(),
    partialSnapshots: {
      baseOf: () => Promise.resolve(0),
      restoredBytes: () => this.restoredBytes,
      since: <T>(_base: number, pin: () => T) => pin(),
    },
    wantsShortLog: false,
    fileEntries: 0,
  };
  open = () => Promise.resolve(undefined);
  checkpoint = () => Promise.resolve();
  close = () => Promise.resolve();

  override snapshot(): PinnedSnapshot {
    this.snapshots++;
    this.pins++;
    return {
      ...super.snapshot(),
      release: () => {
        this.pins--;
      },
    };
  }
}

/** Node 3 is cut off, and needs a snapshot of each group. Each takes about a second to send. */
async function withNodeBehind(groups = [1], keepEntries = policy.keepEntries, nodeBytesMax = 1_024 * MIB) {
  const freeBytes = new Map<number, number>();
  const usageOf = (node: number) => async () => ({ freeBytes: freeBytes.get(node) ?? 1e12, groupBytes: new Map() });
  const world = await RaftWorld.of(3, groups, {
    snapshotting: { policy: { ...policy, keepEntries }, nodeBytesMax, chunkBytes: 1_000, bytesPerSecond: 50_000 },
    machine: () => new AheadMachine(),
    machineFolders: (node) => Object.assign(new MachineDisk(), { usage: usageOf(node) }),
  });
  const [leader, behind] = [world.node(1), world.node(3)];
  const source = (group = 1) => leader.machine(group) as AheadMachine;
  const write = async (rounds: number, group = 1, text = 'x'): Promise<void> => {
    for (let round = 0; round < rounds; round++) await proposeAll(world, leader, group, numbered(text, 10));
  };
  for (const group of groups) await world.elect(1, group);
  world.network.isolate(3);
  await world.virtual.advance(3_000);
  for (const group of groups) {
    source(group).ballast = 100_000;
    await write(4, group);
  }
  const caughtUp = async (group = 1): Promise<void> => {
    await world.until(() => behind.machine(group).applied.length === source(group).applied.length);
    expect(behind.machine(group).applied).toEqual(source(group).applied);
    await world.until(() => source(group).pins === 0);
  };
  const halfway = () => world.until(() => (behind.snapshots.partials.get(1)?.bytes.length ?? 0) > 60_000);
  return { world, leader, behind, source, write, caughtUp, halfway, freeBytes };
}

test('a sender without free space stores no copy, and takes checkpoints during the transfer', async () => {
  const { world, leader, source, write, caughtUp, halfway, freeBytes } = await withNodeBehind();
  freeBytes.set(1, 0);
  leader.snapshots.beforeWrite = () => expect.unreachable();
  world.network.heal();
  await halfway();
  const before = leader.groups.snapshotMetadata(1)!.index;
  await write(3);
  expect(leader.groups.snapshotMetadata(1)!.index).toBeGreaterThan(before);
  await caughtUp();
  expect(source().snapshots).toBe(1);
});

test('a broken transfer resumes where it has stopped', async () => {
  const { world, behind, source, write, caughtUp, halfway } = await withNodeBehind();
  const offsets: number[] = [];
  behind.snapshots.beforeWrite = (_group, offset) => void offsets.push(offset);
  world.network.heal();
  await halfway();
  world.network.isolate(3);
  await write(3);
  world.network.heal();
  await caughtUp();
  expect([source().snapshots, new Set(offsets).size]).toEqual([1, offsets.length]);
});

test('the snapshot of a broken transfer is released if its peer does not return', async () => {
  const { world, source, halfway } = await withNodeBehind();
  world.network.heal();
  await halfway();
  world.network.isolate(3);
  await world.virtual.advance(70_000);
  expect(source().pins).toBe(0);
});

test('a peer whose acknowledgement is late gets no second snapshot', async () => {
  const { world, behind, source, write, caughtUp, halfway } = await withNodeBehind();
  await proposeAll(world, world.node(1), 1, ['after the checkpoint']);
  world.network.heal();
  await halfway();
  behind.log.delay = () => 400;
  for (let round = 0; round < 30; round++) {
    await write(1);
    await world.virtual.advance(100);
  }
  await caughtUp();
  expect(source().snapshots).toBe(1);
});

test('a transfer keeps more log than the share of its group', async () => {
  const { world, leader, source, caughtUp, halfway } = await withNodeBehind(
    Array.from({ length: 16 }, (_, at) => at + 1),
    2,
    4 * MIB,
  );
  world.network.heal();
  await halfway();
  for (let count = 0; count < 80; count++) {
    await world.until(() => leader.groups.set.get(1)!.requests.budget?.refusal('', 10_002) === undefined);
    await proposeAll(world, leader, 1, ['x'.repeat(10_002)]);
  }
  await caughtUp();
  expect(source().snapshots).toBe(1);
});

test('a peer that the log has moved past gets its next snapshot without a wait for its acknowledgement', async () => {
  const { world, behind, source, write, halfway } = await withNodeBehind([1], 2, MIB);
  world.network.heal();
  await halfway();
  await write(1, 1, 'x'.repeat(60_000));
  await world.until(() => behind.machine(1).applied.length > 0);
  await world.virtual.advance(2_000);
  expect(source().snapshots).toBe(2);
});

test('a receiver without space for a snapshot and its files says so at once, and later catches up', async () => {
  const { world, behind, source, caughtUp, freeBytes } = await withNodeBehind();
  source().restoredBytes = 10 * MIB;
  freeBytes.set(3, 19 * MIB);
  behind.snapshots.beforeWrite = () => expect.unreachable();
  world.network.heal();
  await world.until(() => behind.data.snapshotSizesOf(1).shortage !== undefined);
  behind.snapshots.beforeWrite = () => undefined;
  freeBytes.set(3, 21 * MIB);
  await caughtUp();
  expect(behind.data.snapshotSizesOf(1).shortage).toBeUndefined();
});

test('a receiver that runs out of space halfway frees what it has got', async () => {
  const { world, behind, source, freeBytes } = await withNodeBehind();
  source().restoredBytes = 10_000;
  freeBytes.set(3, 60_000);
  world.network.heal();
  await world.until(() => behind.data.snapshotSizesOf(1).shortage !== undefined);
  expect(behind.snapshots.partials.size).toBe(0);
});

test('groups that do not fit together arrive one after the other', async () => {
  const { world, behind, source, caughtUp, freeBytes } = await withNodeBehind([1, 2]);
  freeBytes.set(3, 25 * MIB);
  let restoring = 0;
  for (const group of [1, 2]) {
    source(group).restoredBytes = 10 * MIB;
    const machine = behind.machine(group);
    const restore = machine.restore.bind(machine);
    machine.restore = async (chunks) => {
      expect(++restoring).toBe(1);
      await Promise.all([restore(chunks), delay(behind.runtime, 8_000)]);
      restoring--;
    };
  }
  world.network.heal();
  for (const group of [1, 2]) await caughtUp(group);
});

test('with little space, the log that a follower needs leaves the disk and stays in memory', async () => {
  const { world, leader, source, write, caughtUp } = await withNodeBehind([1], 1_000);
  source().runningAhead.wantsShortLog = true;
  await write(5, 1, 'x'.repeat(10_000));
  await world.virtual.advance(100);
  const cuts = leader.log.batches.flatMap((batch) => batch.map(({ compactTo = 0 }) => compactTo));
  expect(Math.max(...cuts)).toBeGreaterThan(leader.groups.status(1).lastIndex - 30);
  world.network.heal();
  await caughtUp();
  expect(source().snapshots).toBe(0);
});

test('a peer that is silent for seconds after its snapshot needs no second one', async () => {
  const { world, behind, source, write, caughtUp, halfway } = await withNodeBehind();
  behind.log.delay = () => 200;
  world.network.heal();
  await halfway();
  await write(3);
  await world.until(() => source().pins === 0);
  world.network.isolate(3);
  for (let second = 0; second < 6; second++) {
    await write(2);
    await world.virtual.advance(1_000);
  }
  world.network.heal();
  await caughtUp();
  expect(source().snapshots).toBe(1);
});
