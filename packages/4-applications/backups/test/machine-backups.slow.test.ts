import { utf8Encode } from '@flotilla/bytes/internal';
import { delay } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { openPoint } from '../src/internal.js';
import { MachineCluster, type Member } from './machine-cluster.js';
import { signal } from './memory-place.js';

const STORED = { point: { isComplete: true } };

/** A point that is one moment has the first keys of a chain, without a gap, and each once. */
async function expectMoments(cluster: MachineCluster, chains: readonly { name: string; least: number }[]) {
  const points = await cluster.storedKeys();
  for (const { name, least } of chains) {
    const numbersIn = (keys: readonly string[]): number[] =>
      keys
        .flatMap((key) => (key.startsWith(`${name}-`) ? Number(key.slice(name.length + 1)) : []))
        .sort((a, b) => a - b);
    for (const numbers of points.map(numbersIn)) expect(numbers).toEqual(numbers.map((_, at) => at + 1));
    expect(numbersIn(points.at(-1)!).length).toBeGreaterThanOrEqual(Math.max(1, least));
  }
}

/** Starts chains. The result notes how far they are, and returns the check for a point that begins after that. */
function startChains(cluster: MachineCluster, members: readonly Member[] = cluster.all) {
  const chains = members.flatMap((member) => ['x', 'y'].map((name) => cluster.chain(member, member.name + name)));
  return async () => {
    await cluster.virtual.advance(500);
    const reached = chains.map(({ name, acknowledged }) => ({ name, least: acknowledged }));
    return () => expectMoments(cluster, reached);
  };
}

test.each([
  ['in memory', false],
  ['on disk, with checkpoints that outlast the pause', true],
])('each point is one moment for all groups while commands go on: %s', async (_, isOnDisk) => {
  const cluster = await new MachineCluster(isOnDisk).begin();
  for (const { machineDisk } of cluster.all)
    machineDisk.before = (step, group) => step === 'checkpoint' && group === 2 && delay(cluster.clock, 5_000);
  const mark = startChains(cluster);
  for (let round = 0; round < 3; round++) {
    const check = await mark();
    expect(await cluster.takePoint()).toMatchObject(STORED);
    await check();
  }
  await cluster.until(() => cluster.all.every(({ spools }) => spools.size === 0));
});

test('a moment does not rely on the pause', async () => {
  const cluster = await new MachineCluster(false).begin();
  const mark = startChains(cluster);
  const check = await mark();
  const spies = cluster.all.flatMap((member) =>
    cluster.dataGroups().map((group) => {
      const { requests } = member.node.internals().requireMember().data.groups.set.get(group)!;
      return vi.spyOn(requests, 'pauseProposals').mockReturnValue({ lastIndex: 0, release: () => undefined });
    }),
  );
  const taken = cluster.writer!.backups.takePoint(signal);
  await cluster.virtual.advance(3_000);
  for (const spy of spies) spy.mockRestore();
  expect(await cluster.settle(taken)).toMatchObject(STORED);
  await check();
});

test.each([
  ['in memory', false],
  ['on disk', true],
])('a point during a split, and one right after it, has each key once: %s', async (_, isOnDisk) => {
  const cluster = await new MachineCluster(isOnDisk).begin();
  const mark = startChains(cluster);
  for (const group of [1, 2, 3]) {
    const check = await mark();
    const split = cluster.node('a').node.split(group);
    await cluster.virtual.advance(40 * group);
    expect(await cluster.takePoint()).toMatchObject(STORED);
    await cluster.settle(split);
    expect(await cluster.takePoint()).toMatchObject(STORED);
    await check();
  }
});

test('a run goes on with a new moment if a leader crashes while it reads its snapshot', async () => {
  const cluster = await new MachineCluster(true).begin();
  const victim = cluster.all.find((member) => member !== cluster.writer)!;
  const check = await startChains(cluster, [cluster.writer!])();
  victim.machineDisk.before = (step) => {
    if (step !== 'read') return undefined;
    cluster.clock.setTimer(500, () => victim.crash());
    return new Promise(() => undefined);
  };
  expect(await cluster.takePoint()).toMatchObject(STORED);
  expect(victim.isUp).toBe(false);
  await check();
});

test('another member goes on if the writer crashes during a point, and the leaders free their files', async () => {
  const cluster = await new MachineCluster(true).begin();
  const writer = cluster.writer!;
  const others = cluster.all.filter((member) => member !== writer);
  const mark = startChains(cluster, others);
  await mark();
  const put = vi.spyOn(cluster.place.store, 'put').mockImplementationOnce(() => new Promise(() => undefined));
  void writer.backups.takePoint(signal);
  await cluster.until(() => put.mock.calls.length > 0);
  writer.crash();
  await cluster.until(() => cluster.writer !== undefined && others.every(({ spools }) => spools.size === 0));
  const check = await mark();
  expect(await cluster.takePoint()).toMatchObject(STORED);
  await check();
  expect(cluster.events).not.toContain('backup.folder_changed');
});

test('neither commands nor checkpoints wait for a store that hangs', async () => {
  const cluster = await new MachineCluster(true).begin();
  const chain = cluster.chain(cluster.node('a'), 'a');
  const put = vi.spyOn(cluster.place.store, 'put').mockImplementation(() => new Promise(() => undefined));
  await cluster.virtual.advance(500);
  void cluster.writer!.backups.takePoint(signal);
  await cluster.until(() => put.mock.calls.length > 0);
  for (const group of cluster.dataGroups()) await cluster.settle(cluster.leader(group)!.node.snapshotNow(group), 1_000);
  expect(chain.longestMs).toBeLessThan(500);
});

test('a snapshot that throws fails the point, and stops no replica', async () => {
  const cluster = await new MachineCluster(true).begin();
  await cluster.settle(cluster.write(cluster.node('a'), 'first'));
  for (const { machineDisk } of cluster.all)
    machineDisk.before = (step) => step === 'read' && Promise.reject(new Error('unreadable'));
  expect(await cluster.takePoint()).toMatchObject({ failure: 'cluster' });
  expect(cluster.all.flatMap(({ node }) => node.groupStatuses()).filter(({ stopped }) => stopped)).toEqual([]);
});

test.each(['read', 'checkpoint'])('a %s that hangs fails only its own point, and leaves no file open', async (hung) => {
  const cluster = await new MachineCluster(true).begin();
  await cluster.settle(cluster.write(cluster.node('a'), 'first'));
  const hang = Promise.withResolvers<void>();
  for (const { machineDisk } of cluster.all) machineDisk.before = (step) => step === hung && hang.promise;
  expect(await cluster.settle(cluster.writer!.backups.takePoint(signal), 1_200_000)).toMatchObject({
    failure: 'cluster',
  });
  await cluster.until(() => cluster.all.every(({ spools }) => spools.size === 0));
  for (const { machineDisk } of cluster.all) machineDisk.before = () => undefined;
  // Calls of a machine never overlap, so the next checkpoint needs the end of this one.
  if (hung === 'checkpoint') hang.resolve();
  await cluster.settle(cluster.write(cluster.node('a'), 'second'));
  for (const group of cluster.dataGroups()) await cluster.settle(cluster.leader(group)!.node.snapshotNow(group));
  await cluster.until(() => cluster.writer !== undefined, 600_000);
  expect(await cluster.takePoint()).toMatchObject(STORED);
  expect((await cluster.storedKeys()).at(-1)?.toSorted()).toEqual(['first', 'second']);
  expect(cluster.all.flatMap(({ node }) => node.groupStatuses()).filter(({ stopped }) => stopped)).toEqual([]);
});

test('a member stops although the snapshot of a backup hangs', async () => {
  const cluster = await new MachineCluster(true).begin();
  await cluster.settle(cluster.write(cluster.node('a'), 'first'));
  const hanging = Promise.withResolvers<Member>();
  for (const member of cluster.all)
    member.machineDisk.before = (step) => step === 'read' && new Promise(() => hanging.resolve(member));
  void cluster.writer!.backups.takePoint(signal);
  const member = await cluster.settle(hanging.promise);
  await cluster.settle(member.node.stop(), 10_000);
  await cluster.until(() => member.spools.size === 0);
});

test('a run reads only the groups that have changed, and stores only their changed chunks', async () => {
  const cluster = await new MachineCluster(true).begin();
  const large = Array.from(cluster.clock.randomBytes(600_000), (byte) => byte.toString(36)).join('');
  const write = (text: string) => cluster.settle(cluster.node('a').node.call('key', utf8Encode(text)));
  const packBytes = () =>
    [...cluster.memory.objects].reduce(
      (sum, [path, { bytes }]) => sum + (path.endsWith('.pack') ? bytes.length : 0),
      0,
    );
  const snapshots = () =>
    cluster.all
      .flatMap(({ machineDisk }) => [...machineDisk.machines.values()])
      .reduce((sum, each) => sum + each.snapshots, 0);
  for (let at = 0; at < 4; at++) await write(large.slice(at * 1_000, 900_000));
  await cluster.takePoint();
  const before = { bytes: packBytes(), snapshots: snapshots() };
  await write('small');
  await cluster.takePoint();
  expect(snapshots()).toBe(before.snapshots + 1);
  expect(packBytes() - before.bytes).toBeLessThan(before.bytes / 2);
  expect((await cluster.storedKeys()).at(-1)).toEqual([
    ...[0, 1, 2, 3].map((at) => large.slice(at * 1_000, 900_000)),
    'small',
  ]);
});

test('readers of keys refuse such a point, by its version and by its kind', async () => {
  const cluster = await new MachineCluster(false).begin();
  const point = await openPoint(cluster.place, { nowMs: cluster.clock.wallClock(), signal });
  expect(cluster.memory.objects.get(point.path)?.bytes[8]).toBe(3);
  expect(() => point.bytes()).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
});

test('a writer that was cut off loses the lock, and changes nothing', async () => {
  const stop = new AbortController();
  const cluster = await new MachineCluster(false).begin(stop.signal);
  stop.abort();
  const [a, b] = [cluster.node('a'), cluster.node('b')];
  const stale = await cluster.settle(a.source.keys.lock(signal));
  expect(a.source.dropped()).toBeUndefined();
  // Its renewals are lost.
  const metadata = vi.spyOn(a.node, 'metadata', 'get');
  const isBack = Promise.withResolvers<void>();
  metadata.mockReturnValue({ propose: (command) => isBack.promise.then(() => b.node.metadata.propose(command)) });
  const lock = await cluster.settle(b.source.keys.lock(signal));
  const late = stale.put('key', Uint8Array.of(1), signal).catch((error: unknown) => error);
  isBack.resolve();
  expect(await cluster.settle(late)).toMatchObject({ code: 'NotReady' });
  expect(await cluster.settle(b.source.keys.get('key', signal))).toBeUndefined();
  await cluster.settle(lock.release());
  await cluster.until(() => a.source.dropped() !== undefined);
});

test('nothing is written below cluster level 12', async () => {
  const cluster = new MachineCluster(false);
  Object.assign(cluster.config, { maxClusterLevel: 11 });
  const [a] = await cluster.startCluster('a');
  expect(await cluster.outcome(a!.source.keys.lock(signal))).toMatchObject({ code: 'NotReady' });
});
