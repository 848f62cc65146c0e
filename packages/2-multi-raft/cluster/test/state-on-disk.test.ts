import { utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaError } from '@flotilla/errors';
import { describe, expect, test } from 'vitest';
import { SessionStateMachine } from '../src/index.js';
import { DiskMachine, machineDisks } from './world/disk-machine.js';
import { Members, policy } from './world/disk-members.js';
import { membersOf, RaftNodes } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

const full = (): Promise<never> =>
  Promise.reject(new FlotillaError('StorageFull', { message: 'no room', details: {} }));
const forever = (): Promise<never> => new Promise(() => undefined);

describe('the start of a machine on disk', () => {
  test('replays only what follows the checkpoint, and nothing after a stop', async () => {
    const world = await Members.started();
    await world.write(22);
    world.node(3).crash('none');
    const unsaved = 25 - (world.disk(3).folders.get(1)?.applied.length ?? 0);
    expect(unsaved).toSatisfy((count: number) => count > 0 && count < policy.entriesMax);
    await world.start(3);
    await world.caughtUp(3);
    await world.node(3).stop();
    expect(world.disk(3).machine()).toMatchObject({ commands: unsaved, phase: 'closed', state: { restores: 0 } });
    await world.start(3);
    await world.caughtUp(3);
    expect(world.disk(3).machine().commands).toBe(0);
  });

  test('refuses a state that is missing, too old or foreign, and accepts its own again', async () => {
    const world = await Members.started();
    const { folders } = world.disk(3);
    const old = folders.get(1);
    await world.write(25);
    await world.node(3).stop();
    const own = folders.get(1);
    const foreign = world.disk(2).folders.get(1);
    const faults = {
      'is missing': undefined,
      'is too old': old,
      'belongs to another replica: group 1 of node 2': foreign,
    };
    for (const [reason, state] of Object.entries(faults)) {
      folders.set(1, state);
      expect(await world.refusal()).toContain(`the state of group 1 in group-1 ${reason}`);
      await world.node(3).stop();
      expect(world.disk(3).machine().phase).toBe('closed');
      world.node(3).crash();
      world.failures.length = 0;
    }
    folders.set(1, own);
    await world.start(3);
    await world.caughtUp(3);
  });

  test('brings an old state up to date if the log has all that it lacks', async () => {
    const world = await Members.started(() => ({ snapshotting: { policy: { ...policy, keepEntries: 100 } } }));
    await world.write(10);
    const old = world.disk(3).folders.get(1);
    await world.write(25);
    await world.node(3).stop();
    world.disk(3).folders.set(1, old);
    await world.start(3);
    await world.caughtUp(3);
    expect(world.disk(3).machine().state.restores).toBe(0);
  });

  test.each([0, 25])('takes over from a machine in memory, after %i more commands', async (count) => {
    const world = await Members.started(() => ({ stateMachine: new RecordingMachine() }));
    await world.write(count);
    await world.stopAll();
    for (const id of [1, 2, 3]) await world.start(id);
    await world.write(1);
    for (const id of [1, 2, 3]) await world.caughtUp(id);
    expect(world.snapshotFiles).toEqual([]);
  });

  test('fails on a storage without folders for machines', async () => {
    const stateMachine = new DiskMachine(machineDisks()(1));
    await expect(new RaftNodes().start(1, { stateMachine })).rejects.toThrow('has no machineFolders');
  });
});

describe('a checkpoint', () => {
  test.each([
    ['hangs', forever],
    ['finds the disk full', full],
  ])('that %s leaves the log uncut', async (_, fault) => {
    const world = await Members.started();
    world.disk(3).before = fault;
    await world.write(25);
    world.node(3).crash('none');
    world.disk(3).before = () => undefined;
    await world.start(3);
    await world.caughtUp(3);
    expect(world.disk(3).machine()).toMatchObject({ commands: 28, state: { restores: 0 } });
  });

  test('that fails stops its replica, and no other follows it', async () => {
    const world = await Members.started();
    const saved = world.disk(3).folders.get(1);
    world.disk(3).before = () => Promise.reject(new Error('the disk is broken'));
    await world.write(12);
    world.disk(3).before = () => undefined;
    await world.node(3).stop();
    expect(world.failures).toEqual([expect.stringContaining('the disk is broken')]);
    expect(world.disk(3).folders.get(1)).toBe(saved);
  });
});

describe('a snapshot of a machine on disk', () => {
  test('is made only for a replica that needs it, while commands go on, and does not stay', async () => {
    const world = await Members.started();
    await world.leaveBehind();
    expect([1, 2, 3].map((id) => world.disk(id).machine().snapshots)).toEqual([0, 0, 0]);
    const reading = Promise.withResolvers<void>();
    world.disk(1).before = (step) => step === 'read' && reading.promise;
    await world.start(3);
    await world.until(() => world.disk(1).machine().snapshots > 0);
    await world.write(25);
    reading.resolve();
    await world.caughtUp(3);
    expect(world.disk(1).machine().snapshots).toBe(1);
    expect(world.snapshotFiles).toEqual([]);
  });

  test('reaches a new member however short the log is', async () => {
    const world = await Members.started(() => ({ snapshotting: {} }));
    await world.start(4, { members: membersOf(1, 4), join: true });
    await world.settle(world.node(1).node.addMember(4, 'mem://4:1'));
    await world.caughtUp(4);
    expect(world.disk(4).machine()).toMatchObject({ commands: 0, state: { restores: 1 } });
  });

  test.each(['restore', 'checkpoint'])('is installed again after a power cut in its %s', async (cut) => {
    const world = await Members.started();
    await world.leaveBehind();
    let isReached = false;
    world.disk(3).before = (step) => (isReached = step === cut) && forever();
    await world.start(3);
    await world.until(() => isReached);
    for (const node of world.all) node.crash('none');
    world.disk(3).before = () => undefined;
    await world.start(3);
    await world.caughtUp(3);
  });

  test('stays until its checkpoint is synced, also if the process is killed just before that', async () => {
    const world = await Members.started();
    await world.leaveBehind();
    const snapshotsAtSync: number[] = [];
    world.disk(3).before = (step) =>
      step === 'sync' && snapshotsAtSync.push(world.snapshotFiles.length) === 1 && forever();
    await world.start(3);
    await world.until(() => snapshotsAtSync.length > 0);
    await world.virtual.advance(200);
    world.node(3).crash();
    await world.start(3);
    await world.caughtUp(3);
    expect([snapshotsAtSync[1], world.snapshotFiles.length]).toEqual([1, 0]);
  });

  test.each(['restore', 'checkpoint'])('waits for room if its %s finds the disk full', async (failing) => {
    const world = await Members.started();
    await world.leaveBehind();
    let refusals = 0;
    world.disk(3).before = (step) => step === failing && ++refusals <= 2 && full();
    await world.start(3);
    await world.until(() => refusals > 2);
    await world.write(1);
    await world.caughtUp(3);
  });

  test.each([1, 3])('is not stored on member %i while it would leave no room for the log', async (id) => {
    const world = await Members.started(() => ({ snapshotting: { policy } }));
    await world.leaveBehind();
    world.disk(1).machine().state.ballast = 100_000;
    // No other voter can take over as the source.
    world.disk(2).before = (step) => step === 'read' && full();
    let capacityBytes = world.node(id).files.usedBytes + 105_000;
    const usage = async () => ({ freeBytes: capacityBytes - world.node(id).files.usedBytes, groupBytes: new Map() });
    Object.assign(world.disk(id), { usage });
    await world.start(3);
    await world.virtual.advance(10_000);
    expect([world.disk(3).texts().length, world.snapshotFiles]).toEqual([3, []]);
    capacityBytes += 1e8;
    await world.caughtUp(3);
  });

  test.each([1, 3])('is stored on member %i with little room, if it is small', async (id) => {
    const world = await Members.started(() => ({ snapshotting: { policy } }));
    await world.leaveBehind();
    world.disk(2).before = (step) => step === 'read' && full();
    Object.assign(world.disk(id), { usage: async () => ({ freeBytes: 24_000, groupBytes: new Map() }) });
    await world.start(3);
    await world.caughtUp(3);
  });

  /** Breaks a transfer to member 3 halfway, and lets the leader write further checkpoints. */
  async function interrupted(): Promise<Members> {
    const world = await Members.started();
    await world.leaveBehind();
    world.disk(1).machine().state.ballast = 300_000;
    await world.start(3);
    await world.until(() => world.snapshotFiles.length > 0);
    await world.virtual.advance(1_000);
    world.node(3).crash();
    await world.virtual.advance(3_000);
    await world.write(25);
    expect(world.snapshotFiles).toHaveLength(1);
    return world;
  }

  test('is resumed although checkpoints have followed it', async () => {
    const world = await interrupted();
    await world.start(3);
    await world.caughtUp(3);
    expect(world.disk(1).machine().snapshots).toBe(1);
    expect(world.snapshotFiles).toEqual([]);
  });

  test('is removed as soon as the log needs its room', async () => {
    const world = await interrupted();
    const { files, node } = world.node(1);
    Object.assign(files, { capacityBytes: files.usedBytes, copiesOnWrite: true });
    await world.settle(node.call(utf8Encode('needs room')));
    expect(world.snapshotFiles).toEqual([]);
  });

  test('is removed if its replica does not return', async () => {
    const world = await interrupted();
    await world.virtual.advance(70_000);
    expect(world.snapshotFiles).toEqual([]);
  });
});

test.for([1, 2])('member %i answers queries during its checkpoint, while a command is under way', async (id) => {
  const world = await Members.started();
  const checkpoint = Promise.withResolvers<void>();
  world.disk(id).before = (step) => step === 'checkpoint' && checkpoint.promise;
  while (world.disk(id).machine().phase !== 'saving') await world.write(1);
  const call = world.node(1).node.call(utf8Encode('meanwhile'));
  await world.virtual.advance(100);
  const answer = await world.settle(world.node(id).node.query(new Uint8Array(0), { timeoutMs: 1_000 }));
  expect(answer).toEqual(utf8Encode([...world.written, ...(id === 1 ? [] : ['meanwhile'])].join()));
  checkpoint.resolve();
  await world.settle(call);
});

test.for([
  { methods: { close: undefined }, argument: 'stateMachine.close' },
  { methods: { open: undefined }, argument: 'stateMachine.open' },
])('a machine on disk is refused if $argument is missing', async ({ methods, argument }) => {
  const world = new Members();
  const stateMachine = Object.assign(new DiskMachine(world.disk(1)), methods);
  await expect(async () => world.start(1, { stateMachine })).rejects.toMatchObject({ details: { argument } });
});

test('a machine on disk that has fork gets no sessions', () => {
  const machine = Object.assign(new DiskMachine(machineDisks()(1)), { fork: () => new RecordingMachine().snapshot() });
  expect(() => new SessionStateMachine(machine)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
});

test('an idempotency key holds through any member, a restart and a snapshot', async () => {
  const world = await Members.started();
  const pay = (id: number) => world.settle(world.node(id).node.call(utf8Encode('pay'), { idempotencyKey: 'bill 7' }));
  await world.node(3).stop();
  const first = await pay(2);
  world.written.push('pay');
  await world.write(25);
  await world.start(3);
  await world.caughtUp(3);
  for (const id of [1, 2, 3]) await world.node(id).stop();
  for (const id of [1, 2, 3]) await world.start(id);
  expect([await pay(1), await pay(3)]).toEqual([first, first]);
  for (const id of [1, 2, 3]) await world.caughtUp(id);
});

test('a stop waits for a checkpoint, however long that takes', async () => {
  const world = await Members.started();
  const slow = Promise.withResolvers<void>();
  world.disk(1).before = (step) => step === 'checkpoint' && slow.promise;
  const { node } = world.node(1);
  for (let at = 0; at < 50; at++) node.call(utf8Encode('text')).catch(() => undefined);
  await world.virtual.advance(1_000);
  let hasStopped = false;
  const stopped = node.stop().then(() => (hasStopped = true));
  await world.virtual.advance(120_000);
  expect(hasStopped).toBe(false);
  slow.resolve();
  await world.settle(stopped);
});
