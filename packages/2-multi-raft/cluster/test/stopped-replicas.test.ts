import { FlotillaError } from '@flotilla/errors';
import { utf8Decode, utf8Encode } from '@flotilla/bytes/internal';
import { describe, expect, test } from 'vitest';
import { Members, policy } from './world/disk-members.js';
import { RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const broken = (): never => {
  throw new Error('EIO');
};
const isRunning = (world: Members, id: number): boolean => world.node(id).node.status().stopped === undefined;

/** Waits until the members run again, and checks that they have every command once. */
async function healed(world: Members, ...ids: number[]): Promise<void> {
  await world.until(() => ids.every((id) => isRunning(world, id)), 120_000);
  world.failures.length = 0;
  await world.awaitLeader(1);
  await world.write(1);
  for (const id of ids) await world.caughtUp(id);
}

describe('a replica on disk that has stopped', () => {
  test('is reopened with growing pauses, is reported once, and runs when its disk works again', async () => {
    const world = await Members.started();
    const opened: number[] = [];
    world.disk(3).before = (step) =>
      step === 'open' ? opened.push(world.virtual.now()) : step === 'restore' && broken();
    world.disk(3).applying = broken;
    await world.write(2);
    const { appliedIndex, term } = world.node(3).node.status();
    await world.virtual.advance(8_000);
    expect(opened.slice(1).map((atMs, at) => Math.round((atMs - opened[at]!) / 1_000))).toEqual([2, 4]);
    expect(world.node(3).node.status()).toMatchObject({ stopped: 'EIO', appliedIndex, term });
    expect(world.failures).toHaveLength(1);
    world.disk(3).before = () => undefined;
    world.disk(3).applying = () => undefined;
    await healed(world, 3);
  });

  test('continues from its own checkpoint if the fault has passed, without a snapshot of a peer', async () => {
    const world = await Members.started();
    await world.write(12);
    world.disk(3).applying = broken;
    await world.write(1);
    world.disk(3).applying = () => undefined;
    await healed(world, 3);
    expect([1, 2].map((id) => world.disk(id).machine().snapshots)).toEqual([0, 0]);
  });

  test('is rebuilt from the leader if it fails at a command that the others have applied', async () => {
    const world = await Members.started();
    world.disk(3).machine().state.poison = 'command 3';
    await world.write(2);
    await healed(world, 3);
    expect([1, 2].map((id) => world.disk(id).machine().snapshots)).toEqual([1, 0]);
    expect(world.snapshotFiles).toEqual([]);
  });

  test.each([0, 30])('is rebuilt under its id if its state was lost, %i commands ago', async (count) => {
    const world = await Members.started();
    await world.node(3).stop();
    world.disk(3).folders.delete(1);
    await world.write(count);
    await world.start(3);
    expect(world.failures).toHaveLength(1);
    await healed(world, 3);
    world.node(3).crash('none');
    await world.start(3);
    await world.caughtUp(3);
  });

  test('is rebuilt in an empty folder if its files cannot be opened, and they are kept', async () => {
    const world = await Members.started();
    await world.node(3).stop();
    const unreadable = world.disk(3).folders.get(1);
    world.disk(3).before = (step) => step === 'open' && world.disk(3).folders.get(1) !== undefined && broken();
    await world.start(3);
    await healed(world, 3);
    expect(world.disk(3).kept).toEqual([unreadable]);
  });

  test.each([
    [
      'removes damaged files',
      new FlotillaError('StorageCorrupt', {
        message: 'damaged',
        details: { path: 'state', offset: 0, reason: 'checksum' },
      }),
      0,
    ],
    ['keeps other files even', new Error('the files of another program'), 1],
  ])('%s if they take the room for its rebuild', async (_, error, kept) => {
    const world = await Members.started();
    await world.node(3).stop();
    const disk = world.disk(3);
    // The snapshot fits, and then the disk is full.
    const freeBytes = [1e9];
    Object.assign(disk, { usage: async () => ({ freeBytes: freeBytes.pop() ?? 0, groupBytes: new Map() }) });
    disk.before = (step) => {
      if (step === 'open' && disk.folders.get(1) !== undefined) throw error;
    };
    await world.start(3);
    await healed(world, 3);
    expect(disk.kept).toHaveLength(kept);
  });

  test('sets only one folder aside if its machine can never be opened', async () => {
    const world = await Members.started();
    await world.node(3).stop();
    const { folders } = world.disk(3);
    world.disk(3).before = () => folders.set(1, { applied: [], record: undefined }) && broken();
    await world.start(3);
    await world.virtual.advance(120_000);
    expect(world.disk(3).kept).toHaveLength(1);
  });

  test('does not collect the snapshots that it cannot restore', async () => {
    const world = await Members.started();
    await world.node(3).stop();
    world.disk(3).folders.delete(1);
    world.disk(3).before = (step) => step === 'restore' && broken();
    await world.start(3);
    for (let round = 0; round < 5; round++) {
      await world.write(1);
      await world.virtual.advance(30_000);
    }
    expect(world.snapshotFiles.length).toBeLessThanOrEqual(2);
  });

  test("asks the next peer if it cannot restore the leader's snapshot", async () => {
    const world = await Members.started();
    await world.node(3).stop();
    world.disk(3).folders.delete(1);
    world.disk(1).machine().state.snapshot = () => ({
      async *read() {
        yield utf8Encode('not a state');
      },
      release: () => undefined,
    });
    await world.start(3);
    await healed(world, 3);
  });

  test('is rebuilt from the only one that runs, although that one cannot lead', async () => {
    const world = await Members.started();
    await world.stopAll();
    for (const id of [1, 2]) world.disk(id).folders.delete(1);
    for (const id of [1, 2, 3]) await world.start(id);
    await healed(world, 1, 2);
  });

  test('keeps the state of another replica that it finds in its folder', async () => {
    const world = await Members.started();
    await world.node(3).stop();
    const foreign = world.disk(2).folders.get(1);
    world.disk(3).folders.set(1, foreign);
    await world.start(3);
    await world.virtual.advance(60_000);
    expect([isRunning(world, 3), world.disk(3).folders.get(1)]).toEqual([false, foreign]);
  });

  test('keeps a newer foreign state that was put into its folder while a snapshot was on its way', async () => {
    const world = await Members.started();
    await world.node(3).stop();
    world.disk(3).folders.delete(1);
    const other = await Members.started();
    await other.write(25);
    const foreign = other.disk(2).folders.get(1);
    world.disk(1).before = (step) => step === 'read' && world.disk(3).folders.set(1, foreign);
    await world.start(3);
    await world.virtual.advance(60_000);
    expect([isRunning(world, 3), world.disk(3).folders.get(1)]).toEqual([false, foreign]);
  });

  test('keeps its state if all replicas stop at the same command, and runs once the cause is gone', async () => {
    const world = await Members.started();
    const saved = [1, 2, 3].map((id) => world.disk(id).folders.get(1));
    for (const id of [1, 2, 3]) {
      world.disk(id).applying = (commands) => commands.some(({ data }) => utf8Decode(data) === 'bad') && broken();
    }
    await world.settle(Promise.allSettled([world.node(1).node.call(utf8Encode('bad'))]));
    await world.virtual.advance(120_000);
    expect(world.failures).toHaveLength(3);
    expect([1, 2, 3].map((id) => world.disk(id).folders.get(1))).toEqual(saved);
    expect(world.snapshotFiles).toEqual([]);
    for (const id of [1, 2, 3]) world.disk(id).applying = () => undefined;
    world.written.push('bad');
    await healed(world, 1, 2, 3);
  });
});

describe('a replica in memory that has stopped', () => {
  test.each([
    ['before its first snapshot', 2],
    ['after a snapshot', 14],
  ])('%s applies no command twice, although it has only one state machine', async (_, count) => {
    const world = new RaftNodes();
    const machines = [1, 2, 3].map(() => new RecordingMachine());
    const options = (id: number) => ({ stateMachine: machines[id - 1]!, snapshotting: { policy } });
    const [first] = await world.startAll([1, 2, 3], options);
    for (let at = 0; at < count; at++) await world.settle(first!.propose(utf8Encode(`${at}`)));
    const sick = [2, 3].find((id) => id !== first!.status().leader)!;
    machines[sick - 1]!.poison = 'once';
    await world.settle(Promise.all(['before', 'once'].map((text) => first!.propose(utf8Encode(text)))));
    await world.until(() => world.failures.has(sick));
    machines[sick - 1]!.poison = undefined;
    await world.virtual.advance(5_000);
    await world.settle(world.node(sick).node.read());
    expect(machines[sick - 1]!.texts).toEqual(machines[0]!.texts);
  });
});
