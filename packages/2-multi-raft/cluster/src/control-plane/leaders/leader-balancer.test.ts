import { EMPTY_TOPOLOGY, initialRoutingTable, type NodeState, withNode } from '@flotilla/routing/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { ReconcileLoop } from '../control/reconcile-loop.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import { LeaderBalancer } from './leader-balancer.js';

function stateOf(dataGroups: number, states: readonly NodeState[]): MetadataState {
  let topology = EMPTY_TOPOLOGY;
  for (const [at, state] of states.entries()) {
    topology = withNode(topology, {
      id: at + 1,
      name: undefined,
      addresses: [],
      state,
      incarnation: String(at + 1).repeat(16),
      voter: true,
      versions: { min: 1, max: 1 },
      spkiPins: [],
    });
  }
  const nodes = states.map((_, at) => at + 1);
  return { ...EMPTY_METADATA, topology, routing: initialRoutingTable({ nodes, dataGroups, replicationFactor: 3 }) };
}

/** A running balancer whose transfers change `leaders` at once; 0: the group has no leader. */
function startBalancer(
  world: VirtualWorld,
  state: MetadataState,
  leaders: Map<number, number>,
  thresholds = { loadMin: 100, tolerance: 0.2 },
) {
  const runtime = world.createRuntime();
  const loop = new ReconcileLoop(runtime);
  const optional = new Set<boolean>();
  const balancer = new LeaderBalancer({
    runtime,
    nodeId: 1,
    electionTimeoutMs: 500,
    metadata: { state, acting: true, propose: () => Promise.reject(new Error('nothing is proposed')) },
    leaders: { leaderOf: (group) => (leaders.get(group) === 0 ? undefined : leaders.get(group)) },
    mayLead: () => true,
    thresholds,
    commands: {
      transferLeadership: async (_from, group, to, how) => {
        optional.add(how?.isOptional === true);
        leaders.set(group, to);
      },
    },
  });
  loop.run([(pass) => balancer.reconcile(pass)], new AbortController().signal);
  return { balancer, loop, optional };
}

/** Returns the leaders after balancing. At first node 1 leads all groups except the leaderless one. */
async function balanced(state: MetadataState, leaderless: number): Promise<Map<number, number>> {
  const world = new VirtualWorld({ seed: 1 });
  const leaders = new Map([...state.routing.groups.keys()].map((group) => [group, group === leaderless ? 0 : 1]));
  startBalancer(world, state, leaders);
  await world.advance(30_000);
  return leaders;
}

test('a group without a leader does not block the balancing of the others', async () => {
  const leaders = await balanced(stateOf(7, ['active', 'active', 'active']), 4);
  const led = [1, 2, 3].map((node) => [...leaders].filter(([group, leader]) => group !== 0 && leader === node).length);
  expect(led).toEqual([2, 2, 2]);
});

test('a group without a leader does not keep other leaders on a draining node', async () => {
  const leaders = await balanced(stateOf(5, ['draining', 'active', 'active']), 2);
  expect([...leaders].filter(([, leader]) => leader === 1)).toEqual([]);
});

test('with even counts, a busy and a quiet group swap leaders, once for each load report', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const leaders = new Map([1, 2, 3, 4].map((group) => [group, group <= 2 ? 1 : 2]));
  const { balancer } = startBalancer(world, stateOf(4, ['active', 'active']), leaders);
  await world.advance(5_000);
  expect([...leaders.values()]).toEqual([1, 1, 2, 2]);
  const loads = new Map([
    [1, 900],
    [2, 700],
    [3, 10],
    [4, 20],
  ]);
  balancer.weigh(loads);
  await world.advance(5_000);
  expect([...leaders.values()]).toEqual([2, 1, 2, 1]);
  // The groups that moved stay where they are for a while, whatever their load.
  balancer.weigh(new Map([...loads].map(([group, load]) => [group, 1_000 - load])));
  await world.advance(5_000);
  expect([...leaders.values()]).toEqual([2, 1, 2, 1]);
});

test.each([
  [{ loadMin: 100, tolerance: 0.2 }, 2],
  [{ loadMin: 1_000, tolerance: 0.2 }, 1],
  [{ loadMin: 100, tolerance: 1 }, 1],
])('the thresholds %o decide whether a leader moves by load', async (thresholds, leader) => {
  const world = new VirtualWorld();
  const leaders = new Map([1, 1, 1, 2, 2].entries());
  const { balancer } = startBalancer(world, stateOf(4, ['active', 'active']), leaders, thresholds);
  balancer.weigh(new Map([0, 500, 400, 10, 10].entries()));
  await world.advance(5_000);
  expect(leaders.get(1)).toBe(leader);
});

test('a leader that was chosen by load hands over at once when it must leave its group', async () => {
  const world = new VirtualWorld();
  const state = stateOf(4, ['active', 'active', 'active']);
  const targets = new Map(state.routing.groups);
  const leaders = new Map([1, 1, 1, 2, 3].entries());
  startBalancer(world, { ...state, targets }, leaders).balancer.weigh(new Map([1, 2].map((group) => [group, 500])));
  await world.advance(2_500);
  expect(leaders.get(1)).toBe(3);
  targets.set(1, { ...targets.get(1)!, voters: [1, 2] });
  await world.advance(2_500);
  expect(leaders.get(1)).not.toBe(3);
});

test('balancing pauses after a peer is suspected, so that a connection reset moves no leader', async () => {
  const world = new VirtualWorld();
  const leaders = new Map([1, 1, 2].entries());
  const { loop } = startBalancer(world, stateOf(2, ['active', 'active']), leaders);
  await world.advance(5_100);
  leaders.set(2, 1);
  loop.wake({ kind: 'peer-suspected', node: 2 });
  await world.advance(900);
  expect([...leaders.values()]).toEqual([1, 1, 1]);
  await world.advance(200);
  expect([...leaders.values()]).toContain(2);
});

test('wakes that do not concern the balancer cause no new plan', async () => {
  const world = new VirtualWorld();
  const leaders = new Map([1, 1, 2].entries());
  const { loop } = startBalancer(world, stateOf(2, ['active', 'active']), leaders);
  await world.advance(5_100);
  const lookups = vi.spyOn(leaders, 'get');
  loop.wake({ kind: 'conf-change', group: 1, index: 9 });
  await world.advance(100);
  expect(lookups).not.toHaveBeenCalled();
});

test('under a steady and skewed load, the busiest node only gets lighter, and then no leader moves', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const state = stateOf(
    48,
    Array.from({ length: 8 }, () => 'active'),
  );
  const groups = [...state.routing.groups.values()];
  const leaders = new Map(groups.map(({ group, voters }) => [group, voters[0]!]));
  const loads = new Map(groups.slice(1).map(({ group }) => [group, 600 / (3 + ((group * 8) % 49))]));
  const peak = (): number =>
    Math.max(
      ...[...Map.groupBy(loads, ([group]) => leaders.get(group)).values()].map((own) =>
        own.reduce((sum, [, load]) => sum + load, 0),
      ),
    );
  const { balancer } = startBalancer(world, state, leaders);
  await world.advance(10_000);
  const [peaks, placements] = [[peak()], new Set<string>()];
  for (let sweep = 0; sweep < 30; sweep++) {
    balancer.weigh(loads);
    await world.advance(30_000);
    peaks.push(peak());
    if (sweep >= 1) placements.add([...leaders.values()].join());
  }
  expect(peaks).toEqual(peaks.toSorted((a, b) => b - a));
  expect(peaks.at(-1)).toBeLessThan((1.2 * [...loads.values()].reduce((sum, load) => sum + load)) / 8);
  expect(placements.size).toBe(1);
});

test('elections that never end in one group delay the balancing of the others only for a while', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const leaders = new Map([0, 1, 2, 3].map((group) => [group, 1]));
  const { loop } = startBalancer(world, stateOf(3, ['active', 'active', 'active']), leaders);
  for (let elections = 0; elections < 20; elections++) {
    loop.wake({ kind: 'leader', group: 9 });
    await world.advance(500);
  }
  expect(new Set(leaders.values()).size).toBe(3);
});

test.for([
  ['active', true],
  ['draining', false],
] as const)('transfers from a node that is %s are optional: %s', async ([nodeState, isOptional]) => {
  const [world, state] = [new VirtualWorld({ seed: 1 }), stateOf(3, [nodeState, 'active', 'active'])];
  const { optional } = startBalancer(world, state, new Map([1, 2, 3].map((group) => [group, 1])));
  await world.advance(30_000);
  expect([...optional]).toEqual([isOptional]);
});

test.for([
  { why: 'a move takes it out of the group', target: [3, 4], full: [], leader: 3 },
  { why: 'its disk is full', target: [1, 2, 3], full: [1, 2], leader: 3 },
  { why: 'all disks are full', target: [1, 2, 3], full: [1, 2, 3], leader: 1 },
  { why: 'only the disk of another voter is full', target: [1, 2, 3], full: [2], leader: 1 },
])('node $leader leads group 0 after node 1 has found that $why', async ({ target, full, leader }) => {
  const world = new VirtualWorld({ seed: 1 });
  const state = stateOf(1, ['active', 'active', 'active']);
  const targets = new Map([[0, { ...state.routing.groups.get(0)!, voters: target }]]);
  const leaders = new Map([[0, 1]]);
  const { balancer } = startBalancer(world, { ...state, targets }, leaders);
  balancer.noteDisks([1, 2, 3].map((node) => ({ node, cannotWrite: new Set<number>(full).has(node) })));
  await world.advance(5_000);
  expect(leaders.get(0)).toBe(leader);
});

test('a leader that a move takes out of its group may refuse a successor that declines to lead', async () => {
  const [world, state] = [new VirtualWorld(), stateOf(2, ['active', 'active', 'active'])];
  const targets = new Map(state.routing.groups);
  targets.set(1, { ...targets.get(1)!, voters: [1, 2] });
  const { optional } = startBalancer(world, { ...state, targets }, new Map([1, 3, 2].entries()));
  await world.advance(30_000);
  expect([...optional]).toEqual([true]);
});
