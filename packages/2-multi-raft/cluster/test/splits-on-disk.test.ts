import { utf8Encode } from '@flotilla/bytes/internal';
import { FlotillaError, notReady } from '@flotilla/errors/internal';
import { vshardOfKey } from '@flotilla/routing';
import { encodeSessionEnvelope } from '@flotilla/wire';
import { expect, test } from 'vitest';
import { diskForksOf } from '../src/control-plane/split/disk-forks.js';
import { encodeSplitCommand } from '../src/host/split/split-command.js';
import { type ClusterNodeConfig, SessionStateMachine } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';
import { DiskMachine, MachineDisk, machineDisks } from './world/disk-machine.js';

/** Each command is its own key. */
class SplittingMachine extends DiskMachine {
  /** Runs before each deletion of a command, and may delay or fail it. */
  dropping: () => unknown = () => undefined;

  async dropVshard(vshard: number): Promise<boolean> {
    const at = this.state.applied.findIndex(({ text }) => vshardOfKey(text) === vshard);
    if (at >= 0) await this.dropping();
    return at >= 0 && this.state.applied.splice(at, 1).length > 0;
  }

  async *vshardSizes(): AsyncGenerator<Map<number, number>> {
    for (const text of this.state.texts) yield new Map([[vshardOfKey(text), 40]]);
  }
}

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];
const [STAYING, LEAVING] = [KEYS.slice(0, 3), KEYS.slice(3)];
const vshards = LEAVING.map((key) => vshardOfKey(key));

const reportOf = ({ node }: ClusterWorldNode) => node.internals().requireMember().control.splits.diskReport();

async function started(
  config: Partial<ClusterNodeConfig> = {},
  names = ['a', 'b', 'c'],
  engine = (_group: number): object => ({}),
) {
  const disk = machineDisks();
  const space = { freeBytes: 2 ** 30, folderBytes: 1_000 };
  const world = new ClusterWorld({
    config: { numGroups: 1, ...config },
    nodeOptions: (name) => ({
      machineFolders: Object.assign(disk(name), {
        usage: async () => ({
          freeBytes: space.freeBytes,
          groupBytes: new Map([...disk(name).folders.keys()].map((group) => [group, space.folderBytes])),
        }),
      }),
      stateMachine: (group) => new SessionStateMachine(Object.assign(new SplittingMachine(disk(name)), engine(group))),
    }),
  });
  const nodes = await world.startCluster(...names);
  await world.virtual.advance(5_000);
  const call = (key: string, at = 0) => world.settle(nodes[at]!.node.call(key, utf8Encode(key)));
  for (const key of KEYS) await call(key);
  const textsOf = ({ name }: ClusterWorldNode, group: number) => disk(name).texts(group).toSorted();
  /** Holds each step of a kind in the child, until the result is called. */
  const hold = (step: 'restore' | 'checkpoint', held = nodes) => {
    const released = Promise.withResolvers<void>();
    for (const { name } of held) disk(name).before = (each, group) => each === step && group === 2 && released.promise;
    return released.resolve;
  };
  return { world, nodes, disk, space, call, textsOf, hold };
}

test('the child gets the commands that come during the copy, and the parent deletes what has left', async () => {
  const { world, nodes, disk, call, textsOf, hold } = await started();
  const goOn = hold('restore');
  const splitting = nodes[0]!.node.split(1, { vshards });
  await world.virtual.advance(3_000);
  for (const key of KEYS) await call(key);
  expect(nodes[0]!.node.pendingSplits()).toEqual([]);
  goOn();
  await expect(world.settle(splitting)).resolves.toMatchObject({ child: 2 });
  await world.virtual.advance(5_000);
  const twice = (keys: string[]) => [...keys, ...keys].toSorted();
  for (const node of nodes) expect([textsOf(node, 1), textsOf(node, 2)]).toEqual([twice(STAYING), twice(LEAVING)]);
  // No voter has needed the child's snapshot.
  expect(nodes.map(({ name }) => disk(name).machine(2).snapshots)).toEqual([0, 0, 0]);
});

test('giving up during the copy changes nothing, and frees the folders', async () => {
  const { world, nodes, disk, hold } = await started();
  const [goOn, stop] = [hold('restore', nodes.slice(1)), new AbortController()];
  const splitting = nodes[0]!.node.split(1, { vshards, signal: stop.signal });
  await world.virtual.advance(3_000);
  stop.abort();
  await expect(world.settle(splitting)).rejects.toMatchObject({ code: 'Aborted', outcome: 'definite' });
  goOn();
  await world.virtual.advance(30_000);
  expect(nodes[0]!.node.routing().groups.size).toBe(2);
  for (const { name } of nodes) expect([await disk(name).list(), disk(name).kept]).toEqual([[1], []]);
});

test('a start removes the copy that a crash has interrupted', async () => {
  const { world, nodes, disk, hold } = await started();
  hold('restore', nodes.slice(1));
  nodes[0]!.node.split(1, { vshards }).catch(() => undefined);
  await world.virtual.advance(3_000);
  for (const node of nodes) node.crash();
  expect(await disk('a').list()).toEqual([1, 2]);
  await nodes[0]!.start();
  await world.virtual.advance(1_000);
  expect([await disk('a').list(), disk('a').kept]).toEqual([[1], []]);
});

test.each([false, true])(
  'a start removes the copy after a crash while the child opens, with files in it before: %s',
  async (hasFiles) => {
    const { world, nodes, disk } = await started({}, ['a']);
    const forks = diskForksOf(nodes[0]!.node.stateMachine(1))!;
    const copy = forks.copy.bind(forks);
    forks.copy = (split, target) => {
      const open = target.open.bind(target);
      if (hasFiles) target.open = () => target.emptyFolder().then(open);
      return copy(split, target);
    };
    disk('a').before = (step, group) => {
      if (step !== 'open' || group !== 2) return undefined;
      disk('a').folders.set(2, { applied: [], record: undefined });
      return new Promise(() => undefined);
    };
    // The crash below makes the split fail.
    nodes[0]!.node.split(1, { vshards }).catch(() => undefined);
    await world.until(() => disk('a').folders.get(2) !== undefined);
    nodes[0]!.crash();
    await nodes[0]!.start();
    await world.virtual.advance(1_000);
    expect([await disk('a').list(), disk('a').kept]).toEqual([[1], []]);
  },
);

test('a split that lacks disk space does not begin, and the node says why until one does', async () => {
  const { world, nodes, space } = await started();
  space.freeBytes = 1_000;
  await expect(world.settle(nodes[0]!.node.split(1))).rejects.toMatchObject({ code: 'InvalidArgument' });
  expect(nodes[0]!.node.routing().groups.size).toBe(2);
  expect(reportOf(nodes[0]!).refusals).toMatchObject([{ group: 1, error: { code: 'StorageFull' } }]);
  expect(nodes[0]!.eventsNamed('split.deferred')).toMatchObject([{ group: 1 }]);
  space.freeBytes = 2 ** 30;
  await world.settle(nodes[1]!.node.split(1));
  expect(reportOf(nodes[0]!).refusals).toEqual([]);
});

test('a split waits for the cluster level from which all members can replay it', async () => {
  const { world, nodes } = await started({ maxClusterLevel: 11 });
  await expect(world.settle(nodes[0]!.node.split(1))).rejects.toMatchObject({ code: 'InvalidArgument' });
});

test('a command that names no vShard is refused', async () => {
  const { world } = await started();
  const bare = encodeSessionEnvelope({ kind: 'bare', command: utf8Encode('a') });
  const proposal = world.leader(1)!.node.proposeToGroup(1, bare);
  await expect(world.settle(proposal)).rejects.toMatchObject({ code: 'InvalidArgument' });
});

test('a voter that was away during the split gets the child from a peer', async () => {
  const { world, nodes, textsOf } = await started();
  nodes[2]!.crash();
  await world.virtual.advance(5_000);
  await world.settle(nodes[0]!.node.split(1, { vshards }));
  await nodes[2]!.start();
  await world.virtual.advance(20_000);
  expect([textsOf(nodes[2]!, 1), textsOf(nodes[2]!, 2)]).toEqual([STAYING, LEAVING]);
});

test('a repair between the fork and the founding makes the child from the frozen data', async () => {
  const { world, nodes, disk, textsOf } = await started({ rebalanceIntervalMs: 0 }, ['a', 'b', 'c', 'd', 'e']);
  await world.until(() => world.leader(0)?.node.groupStatus(0).members.length === 5);
  const voters = nodes.filter(({ node }) => node.groupStatuses().some(({ group }) => group === 1));
  const hasForked = ({ node }: ClusterWorldNode) =>
    (node.stateMachine(1) as SessionStateMachine).heldFork !== undefined;
  for (const voter of voters) {
    disk(voter.name).before = (_step, group) => {
      if (group === 2 && voter.node.pendingSplits().length > 0 && hasForked(voter))
        throw new Error('the child is not founded');
    };
  }
  const [survivor, ...lost] = voters;
  survivor!.node.split(1, { vshards }).catch(() => undefined);
  await world.until(() => voters.every(hasForked));
  for (const node of lost) node.crash();
  await world.virtual.advance(5_000);
  await world.settle(survivor!.node.repair({}));
  await world.virtual.advance(20_000);
  expect([textsOf(survivor!, 1), textsOf(survivor!, 2)]).toEqual([STAYING, LEAVING]);
});

test('a group is split by itself while its data is too large, whatever its folder takes', async () => {
  const { world, nodes, space, call } = await started({ numGroups: 2, splitBytes: 2_000, rebalanceIntervalMs: 1_000 });
  const groups = () => nodes[0]!.node.routing().groups.size - 1;
  space.folderBytes = 1_000_000;
  await world.virtual.advance(30_000);
  expect(groups()).toBe(2);
  for (let at = 0; at < 200; at++) await call(`key ${at}`);
  space.folderBytes = 2_000_000;
  await world.virtual.advance(120_000);
  const settled = groups();
  await world.virtual.advance(60_000);
  expect([settled > 2, groups()]).toEqual([true, settled]);
});

test('an engine without vshardSizes is not split by the size of its folder, which may never shrink', async () => {
  const config = { numGroups: 2, splitBytes: 10, rebalanceIntervalMs: 1_000 };
  const { world, nodes } = await started(config, undefined, () => ({ vshardSizes: undefined }));
  await world.virtual.advance(30_000);
  expect(nodes[0]!.node.routing().groups.size).toBe(3);
});

test('the parent deletes nothing while its snapshot is read for the next split', async () => {
  const [first, drops] = [Promise.withResolvers<void>(), { count: 0 }];
  const dropping = () => (drops.count++, first.promise);
  const { world, nodes, disk } = await started({}, ['a'], (group) => (group === 1 ? { dropping } : {}));
  await world.settle(nodes[0]!.node.split(1, { vshards }));
  await world.until(() => drops.count === 1);
  const read = Promise.withResolvers<void>();
  disk('a').before = (step) => step === 'read' && read.promise;
  const next = nodes[0]!.node.split(1, { vshards: [vshardOfKey('a')] });
  await world.virtual.advance(500);
  first.resolve();
  await world.virtual.advance(3_000);
  expect(drops.count).toBe(1);
  read.resolve();
  await world.settle(next);
});

test('a deletion that fails is reported, and is tried again', async () => {
  const engine = { isBroken: true };
  const dropping = () => {
    if (engine.isBroken) throw new Error('a bug');
  };
  const { world, nodes, textsOf } = await started({}, ['a'], (group) => (group === 1 ? { dropping } : {}));
  await world.settle(nodes[0]!.node.split(1, { vshards }));
  await world.virtual.advance(5_000);
  expect(reportOf(nodes[0]!).failedDeletions).toMatchObject([{ group: 1 }]);
  expect(nodes[0]!.eventsNamed('split.deferred')).toHaveLength(1);
  engine.isBroken = false;
  await world.virtual.advance(30_000);
  expect([reportOf(nodes[0]!).failedDeletions, textsOf(nodes[0]!, 1)]).toEqual([[], STAYING]);
});

test('a copy whose engine hangs holds up no later split', async () => {
  const engine = { hangs: true };
  const dropping = () => engine.hangs && new Promise(() => undefined);
  const { world, nodes } = await started({}, ['a'], () => ({ dropping }));
  const stop = new AbortController();
  const first = nodes[0]!.node.split(1, { vshards, signal: stop.signal }).catch(() => undefined);
  await world.virtual.advance(1_000);
  stop.abort();
  await world.settle(first);
  engine.hangs = false;
  await expect(world.settle(nodes[0]!.node.split(1, { vshards }))).resolves.toMatchObject({ child: 2 });
});

test('splits that are asked for at the same time wait for each other', async () => {
  const { world, nodes } = await started({ numGroups: 3 });
  const results = await world.settle(Promise.all(nodes.map(({ node }, at) => node.split(at + 1))));
  expect(results.map(({ child }) => child).toSorted((one, other) => one - other)).toEqual([4, 5, 6]);
});

test('a machine without dropVshard cannot take the held fork for the state of the child', async () => {
  const parent = new SessionStateMachine(new SplittingMachine(new MachineDisk()));
  await parent.apply([
    { index: 1, term: 1, data: encodeSplitCommand({ kind: 'fork', split: { child: 2, vshards: [1] } }) },
  ]);
  const child = new SessionStateMachine({
    apply: () => [],
    snapshot: () => parent.snapshot(),
    restore: async () => undefined,
  });
  await expect(child.restore(parent.heldFork!.pin().read())).rejects.toMatchObject({ code: 'MalformedFrame' });
});

test('a stop does not wait for a deletion that hangs', async () => {
  const dropping = () => new Promise(() => undefined);
  const { world, nodes } = await started({}, ['a'], (group) => (group === 1 ? { dropping } : {}));
  await world.settle(nodes[0]!.node.split(1, { vshards }));
  await world.virtual.advance(3_000);
  await expect(world.settle(nodes[0]!.node.stop())).resolves.toBeUndefined();
});

test.for([
  ['its copy', 'restore', 1, notReady('not now')],
  [
    'opening the listed child',
    'open',
    2,
    new FlotillaError('StorageFull', { message: 'The disk is full.', details: {} }),
  ],
] as const)('a split goes on after %s has failed once', async ([, failing, time, error]) => {
  const { world, nodes, disk, textsOf } = await started({}, ['a']);
  let times = 0;
  disk('a').before = (step, group) => {
    if (step === failing && group === 2 && ++times === time) throw error;
  };
  await world.settle(nodes[0]!.node.split(1, { vshards }));
  expect([times > time, textsOf(nodes[0]!, 2)]).toEqual([true, LEAVING]);
});

test('the release waits for a voter that applies the fork late, so that its copy is not wasted', async () => {
  const { world, nodes, disk, call, hold, textsOf } = await started();
  const leader = world.leader(1)!;
  const late = nodes.find((node) => node !== leader)!;
  const goOn = hold('restore', [leader]);
  const splitting = leader.node.split(1, { vshards });
  await world.virtual.advance(3_000);
  await call('a', nodes.indexOf(leader));
  const checkpoint = Promise.withResolvers<void>();
  disk(late.name).before = (step, group) => step === 'checkpoint' && group === 1 && checkpoint.promise;
  const paused = late.node.snapshotNow(1);
  goOn();
  await world.until(() => leader.node.routing().vshards[vshards[0]!] === 2);
  await world.virtual.advance(3_000);
  checkpoint.resolve();
  await world.settle(Promise.all([paused, splitting]));
  await world.virtual.advance(3_000);
  const snapshots = nodes.map(({ name }) => disk(name).machine(2).snapshots);
  expect([textsOf(late, 2), snapshots]).toEqual([LEAVING, [0, 0, 0]]);
});
