import { initialRoutingTable, type PlannedMove } from '@flotilla/routing';
import { EMPTY_TOPOLOGY, vshardsOfGroup, withChild, withNode, withSplitRouted } from '@flotilla/routing/internal';
import { type VirtualRuntime, VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, expect, test } from 'vitest';
import { DEFAULT_CLUSTER_CONFIG } from '../config/cluster-config.js';
import { targetsOf } from '../metadata/apply-metadata.js';
import { applyPlacement } from '../metadata/metadata-changes.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import type { NodeLoad } from './node-load.js';
import type { RebalanceSettings } from './rebalance-settings.js';
import { RebalancerLoop } from './rebalancer-loop.js';
import { type PlannedSplit, planSplit } from './split-plan.js';
import type { SweepReport } from './sweep-report.js';
import type { RebalancerLoopOptions } from './sweeper.js';

const INTERVAL_MS = 30_000;
const DEAD_AFTER_MS = 600_000;

/** Eight data groups on three nodes, and one node that came later. */
function grownCluster(): MetadataState {
  let topology = EMPTY_TOPOLOGY;
  for (const id of [1, 2, 3, 4]) {
    topology = withNode(topology, {
      id,
      name: undefined,
      addresses: [`mem://n${id}:1`],
      state: 'active',
      incarnation: String(id).repeat(16),
      voter: true,
      versions: { min: 1, max: 1 },
      spkiPins: [],
    });
  }
  const routing = initialRoutingTable({ nodes: [1, 2, 3], dataGroups: 8, replicationFactor: 3 });
  const targets = targetsOf(routing);
  const metadata = targets.get(0);
  if (metadata !== undefined) targets.set(0, { ...metadata, voters: [1, 2, 3, 4] });
  return {
    ...EMPTY_METADATA,
    clusterId: 'aa'.repeat(16),
    replicationFactor: 3,
    epoch: 1,
    topology,
    routing,
    targets,
  };
}

/** A loop over a fake cluster. */
class Sweeps {
  readonly world = new VirtualWorld({ seed: 1 });
  readonly runtime: VirtualRuntime = this.world.createRuntime();
  readonly stopping = new AbortController();
  readonly reports: SweepReport[] = [];
  readonly dispatched: PlannedMove[][] = [];
  state = grownCluster();
  acting = true;
  electing: number[] = [];
  /** Nodes that answer, each with its CPU use. */
  nodes = new Map([1, 2, 3, 4].map((node) => [node, 0.1]));
  readMs = 0;
  readonly loop: RebalancerLoop;

  constructor(options: Partial<RebalancerLoopOptions> = {}) {
    this.loop = new RebalancerLoop({
      runtime: this.runtime,
      metadata: this,
      leaders: { leaderOf: () => 1 },
      balancer: { weigh: () => undefined },
      loads: { read: () => this.#loads() },
      sizes: { of: async () => undefined },
      strays: () => ({ due: [], provisional: [] }),
      gate: { electing: () => this.electing },
      dispatcher: {
        dispatch: async (moves) => {
          this.dispatched.push([...moves]);
        },
      },
      intervalMs: INTERVAL_MS,
      kickDelayMs: 1_000,
      replaceDeadAfterMs: DEAD_AFTER_MS,
      swept: (report) => this.reports.push(report),
      ...options,
    });
  }

  async #loads(): Promise<NodeLoad[]> {
    if (this.readMs > 0) await new Promise<void>((resolve) => this.runtime.setTimer(this.readMs, resolve));
    return [...this.nodes].map(([node, cpu]) => ({ node, labels: [], hears: [], cpu, groups: [] }));
  }

  run(): void {
    void this.loop.run(this.stopping.signal);
  }

  sweep(options = {}): Promise<SweepReport> {
    return this.world.settle(this.loop.sweepOnce(options));
  }
}

describe('files', () => {
  /** Groups 1 and 2 have large files. */
  function withFiles(): Sweeps {
    const fileBytes = new Map([1, 2].map((group) => [group, 1e8]));
    const loads = [1, 2, 3, 4].map((node) => ({ node, labels: [], hears: [], cpu: 0, groups: [], fileBytes }));
    const sweeps = new Sweeps({ loads: { read: async () => loads } });
    return sweeps;
  }

  test('are weighed', async () => {
    expect((await withFiles().sweep()).moves).toContainEqual(expect.objectContaining({ reason: 'size', to: 4 }));
  });
});

describe('the rebalancer sweeps', () => {
  test('one interval after the start, then one interval after the end of each sweep', async () => {
    const sweeps = new Sweeps();
    sweeps.readMs = 10_000;
    sweeps.run();
    await sweeps.world.advance(INTERVAL_MS - 1);
    expect(sweeps.reports.length).toBe(0);
    await sweeps.world.advance(10_001);
    expect(sweeps.reports.length).toBe(1);
    await sweeps.world.advance(INTERVAL_MS);
    expect(sweeps.reports.length).toBe(1);
    await sweeps.world.advance(10_000);
    expect(sweeps.reports.length).toBe(2);
  });

  test('soon after a kick, and only once for several kicks', async () => {
    const sweeps = new Sweeps();
    sweeps.readMs = 500;
    sweeps.run();
    for (let kick = 0; kick < 5; kick++) sweeps.loop.kick();
    await sweeps.world.advance(1_200);
    for (let kick = 0; kick < 5; kick++) sweeps.loop.kick();
    await sweeps.world.advance(5_000);
    expect(sweeps.reports.length).toBe(2);
  });

  test('after a pause in the joins, or at once on request', async () => {
    const sweeps = new Sweeps({ joinDelayMs: 3_000 });
    sweeps.run();
    for (let node = 0; node < 3; node++) {
      sweeps.loop.joined();
      sweeps.loop.kick();
      await sweeps.world.advance(2_000);
    }
    expect((await sweeps.sweep()).outcome).toBe('moved');
    await sweeps.world.advance(999);
    expect(sweeps.reports.length).toBe(1);
    await sweeps.world.advance(2);
    expect(sweeps.reports.length).toBe(2);
  });

  test('eventually, even if nodes keep joining', async () => {
    const sweeps = new Sweeps({ joinDelayMs: 3_000 });
    sweeps.run();
    for (let second = 0; second < 32; second++) {
      sweeps.loop.joined();
      sweeps.loop.kick();
      await sweeps.world.advance(1_000);
    }
    expect(sweeps.reports.length).toBe(1);
  });

  test('never after a stop, even with a pending kick', async () => {
    const sweeps = new Sweeps();
    sweeps.run();
    expect(sweeps.loop.metrics.up).toBe(1);
    sweeps.loop.kick();
    sweeps.stopping.abort();
    await sweeps.world.advance(10 * INTERVAL_MS);
    expect(sweeps.reports).toEqual([]);
    expect(sweeps.loop.metrics).toMatchObject({ up: 0, sweeps: 0 });
  });

  test('again after a stop and a new start', async () => {
    const sweeps = new Sweeps();
    sweeps.run();
    sweeps.stopping.abort();
    await sweeps.world.advance(INTERVAL_MS / 2);
    void sweeps.loop.run(new AbortController().signal);
    await sweeps.world.advance(INTERVAL_MS - 1);
    expect(sweeps.reports.length).toBe(0);
    await sweeps.world.advance(2);
    expect(sweeps.reports.length).toBe(1);
  });

  test('only while its node leads group 0', async () => {
    const sweeps = new Sweeps();
    sweeps.acting = false;
    sweeps.run();
    await sweeps.world.advance(10 * INTERVAL_MS);
    expect(sweeps.reports).toEqual([]);
    expect(await sweeps.sweep()).toMatchObject({ outcome: 'skipped', remark: 'this node does not lead group 0' });
  });
});

describe('a sweep', () => {
  test('moves a few groups to a new node, deterministically', async () => {
    const sweeps = new Sweeps();
    const first = await sweeps.sweep();
    expect(first).toMatchObject({ outcome: 'moved', moves: { length: 4 } });
    expect(first.moves.every(({ to, from }) => to === 4 && from !== undefined)).toBe(true);
    expect(sweeps.dispatched).toEqual([first.moves]);
    expect((await sweeps.sweep()).moves).toEqual(first.moves);
    expect(sweeps.loop.metrics).toMatchObject({ sweeps: 2, moves: 8, failures: 0 });
  });

  test('only reports its moves in a dry run', async () => {
    const sweeps = new Sweeps();
    expect(await sweeps.sweep({ dryRun: true })).toMatchObject({ outcome: 'planned', moves: { length: 4 } });
    expect(sweeps.dispatched).toEqual([]);
    expect(sweeps.reports).toEqual([]);
  });

  test('is skipped during an election, even one that begins while loads are collected', async () => {
    const sweeps = new Sweeps();
    sweeps.electing = [3];
    expect(await sweeps.sweep()).toMatchObject({ outcome: 'skipped', remark: 'group 3 is electing a leader' });
    sweeps.electing = [];
    sweeps.readMs = 100;
    const sweep = sweeps.loop.sweepOnce();
    await sweeps.world.advance(50);
    sweeps.electing = [2];
    expect(await sweeps.world.settle(sweep)).toMatchObject({ outcome: 'skipped' });
    expect(sweeps.dispatched).toEqual([]);
  });

  test('waits only for a while if an election does not end, and leaves that group out', async () => {
    const sweeps = new Sweeps();
    sweeps.electing = [1];
    expect((await sweeps.sweep()).outcome).toBe('skipped');
    await sweeps.world.advance(10_000);
    const { outcome, moves } = await sweeps.sweep();
    expect([outcome, moves.some(({ group }) => group === 1)]).toEqual(['moved', false]);
  });

  test('replaces a dead node also at the start of an election', async () => {
    const sweeps = new Sweeps();
    sweeps.nodes.delete(3);
    await sweeps.sweep();
    await sweeps.world.advance(DEAD_AFTER_MS);
    sweeps.electing = [1];
    expect((await sweeps.sweep()).moves.at(-1)).toMatchObject({ from: 3, to: 4, reason: 'repair' });
  });

  test('moves machines on disk only to a node whose disk has room for them', async () => {
    const groupBytes = new Map([1, 2, 3, 4, 5, 6, 7, 8].map((group) => [group, 1_000]));
    const loadsWith = (freeBytes: number) => async () =>
      [1, 2, 3, 4].map((node) => {
        const disk = node === 4 ? { freeBytes, groupBytes: new Map() } : { freeBytes: 1e6, groupBytes };
        return { node, labels: [], hears: [], cpu: 0, groups: [], disk };
      });
    const moved = async (freeBytes: number) =>
      (await new Sweeps({ loads: { read: loadsWith(freeBytes) } }).sweep()).moves.length;
    expect([await moved(1_000), await moved(2_000), await moved(1e6)]).toEqual([0, 1, 4]);
  });

  test.each([
    ['its log and the replica', 0, 2_000, 1],
    ['no second copy of the replica', 0, 1_900, 0],
    ['too little beside its log', 1_500, 2_000, 0],
  ])('counts the disk of a node that has room for %s', async (_, otherDiskBytes, freeBytes, moves) => {
    const groupBytes = new Map([1, 2, 3, 4, 5, 6, 7, 8].map((group) => [group, 1_000]));
    const read = async () =>
      [1, 2, 3, 4].map((node) => {
        const disk = node === 4 ? { freeBytes, groupBytes: new Map() } : { freeBytes: 1e6, groupBytes };
        return { node, labels: [], hears: [], cpu: 0, groups: [], disk, otherDiskBytes };
      });
    expect((await new Sweeps({ loads: { read } }).sweep()).moves).toHaveLength(moves);
  });

  test('moves one group at a time while a node is busy', async () => {
    const sweeps = new Sweeps();
    sweeps.nodes.set(2, 0.95);
    expect(await sweeps.sweep()).toMatchObject({
      outcome: 'moved',
      moves: { length: 1 },
      remark: 'node 2 uses more than 80 % of its processor, so one group moves at a time',
    });
  });

  test('replaces the replicas of a node that has been unreachable for ten minutes, and not before', async () => {
    const sweeps = new Sweeps();
    sweeps.nodes.delete(3);
    const repairs = async () =>
      (await sweeps.sweep({ dryRun: true })).moves.filter(({ reason }) => reason === 'repair');
    expect(await repairs()).toEqual([]);
    await sweeps.world.advance(DEAD_AFTER_MS - 1);
    expect(await repairs()).toEqual([]);
    await sweeps.world.advance(1);
    expect(await repairs()).toMatchObject([{ from: 3 }, { from: 3 }, { from: 3 }, { from: 3 }]);
    // Another leader of group 0 does not know how long, and waits again.
    sweeps.state = { ...sweeps.state, epoch: 2 };
    expect(await repairs()).toEqual([]);
  });

  test('gives no replica to a node whose disk is full, and names the disk as the cause', async () => {
    const read = async () =>
      [1, 2, 3, 4].map((node) => ({ node, labels: [], hears: [], cpu: 0, groups: [], cannotWrite: node === 4 }));
    const { moves, remark } = await new Sweeps({ loads: { read } }).sweep();
    expect([moves, remark]).toEqual([[], expect.stringMatching(/^node 4 .*disk/)]);
  });

  test('replaces a node whose disk stays full, although the others hear it', async () => {
    let answering = [1, 2, 3, 4];
    let full = 3;
    const read = async () =>
      answering.map((node) => ({ node, labels: [], hears: [3], cpu: 0, groups: [], cannotWrite: node === full }));
    const sweeps = new Sweeps({ loads: { read } });
    const repairs = async () =>
      (await sweeps.sweep({ dryRun: true })).moves.filter(({ reason }) => reason === 'repair').map(({ from }) => from);
    expect(await repairs()).toEqual([]);
    answering = [1, 2, 4];
    await sweeps.world.advance(DEAD_AFTER_MS);
    expect(await repairs()).toEqual([3, 3, 3, 3]);
    [answering, full] = [[1, 2, 3, 4], 0];
    expect(await repairs()).toEqual([]);
  });

  test('never replaces a dead node if replaceDeadAfterMs is 0', async () => {
    const sweeps = new Sweeps({ replaceDeadAfterMs: 0 });
    sweeps.nodes.delete(3);
    await sweeps.sweep({ dryRun: true });
    await sweeps.world.advance(100 * DEAD_AFTER_MS);
    const { moves } = await sweeps.sweep({ dryRun: true });
    expect(moves.filter(({ from }) => from === 3)).toEqual([]);
  });

  test('that fails is reported and counted, and the loop continues', async () => {
    const sweeps = new Sweeps({ dispatcher: { dispatch: () => Promise.reject(new Error('group 0 is full')) } });
    sweeps.run();
    await sweeps.world.advance(2 * INTERVAL_MS);
    expect(sweeps.reports).toMatchObject([
      { outcome: 'failed', remark: expect.stringContaining('group 0 is full') },
      { outcome: 'failed' },
    ]);
    expect(sweeps.loop.metrics).toMatchObject({ failures: 2, errors: { load: 0, move: 2 } });
  });

  test('that cannot read the loads counts as another kind of error', async () => {
    const sweeps = new Sweeps({ loads: { read: () => Promise.reject(new Error('no figures')) } });
    await sweeps.sweep();
    expect(sweeps.loop.metrics.errors).toEqual({ load: 1, plan: 0, move: 0, split: 0 });
  });
});

describe('the settings of the rebalancer', () => {
  const settingsOf = (some: Partial<RebalanceSettings>) => ({ settings: { ...DEFAULT_CLUSTER_CONFIG, ...some } });

  test.each<[Partial<RebalanceSettings>, cpu: number, outcome: string, moves: number, busySweeps: number]>([
    [{}, 0.6, 'moved', 4, 0],
    [{ rebalanceMovesMax: 2 }, 0.6, 'moved', 2, 0],
    [{ rebalanceBusyPercent: 50 }, 0.6, 'moved', 1, 1],
    [{ rebalanceBusyPercent: 100 }, 1, 'moved', 4, 0],
    [{ rebalanceBusyMovesMax: 3 }, 0.9, 'moved', 3, 1],
    [{ rebalanceBusyMovesMax: 3, rebalanceMovesMax: 2 }, 0.9, 'moved', 2, 1],
    [{ rebalanceBusyMovesMax: 0 }, 0.9, 'skipped', 0, 1],
    [{ rebalanceBusyMovesMax: 0 }, 0.6, 'moved', 4, 0],
  ])('%o decide how many groups move at a processor use of %d', async (some, cpu, outcome, moves, busySweeps) => {
    const sweeps = new Sweeps(settingsOf(some));
    sweeps.nodes.set(2, cpu);
    expect(await sweeps.sweep()).toMatchObject({ outcome, moves: { length: moves } });
    expect(sweeps.loop.metrics.backPressureSweeps).toBe(busySweeps);
  });

  test.each<[Partial<RebalanceSettings>, writesPerSecond: number, isMoved: boolean]>([
    [{}, 200, true],
    [{ rebalanceRequestsPerSecond: 500 }, 200, false],
    [{ rebalanceImbalancePercent: 150 }, 200, false],
    [{}, 20, false],
    [{ rebalanceRequestsPerSecond: 10 }, 20, true],
  ])('%o decide whether two groups with %d writes a second part', async (some, rate, isMoved) => {
    const routing = initialRoutingTable({ nodes: [1, 2], dataGroups: 4, replicationFactor: 1 });
    const read = async (): Promise<NodeLoad[]> =>
      [1, 2].map((node) => {
        const held = [...routing.groups.values()].filter(({ group, voters }) => group > 0 && voters.includes(node));
        const writes = node === 1 ? (rate * sweeps.runtime.now()) / 1_000 : 0;
        return {
          node,
          labels: [],
          hears: [],
          cpu: 0,
          groups: held.map(({ group }) => ({ group, writes, reads: 0, bytes: 0 })),
        };
      });
    const sweeps: Sweeps = new Sweeps({ ...settingsOf(some), loads: { read }, leaders: { leaderOf: () => undefined } });
    const targets = targetsOf(routing);
    targets.delete(0);
    sweeps.state = { ...sweeps.state, replicationFactor: 1, routing, targets };
    await sweeps.sweep();
    await sweeps.world.advance(INTERVAL_MS);
    expect((await sweeps.sweep()).moves.some(({ reason }) => reason === 'load')).toBe(isMoved);
  });
});

test('a sweep whose plan is stale when it reaches the log is skipped, and does not count as a failure', async () => {
  const stale = { kind: 'placement', topologyVersion: 0, routingVersion: 0, targets: [], kept: 0 } as const;
  const { loop, world } = new Sweeps({
    dispatcher: { dispatch: async (_, state) => void applyPlacement(state, stale) },
  });
  const sweep = loop.sweepOnce();
  await world.advance(1);
  expect(await sweep).toMatchObject({ outcome: 'skipped', remark: 'the cluster changed during the sweep' });
  expect(loop.metrics.failures).toBe(0);
});

describe('a group that is too large', () => {
  function withLargeGroup(
    { canFork = true, isShortOfMemory = false, stoppedOn = 0 },
    options: Partial<RebalancerLoopOptions> = {},
  ) {
    const groups = [{ group: 5, writes: 0, reads: 0, bytes: 2_000, canFork, isShortOfMemory }];
    const loads = [1, 2, 3].map((node) => {
      const stopped = node === stoppedOn ? [{ group: 5, forMs: 0, healing: 'reopening' as const }] : [];
      return { node, labels: [], hears: [], cpu: 0, groups, stopped };
    });
    const dispatcher = { dispatch: async () => undefined, split: async () => undefined };
    return new Sweeps({ splitBytes: 1_000, loads: { read: async () => loads }, dispatcher, ...options });
  }

  test('is halved, and then left alone for a while', async () => {
    const sweeps = withLargeGroup({});
    expect((await sweeps.sweep()).split).toMatchObject({ group: 5, reason: 'size', vshards: { length: 64 } });
    expect((await sweeps.sweep()).outcome).toBe('nothing');
    expect(sweeps.loop.metrics.splits).toBe(1);
  });

  test('is not split again if sizes by vShard are unknown and its last split moved no data', async () => {
    const sweeps = withLargeGroup({});
    const split = { child: 9, vshards: [4, 12] };
    const routing = withSplitRouted(withChild(sweeps.state.routing, 5, split.child), split);
    sweeps.state = { ...sweeps.state, routing, targets: targetsOf(routing) };
    expect((await sweeps.sweep()).outcome).toBe('nothing');
  });

  test('stays whole if an election begins while it is measured', async () => {
    const sweeps: Sweeps = withLargeGroup({}, { sizes: { of: async () => void (sweeps.electing = [3]) } });
    expect((await sweeps.sweep()).outcome).toBe('skipped');
    expect(sweeps.loop.metrics.splits).toBe(0);
  });

  test('stays whole while one of its replicas has stopped', async () => {
    expect((await withLargeGroup({ stoppedOn: 2 }).sweep()).split).toBeUndefined();
  });

  test('stays whole while memory is short, or its state machine cannot fork', async () => {
    expect((await withLargeGroup({ isShortOfMemory: true }).sweep()).outcome).toBe('nothing');
    expect((await withLargeGroup({ canFork: false }).sweep()).outcome).toBe('nothing');
  });
});

test.each([
  ['zone=a', 'load'],
  ['host=1', undefined],
])('a busy group is split only if two preferred nodes can lead its halves: %s', async (label, reason) => {
  const state = grownCluster();
  const groups = [{ group: 5, writes: 0, reads: 0, bytes: 0, canFork: true }];
  const busy = vshardsOfGroup(state.routing, 5);
  const split = await planSplit({
    state,
    loads: [1, 2, 3].map((node) => ({ node, labels: ['zone=a', `host=${node}`], hears: [], cpu: 0, groups })),
    requests: Array.from({ length: 1_024 }, (_, vshard) => (busy.includes(vshard) ? 1 : 0)),
    cooling: new Set(),
    sizesOf: async () => undefined,
    splitBytes: 0,
    splitRequestsPerSecond: 10,
    leaderPreference: [label],
  });
  expect((split as PlannedSplit | undefined)?.reason).toBe(reason);
});

test.each([
  [4, 5],
  [5, undefined],
])('while group %i has no leader, the large group 5 is split only if it has one itself', async (electing, planned) => {
  const groups = [{ group: 5, writes: 0, reads: 0, bytes: 2_000, canFork: true }];
  const split = await planSplit({
    state: grownCluster(),
    loads: [1, 2, 3].map((node) => ({ node, labels: [], hears: [], cpu: 0, groups })),
    requests: [],
    cooling: new Set(),
    leaderless: new Set([electing]),
    sizesOf: async () => undefined,
    splitBytes: 1_000,
    splitRequestsPerSecond: 0,
  });
  expect((split as PlannedSplit | undefined)?.group).toBe(planned);
});

describe('a move without progress', () => {
  /** Node 1 leads all groups. Group 1 is to get node 4 in place of `from`, and nothing is left to copy. */
  function moving(from: number, options: Partial<RebalancerLoopOptions> = {}, change: Partial<NodeLoad> = {}): Sweeps {
    const groups = [{ group: 1, writes: 5, reads: 0, bytes: 0 }];
    const load = { labels: [], hears: [1, 2, 3, 4], cpu: 0, groups, receivedBytes: new Map<number, number>() };
    const loads = [1, 2, 3].map((node): NodeLoad => ({ ...load, node })).concat({ ...load, node: 4, ...change });
    const sweeps = new Sweeps({ loads: { read: async () => loads }, ...options });
    const { routing, targets } = sweeps.state;
    const target = { ...targets.get(1)!, voters: [1, 2, 3, 4].filter((node) => node !== from) };
    sweeps.state = { ...sweeps.state, targets: new Map([...routing.groups, [1, target]]) };
    sweeps.run();
    return sweeps;
  }

  test.for([INTERVAL_MS, 0])('is reported after a minute, until its next step (interval %i)', async (intervalMs) => {
    const sweeps = moving(1, { intervalMs });
    await sweeps.world.advance(intervalMs + 55_000);
    expect(sweeps.loop.troubles().stalledMoves).toEqual([]);
    await sweeps.world.advance(10_000);
    expect(sweeps.loop.troubles().stalledMoves).toMatchObject([{ group: 1, forMs: 65_000 }]);
    sweeps.state = { ...sweeps.state, targets: sweeps.state.routing.groups };
    expect(sweeps.loop.troubles().stalledMoves).toEqual([]);
  });

  test('is measured without a sweep if automatic moves are off', async () => {
    const sweeps = moving(1, { intervalMs: 0 });
    await sweeps.world.advance(120_000);
    expect([sweeps.reports, sweeps.dispatched]).toEqual([[], []]);
  });

  test.for([
    { what: 'has no leader', options: { leaders: { leaderOf: () => undefined } }, change: {}, isStalled: true },
    { what: 'goes to a full disk', options: {}, change: { cannotWrite: true }, isStalled: true },
    { what: 'goes to a node that does not answer', options: {}, change: { node: 5 }, isStalled: true },
    { what: 'is still being copied', options: {}, change: { groups: [] }, isStalled: false },
    { what: 'is not measured', options: {}, change: { receivedBytes: undefined }, isStalled: false },
  ])('counts as stalled if it $what: $isStalled', async ({ options, change, isStalled }) => {
    const sweeps = moving(2, { ...options, intervalMs: 0 }, change);
    await sweeps.world.advance(70_000);
    expect(sweeps.loop.troubles().stalledMoves).toHaveLength(Number(isStalled));
  });

  test('is not that of group 0, which waits until a draining node has left the data groups', async () => {
    const sweeps = moving(2, { intervalMs: 0 });
    const { topology, routing, targets } = sweeps.state;
    const before = { ...routing.groups.get(0)!, voters: [1, 2, 3, 4] };
    sweeps.state = {
      ...sweeps.state,
      topology: withNode(topology, { ...topology.nodes.get(2)!, state: 'draining' }),
      routing: { ...routing, groups: new Map(routing.groups).set(0, before) },
      targets: new Map(targets).set(0, { ...before, voters: [1, 3, 4] }),
    };
    await sweeps.world.advance(70_000);
    expect(sweeps.loop.troubles().stalledMoves?.map(({ group }) => group)).not.toContain(0);
  });

  test('has the error of its last step as the reason', async () => {
    const sweeps = moving(2, { moveErrorOf: () => 'the error' });
    const { routing } = sweeps.state;
    const groups = new Map(routing.groups).set(1, { ...routing.groups.get(1)!, voters: [1, 2, 3, 4] });
    sweeps.state = { ...sweeps.state, routing: { ...routing, groups } };
    await sweeps.world.advance(INTERVAL_MS + 70_000);
    expect(sweeps.loop.troubles().stalledMoves).toMatchObject([{ group: 1, reason: 'the error' }]);
  });
});
