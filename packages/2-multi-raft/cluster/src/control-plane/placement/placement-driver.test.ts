import { EMPTY_TOPOLOGY, type GroupPlacement, initialRoutingTable, withNode } from '@flotilla/routing/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { ReconcileLoop } from '../control/reconcile-loop.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import { PlacementDriver } from './placement-driver.js';

/** Two groups of three that both want a fourth voter; group 0 has not heard of anything yet. */
function unchangedState(): MetadataState {
  let topology = EMPTY_TOPOLOGY;
  for (const id of [1, 2, 3, 4]) {
    topology = withNode(topology, {
      id,
      name: undefined,
      addresses: [],
      // Moves to a joining node are not paced.
      state: id === 4 ? 'joining' : 'active',
      incarnation: String(id).repeat(16),
      voter: true,
      versions: { min: 1, max: 1 },
      spkiPins: [],
    });
  }
  const places = (voters: readonly number[]): Map<number, GroupPlacement> =>
    new Map([1, 2].map((group) => [group, { group, incarnation: 0, confIndex: 5, voters, learners: [] }]));
  const table = initialRoutingTable({ nodes: [1], dataGroups: 2, replicationFactor: 3 });
  return {
    ...EMPTY_METADATA,
    clusterId: 'aa'.repeat(16),
    replicationFactor: 3,
    topology,
    routing: { ...table, groups: places([1, 2, 3]) },
    targets: places([1, 2, 4]),
  };
}

test('a wake while two groups are busy repeats the actions of each only once', async () => {
  const world = new VirtualWorld({ seed: 1, eventsPerInstantMax: 10_000 });
  const runtime = world.createRuntime();
  const state = unchangedState();
  let changes = 0;
  const driver = new PlacementDriver({
    metadata: { state, acting: true, propose: () => Promise.reject(new Error('nothing is proposed')) },
    leaders: { leaderOf: () => 1, learnLeader: () => undefined },
    peers: { isReachable: () => true },
    openFailed: () => undefined,
    commands: {
      openReplica: () => Promise.resolve(),
      changeMembership: async (_leader, { group }) => {
        changes++;
        // Longer than a turn, and not for all groups alike, so that each finds the other at work.
        for (let turn = 0; turn <= 10 + 3 * group; turn++)
          await new Promise<void>((resolve) => runtime.nextTurn(resolve));
        return { confIndex: 6, voters: [], learners: [] };
      },
    },
  });
  const loop = new ReconcileLoop(runtime);
  loop.run([(pass) => driver.reconcile(pass)], new AbortController().signal);
  loop.wake();
  await world.advance(1_000);
  // Each group did its action, and once more for the wake that came while it was busy.
  expect(changes).toBe(4);
});

test.each([
  ['has no leader', (group: number) => (group === 1 ? undefined : 1), () => Promise.resolve()],
  ['has a leader that never answers', () => 1, () => new Promise<never>(() => undefined)],
])('a group that %s does not delay other groups', async (_, leaderOf, answerOfFirst) => {
  const world = new VirtualWorld({ seed: 1 });
  const changed: number[] = [];
  const driver = new PlacementDriver({
    metadata: {
      state: unchangedState(),
      acting: true,
      propose: () => Promise.reject(new Error('nothing is proposed')),
    },
    leaders: { leaderOf, learnLeader: () => undefined },
    peers: { isReachable: () => true },
    openFailed: () => undefined,
    commands: {
      openReplica: () => Promise.resolve(),
      changeMembership: async (_leader, { group }) => {
        if (group === 1) await answerOfFirst();
        changed.push(group);
        return { confIndex: 6, voters: [], learners: [] };
      },
    },
  });
  new ReconcileLoop(world.createRuntime()).run([(pass) => driver.reconcile(pass)], new AbortController().signal);
  await world.advance(1_000);
  expect(changed).toContain(2);
  expect(changed).not.toContain(1);
});

test('a retry does not plan all groups again while the metadata is unchanged', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const state = unchangedState();
  const scans = vi.spyOn(state.targets, 'keys');
  const changeMembership = vi.fn<() => Promise<never>>(() => Promise.reject(new Error('the leader is busy')));
  const driver = new PlacementDriver({
    metadata: { state, acting: true, propose: () => Promise.reject(new Error('nothing is proposed')) },
    leaders: { leaderOf: () => 1, learnLeader: () => undefined },
    peers: { isReachable: () => true },
    openFailed: () => undefined,
    commands: { openReplica: () => Promise.resolve(), changeMembership },
  });
  new ReconcileLoop(world.createRuntime()).run([(pass) => driver.reconcile(pass)], new AbortController().signal);
  await world.advance(1_000);
  expect(changeMembership).toHaveBeenCalledTimes(8);
  expect(scans).toHaveBeenCalledOnce();
});
