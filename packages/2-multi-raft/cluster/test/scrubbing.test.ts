import { utf8Encode } from '@flotilla/bytes/internal';
import { delay } from '@flotilla/runtime';
import type { MemoryFiles } from '@flotilla/storage/memory';
import { expect, test } from 'vitest';
import { MultiRaft, type MultiRaftOptions } from '../src/index.js';
import { ClusterWorld } from './world/cluster-world.js';
import { membersOf, StaticCluster } from './world/raft-nodes.js';
import { RecordingMachine } from './world/recording-machine.js';

/** The pause before a pass, and time for the pass. */
const PASS_MS = 630_000;
const policy = { entriesMax: 10, bytesMax: 1e6, keepEntries: 2, keepBytes: 1e6 };
/** With these options, a group with a large state evicts its entries. */
const LARGE_STATES = { snapshotting: { policy: { ...policy, logPercent: 1_000 } } };

function damage(files: MemoryFiles, name: string, at: number): void {
  for (const path of files.paths().filter((each) => each.includes(name))) {
    files.tamper(path, at, Uint8Array.of((files.peek(path)?.[at] ?? 0) ^ 1));
  }
}

/** One node with the groups 1 and 2, which have no other copy. Only group 1 has a snapshot. */
async function alone(options: Partial<MultiRaftOptions> = {}) {
  const world = new StaticCluster<MultiRaft>();
  const machines = new Map<number, RecordingMachine>();
  /** Applies to the machines that are created from then on. */
  const bug: { poison?: string | undefined } = {};
  const failures: (Error | undefined)[] = [];
  const disk = { freeBytes: 1e9, groupBytes: new Map<number, number>() };
  const machineFolders = {
    open: async () => '',
    remove: async () => undefined,
    list: async () => [],
    usage: async () => disk,
  };
  const start = (): Promise<MultiRaft> =>
    world.run(
      1,
      ({ runtime, storage, transport }) =>
        new MultiRaft({
          id: 1,
          members: membersOf(1),
          storage: { ...storage, machineFolders },
          transports: [transport],
          stateMachine: (group) => machines.set(group, Object.assign(new RecordingMachine(), bug)).get(group)!,
          snapshotting: { policy },
          observer: { damageFound: (_, failure) => failures.push(failure), groupStopped: () => undefined },
          runtime,
          ...options,
        }),
    );
  const node = await start();
  const write = async (group: number, count: number, bytes = 0): Promise<void> => {
    for (let at = 0; at < count; at++) await world.settle(node.propose(group, utf8Encode('command'.padEnd(bytes))));
    await world.virtual.advance(5_000);
  };
  for (const group of [1, 2]) await world.settle(node.addGroup(group, [1]));
  await write(1, 15);
  await write(2, 3);
  /** Cuts the power, and resolves to the number of commands that each group has afterwards. */
  const survivors = async (): Promise<unknown[]> => {
    world.node(1).crash('none');
    const restarted = await start();
    await world.virtual.advance(5_000);
    return restarted.statuses().map(({ group, stopped }) => stopped ?? machines.get(group)?.texts.length);
  };
  return { world, node, files: world.node(1).files, machines, bug, failures, write, survivors, disk, start };
}

test.each([
  ['the header of a snapshot', '.snapshot', 20],
  ['the content of a snapshot', '.snapshot', 1_600],
  ['the header of each segment', 'segment-', 40],
  ['the first batch of each segment', 'segment-', 540],
])('damage to %s is renewed before a start needs it', async (_, name, at) => {
  const { world, files, failures, write, survivors } = await alone();
  damage(files, name, at);
  await world.virtual.advance(PASS_MS);
  expect(new Set(failures)).toEqual(new Set([undefined]));
  await write(2, 1);
  expect(await survivors()).toEqual([15, 4]);
});

test.each([
  [1, 0],
  [3, 60_000],
])('after %i failed reads of a snapshot at a start, its replica runs within %i ms', async (count, ms) => {
  const { world, machines, start } = await alone();
  world.node(1).crash('none');
  let reads = 0;
  world.node(1).files.onCall = ({ operation, path }) =>
    operation === 'readAt' && path.endsWith('.snapshot') && ++reads <= count ? { kind: 'fail' } : undefined;
  const node = await start();
  await world.virtual.advance(ms);
  expect(node.statuses().filter(({ stopped }) => stopped)).toEqual([]);
  expect(reads).toBeGreaterThan(count);
  await world.virtual.advance(5_000);
  expect(machines.get(1)?.texts).toHaveLength(15);
});

test('a snapshot takes the place of damaged entries that are no longer in memory, while writes go on', async () => {
  const { world, node, files, machines, failures, survivors } = await alone(LARGE_STATES);
  const machine = machines.get(1)!;
  machine.ballast = 100_000;
  const snapshot = machine.snapshot.bind(machine);
  machine.snapshot = () => {
    const pinned = snapshot();
    return {
      async *read() {
        await delay(world.virtual.createRuntime(), 3_000);
        yield* pinned.read();
      },
      release: () => pinned.release(),
    };
  };
  await world.virtual.advance(570_000);
  damage(files, 'segment-', 540);
  let count = 15;
  for (; failures.length === 0; count++) {
    await world.settle(node.propose(1, utf8Encode('command')));
    await world.virtual.advance(200);
  }
  expect(failures).toEqual([undefined]);
  expect(await survivors()).toEqual([count, 3]);
});

test('the log of a replica whose machine has stopped is renewed too', async () => {
  const { world, node, files, survivors, machines, bug } = await alone();
  bug.poison = machines.get(2)!.poison = 'bad';
  await world.settle(Promise.allSettled([node.propose(2, utf8Encode('bad'))]));
  damage(files, 'segment-', 540);
  await world.virtual.advance(PASS_MS);
  bug.poison = undefined;
  expect(await survivors()).toEqual([15, 4]);
});

test('a renewal that fails stops nothing, is reported, and is tried again', async () => {
  const { world, files, machines, failures, survivors } = await alone();
  const machine = machines.get(1)!;
  const snapshot = machine.snapshot.bind(machine);
  machine.snapshot = () => {
    throw new Error('not now');
  };
  damage(files, '.snapshot', 1_600);
  await world.virtual.advance(PASS_MS);
  machine.snapshot = snapshot;
  await world.virtual.advance(PASS_MS);
  expect(failures).toEqual([expect.any(Error), undefined]);
  expect(await survivors()).toEqual([15, 3]);
});

test('a log is not written anew while that would fill the disk', async () => {
  const { world, files, failures, write, survivors, disk } = await alone();
  disk.freeBytes = 10;
  damage(files, 'segment-', 540);
  await world.virtual.advance(PASS_MS);
  expect(failures.at(-1)).toMatchObject({ code: 'StorageFull' });
  await write(2, 1);
  disk.freeBytes = 1e9;
  await world.virtual.advance(PASS_MS);
  expect(await survivors()).toEqual([15, 4]);
});

test('damage that a compaction meets is renewed at once, and stops nothing', async () => {
  const { files, failures, write, survivors } = await alone();
  damage(files, 'segment-', 540);
  let count = 0;
  for (; failures.length === 0 && count < 100; count++) await write(1, 1, 100_000);
  expect(failures).toEqual([undefined]);
  expect(await survivors()).toEqual([15 + count, 3]);
});

/** Group 1 has stopped at its 56th command, and most of those since its snapshot are only on the disk. */
async function stoppedWithEvicted() {
  const parts = await alone(LARGE_STATES);
  const { world, node, machines, bug } = parts;
  machines.get(1)!.ballast = 100_000;
  for (let at = 0; at < 40; at++) {
    await world.settle(node.propose(1, utf8Encode('command')));
    await world.virtual.advance(200);
  }
  bug.poison = machines.get(1)!.poison = 'bad';
  await world.settle(Promise.allSettled([node.propose(1, utf8Encode('bad'))]));
  return parts;
}

test('a replica is reopened with the entries that are only on the disk', async () => {
  const { world, machines, bug, write } = await stoppedWithEvicted();
  bug.poison = undefined;
  await world.virtual.advance(5_000);
  await write(1, 1);
  expect(machines.get(1)!.texts).toHaveLength(57);
});

test('such entries of a stopped replica are copied out of a damaged segment', async () => {
  const { world, files, failures, survivors, bug } = await stoppedWithEvicted();
  damage(files, 'segment-', 540);
  await world.virtual.advance(PASS_MS);
  expect(new Set(failures)).toEqual(new Set([undefined]));
  bug.poison = undefined;
  expect(await survivors()).toEqual([56, 3]);
});

/** The same with two voters. */
async function stoppedPair() {
  const world = new StaticCluster<MultiRaft>();
  const machines = new Map<number, RecordingMachine>();
  const code: Partial<RecordingMachine> = { poison: 'bad', ballast: 100_000 };
  const failures: (Error | undefined)[] = [];
  const start = (id: number) =>
    world.run(
      id,
      ({ runtime, storage, transport }) =>
        new MultiRaft({
          id,
          members: membersOf(1, 2),
          storage,
          transports: [transport],
          runtime,
          ...LARGE_STATES,
          stateMachine: () => machines.set(id, Object.assign(new RecordingMachine(), code)).get(id)!,
          observer: { damageFound: (_, failure) => failures.push(failure), groupStopped: () => undefined },
        }),
    );
  const nodes = [await start(1), await start(2)];
  for (const node of nodes) await world.settle(node.addGroup(1, [1, 2]));
  await world.virtual.advance(10_000);
  const leader = nodes.find((node) => node.status(1).role === 'leader')!;
  for (const text of [...Array.from({ length: 55 }, (_, at) => `command ${at}`), 'bad']) {
    await world.settle(Promise.allSettled([leader.propose(1, utf8Encode(text))]));
    await world.virtual.advance(50);
  }
  return { world, machines, code, failures, start, leader };
}

test('stopped voters give up nothing for errors of their disks', async () => {
  const { world, machines, code } = await stoppedPair();
  for (const id of [1, 2])
    world.node(id).files.onCall = ({ operation }) => (operation === 'readAt' ? { kind: 'fail' } : undefined);
  await world.virtual.advance(PASS_MS + 200_000);
  world.node(1).files.onCall = world.node(2).files.onCall = code.poison = undefined;
  await world.virtual.advance(120_000);
  expect([...machines.values()].map(({ texts }) => texts.length)).toEqual([56, 56]);
});

test.each(['goes on', 'restarts'])('a stopped voter gives up damaged entries, %s, and is rebuilt', async (then) => {
  const { world, machines, code, failures, start, leader } = await stoppedPair();
  const { files } = world.node(leader.id);
  for (const path of files.paths().filter((each) => each.includes('segment-'))) {
    const at = new TextDecoder('latin1').decode(files.peek(path)).indexOf('command 40');
    if (at > 0) damage(files, path, at);
  }
  await world.virtual.advance(PASS_MS + 90_000);
  expect(failures.map((failure) => failure === undefined)).toEqual([false, false, false, true]);
  if (then === 'restarts') {
    world.node(leader.id).crash('none');
    await start(leader.id);
  }
  code.poison = undefined;
  await world.virtual.advance(120_000);
  expect([...machines.values()].map(({ texts }) => texts.length)).toEqual([56, 56]);
});

test('the only voter never gives up the entries that are only in its log, also if they are damaged', async () => {
  const { world, files, failures } = await stoppedWithEvicted();
  for (const path of files.paths().filter((each) => each.includes('segment-')))
    files.tamper(path, 512, new Uint8Array(100_000));
  await world.virtual.advance(2 * PASS_MS);
  expect(failures.at(-1)).toMatchObject({ code: 'StorageCorrupt' });
});

test('a pass over whole files writes nothing, and wakes no group', async () => {
  const { world, node, files, failures } = await alone();
  const operations = new Set<string>();
  files.onCall = ({ operation }) => void operations.add(operation);
  for (let seconds = 0; seconds < PASS_MS / 1_000; seconds += 1) {
    await world.virtual.advance(1_000);
    expect(node.statuses().every(({ quiescent }) => quiescent)).toBe(true);
  }
  expect([operations.has('readAt'), operations.has('writeAt'), failures]).toEqual([true, false, []]);
});

test('the vote of a replica that has moved away is renewed too', async () => {
  const config = { numGroups: 2, replicationFactor: 1, tickMs: 500, heartbeatMs: 500, electionTimeoutMs: 2_500 };
  const world = new ClusterWorld({ config });
  const [first] = await world.startCluster('a', 'b');
  await world.until(() => first!.eventsNamed('group.removed').length > 0, 180_000);
  await world.virtual.advance(5_000);
  damage(first!.files, 'segment-', 40);
  await world.virtual.advance(PASS_MS);
  expect(first!.eventsNamed('storage.damaged')).toEqual([]);
  expect(first!.eventsNamed('storage.renewed')).not.toEqual([]);
  first!.crash('none');
  await first!.start();
});
