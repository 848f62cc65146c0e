import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type ClusterTopology,
  type GroupPlacement,
  type NodeInfo,
  planReplicaLoad,
  planReplicaMoves,
  type ReplicaPlanInput,
  type ReplicaTrouble,
  type RoutingTable,
  targetsAfter,
} from '../internal.js';
import { nodeOf, tableOf, topologyOf } from '../../test/sample-cluster.js';

interface Cluster {
  readonly topology: ClusterTopology;
  readonly table: RoutingTable;
}

function clusterOf(groups: Parameters<typeof tableOf>[0], ...nodes: readonly (number | NodeInfo)[]): Cluster {
  return { topology: topologyOf(...nodes), table: tableOf(groups) };
}

/** All nodes are reachable and all groups are at their targets, unless the test says otherwise. */
function inputOf({ topology, table }: Cluster, fields: Partial<ReplicaPlanInput> = {}): ReplicaPlanInput {
  return {
    topology,
    table,
    targets: table.groups,
    replicationFactor: 3,
    reachable: new Set(topology.nodes.keys()),
    dead: new Set(),
    leaders: new Map(),
    sizes: new Map(),
    movingMax: Infinity,
    ...fields,
  };
}

function away(input: ReplicaPlanInput, ...nodes: number[]): ReplicaPlanInput {
  return { ...input, reachable: new Set([...input.reachable].filter((node) => !nodes.includes(node))) };
}

/** Applies a plan, as if all its groups had reached their targets. */
function carriedOut(input: ReplicaPlanInput): ReplicaPlanInput {
  const groups = new Map(input.table.groups);
  for (const { group, voters, learners } of targetsAfter(input.targets, planReplicaMoves(input))) {
    groups.set(group, { ...(groups.get(group) as GroupPlacement), voters, learners });
  }
  return { ...input, table: { ...input.table, groups }, targets: groups };
}

function settled(start: ReplicaPlanInput): { input: ReplicaPlanInput; moves: number } {
  let input = start;
  let moves = 0;
  for (let round = 0; round < 200; round++) {
    const planned = planReplicaMoves(input).length;
    if (planned === 0) return { input, moves };
    moves += planned;
    input = carriedOut(input);
  }
  throw new Error('it never settles');
}

const dataGroups = ({ targets }: ReplicaPlanInput): GroupPlacement[] =>
  [...targets.values()].filter(({ group }) => group !== 0);

function loads(input: ReplicaPlanInput, nodes: Iterable<number> = input.topology.nodes.keys()): number[] {
  return [...nodes].map((node) => dataGroups(input).filter(({ voters }) => voters.includes(node)).length);
}

const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values);

describe('growth', () => {
  const eight = Object.fromEntries(Array.from({ length: 8 }, (_, at) => [at + 1, [[1, 2, 3]] as [number[]]]));

  test('from three nodes to six: half of the replicas move, and no more', () => {
    const input = inputOf(clusterOf({ 0: [[1, 2, 3, 4, 5]], ...eight }, 1, 2, 3, 4, 5, 6));
    const { input: after, moves } = settled(input);
    expect(loads(after)).toEqual([4, 4, 4, 4, 4, 4]);
    expect(moves).toBe(12);
  });

  test('only a few groups move at a time, counting moves in flight', () => {
    const input = inputOf(clusterOf(eight, 1, 2, 3, 4, 5, 6), { movingMax: 2 });
    const first = planReplicaMoves(input);
    expect(first).toEqual([
      { group: 1, from: 1, to: 4, reason: 'even' },
      { group: 2, from: 2, to: 5, reason: 'even' },
    ]);
    const targets = new Map(input.targets);
    for (const target of targetsAfter(input.targets, first)) {
      targets.set(target.group, { ...(targets.get(target.group) as GroupPlacement), ...target });
    }
    expect(planReplicaMoves({ ...input, targets })).toEqual([]);
  });

  test('a follower moves rather than a leader, and a small group rather than a large one', () => {
    const input = inputOf(clusterOf({ 1: [[1]], 2: [[1]], 3: [[1]] }, 1, 2), {
      replicationFactor: 1,
      leaders: new Map([[1, 1]]),
      sizes: new Map([
        [2, 500],
        [3, 20],
      ]),
      movingMax: 1,
    });
    expect(planReplicaMoves(input)).toEqual([{ group: 3, from: 1, to: 2, reason: 'even' }]);
  });

  test('draining, non-voting, undialable and unreachable nodes get no replicas', () => {
    const cluster = clusterOf(
      eight,
      1,
      2,
      3,
      nodeOf(4, { state: 'draining' }),
      nodeOf(5, { state: 'learner', voter: false }),
      nodeOf(6, { addresses: [] }),
      nodeOf(7, { state: 'joining' }),
      8,
    );
    expect(planReplicaMoves(away(inputOf(cluster), 8))).toEqual([]);
  });
});

describe('healing', () => {
  const cluster = clusterOf({ 0: [[1, 2, 3]], 1: [[1, 2, 3]], 2: [[2, 3, 4]], 3: [[1, 2, 4]] }, 1, 2, 3, 4, 5);

  test('a dead node’s replicas move to the nodes with the fewest replicas, also in group 0', () => {
    const input = away(inputOf(cluster, { dead: new Set([3]) }), 3);
    expect(planReplicaMoves(input)).toEqual([
      { group: 0, from: 3, to: 5, reason: 'repair' },
      { group: 1, from: 3, to: 5, reason: 'repair' },
      { group: 2, from: 3, to: 5, reason: 'repair' },
    ]);
  });

  test('a briefly unreachable node keeps its replicas, and its groups do not move', () => {
    const moves = planReplicaMoves(away(inputOf(cluster), 3)).filter(({ reason }) => reason !== 'repair');
    expect(moves.map(({ group }) => group)).toEqual([3]);
  });

  test('a dead node stays in its group if no other node can take the replica', () => {
    const three = clusterOf({ 0: [[1, 2, 3]], 1: [[1, 2, 3]] }, 1, 2, 3);
    expect(planReplicaMoves(away(inputOf(three, { dead: new Set([3]) }), 3))).toEqual([]);
  });

  test('a group without a quorum is skipped, and does not block other groups', () => {
    const input = away(inputOf(cluster, { dead: new Set([3, 4]), movingMax: 1 }), 3, 4);
    expect(planReplicaMoves(input)).toEqual([{ group: 0, from: 3, to: 5, reason: 'repair' }]);
    const targets = new Map(input.targets).set(2, { ...(input.targets.get(2) as GroupPlacement), voters: [1, 2, 4] });
    expect(planReplicaMoves({ ...input, targets }).map(({ group }) => group)).toEqual([0]);
  });

  test('a group that lacks a voter gets one', () => {
    const lacking = clusterOf({ 1: [[1, 2]] }, 1, 2, 3);
    expect(planReplicaMoves(inputOf(lacking))).toEqual([{ group: 1, from: undefined, to: 3, reason: 'repair' }]);
  });

  test('a replacement that dies during the move is replaced too', () => {
    const input = away(inputOf(cluster, { dead: new Set([3, 5]) }), 3, 5);
    const targets = new Map(input.targets).set(1, { ...(input.targets.get(1) as GroupPlacement), voters: [1, 2, 5] });
    expect(planReplicaMoves({ ...input, targets })).toContainEqual({
      group: 1,
      from: 5,
      to: 4,
      reason: 'repair',
    });
  });
});

describe('failure domains', () => {
  const zones = (...names: readonly string[]): ReadonlyMap<number, string[]> =>
    new Map(names.map((name, at) => [at + 1, [`zone=${name}`]]));

  test('replicas spread over zones, even if replica counts are already equal', () => {
    const cluster = clusterOf({ 1: [[1, 2, 3]], 2: [[4, 5, 6]] }, 1, 2, 3, 4, 5, 6);
    const labels = zones('a', 'a', 'b', 'b', 'c', 'c');
    const { input } = settled(inputOf(cluster, { labels }));
    for (const { voters } of dataGroups(input)) {
      expect(new Set(voters.map((voter) => labels.get(voter)?.[0])).size).toBe(3);
    }
    expect(loads(input)).toEqual([1, 1, 1, 1, 1, 1]);
  });

  test('a dead node is replaced within its zone if the group already uses the other zones', () => {
    const cluster = clusterOf({ 1: [[1, 2, 3]] }, 1, 2, 3, 4, 5);
    const input = inputOf(cluster, { labels: zones('a', 'b', 'c', 'a', 'c'), dead: new Set([3]) });
    expect(planReplicaMoves(away(input, 3))).toEqual([{ group: 1, from: 3, to: 5, reason: 'repair' }]);
  });
});

describe('any cluster', () => {
  const SEEDED = { seed: 14 };
  const anyCluster = fc
    .record({
      nodes: fc.integer({ min: 1, max: 7 }),
      replicationFactor: fc.integer({ min: 1, max: 4 }),
      groups: fc.array(fc.uniqueArray(fc.nat(6), { minLength: 1, maxLength: 4 }), { minLength: 1, maxLength: 24 }),
      zones: fc.array(fc.constantFrom('a', 'b', 'c', undefined), { minLength: 7, maxLength: 7 }),
      dead: fc.uniqueArray(fc.integer({ min: 1, max: 7 }), { maxLength: 2 }),
      movingMax: fc.integer({ min: 1, max: 5 }),
    })
    .map(({ nodes, replicationFactor, groups, zones, dead, movingMax }) => {
      const voters = groups.map((list) =>
        [...new Set(list.map((node) => (node % nodes) + 1))].slice(0, replicationFactor).toSorted((a, b) => a - b),
      );
      const table = Object.fromEntries(voters.map((list, at) => [at + 1, [list] as [number[]]]));
      const cluster = clusterOf(table, ...Array.from({ length: nodes }, (_, at) => at + 1));
      const labels = new Map(
        zones.slice(0, nodes).map((zone, at) => [at + 1, zone === undefined ? [] : [`zone=${zone}`]]),
      );
      return { input: inputOf(cluster, { replicationFactor, movingMax, labels }), dead };
    });

  test('without failure domains, the fewest moves balance replicas to within one at the replication factor', async () => {
    await fc.assert(
      fc.property(anyCluster, ({ input: start }) => {
        const { input, moves } = settled({ ...start, labels: new Map() });
        expect(spread(loads(input))).toBeLessThanOrEqual(1);
        const wanted = Math.min(start.replicationFactor, start.topology.nodes.size);
        expect(dataGroups(input).every(({ voters }) => voters.length === wanted)).toBe(true);
        const missing = dataGroups(start).reduce((sum, { voters }) => sum + wanted - voters.length, 0);
        const most = Math.ceil((wanted * dataGroups(start).length) / start.topology.nodes.size);
        const surplus = loads(start).reduce((sum, load) => sum + Math.max(0, load - most + 1), 0);
        expect(moves).toBeLessThanOrEqual(missing + surplus);
      }),
      SEEDED,
    );
  });

  test('each group ends up in as many failure domains as possible', async () => {
    await fc.assert(
      fc.property(anyCluster, ({ input: start }) => {
        const { input } = settled(start);
        const domainOf = (node: number): string | number => input.labels?.get(node)?.[0] ?? node;
        const all = new Set([...input.topology.nodes.keys()].map(domainOf)).size;
        for (const { voters } of dataGroups(input)) {
          expect(new Set(voters.map(domainOf)).size).toBe(Math.min(all, voters.length));
        }
      }),
      SEEDED,
    );
  });

  test('no plan removes a live voter from a degraded group, moves two replicas of a group, or moves too many groups', async () => {
    await fc.assert(
      fc.property(anyCluster, ({ input: start, dead }) => {
        const input = away({ ...start, dead: new Set(dead) }, ...dead);
        const moves = planReplicaMoves(input);
        expect(moves.length).toBeLessThanOrEqual(input.movingMax);
        expect(new Set(moves.map(({ group }) => group)).size).toBe(moves.length);
        for (const { group, voters } of targetsAfter(input.targets, moves)) {
          const before = input.targets.get(group)?.voters ?? [];
          const living = (list: readonly number[]): number => list.filter((node) => input.reachable.has(node)).length;
          expect(voters.length).toBeGreaterThanOrEqual(before.length);
          expect(living(voters)).toBeGreaterThanOrEqual(living(before));
        }
      }),
      SEEDED,
    );
  });
});

describe('by load', () => {
  const cluster = clusterOf({ 1: [[1]], 2: [[1]], 3: [[2]], 4: [[2]] }, 1, 2);
  const busy = {
    ...inputOf(cluster, { replicationFactor: 1 }),
    writes: new Map([
      [1, 500],
      [2, 400],
      [3, 10],
    ]),
    cooling: new Set<number>(),
  };

  test('a busy follower changes places with an idle one', () => {
    expect(planReplicaLoad(busy)).toEqual([
      { group: 1, from: 1, to: 2, reason: 'load' },
      { group: 3, from: 2, to: 1, reason: 'load' },
    ]);
  });

  test('leaders and recently moved groups do not move', () => {
    const held = { ...busy, leaders: new Map([[1, 1]]), cooling: new Set([3]) };
    expect(planReplicaLoad(held)).toEqual([
      { group: 2, from: 1, to: 2, reason: 'load' },
      { group: 4, from: 2, to: 1, reason: 'load' },
    ]);
    expect(planReplicaLoad({ ...held, cooling: new Set([1, 2]) })).toEqual([]);
  });

  test('no move is planned for load while another move is in flight', () => {
    const targets = new Map(busy.targets).set(4, { ...(busy.targets.get(4) as GroupPlacement), voters: [1] });
    expect(planReplicaLoad({ ...busy, targets })).toEqual([]);
  });
});

describe('urgency', () => {
  const draining = nodeOf(6, { state: 'draining' });
  const groups: Parameters<typeof tableOf>[0] = {
    1: [[1, 2, 3]],
    2: [[1, 2, 6]],
    3: [[1, 2, 3, 4, 5]],
    4: [[1, 2, 5]],
  };
  const cluster = clusterOf(groups, 1, 2, 3, 4, 5, draining, 7, 8);
  const broken = { ...away(inputOf(cluster), 5), dead: new Set([5]) };
  const order = (input: ReplicaPlanInput): string[] =>
    planReplicaMoves(input).map(({ group, reason }) => `${reason} ${group}`);

  test('the groups with the fewest working voters go first, then removals, then balance, all within the limit', () => {
    const all = ['repair 4', 'repair 3', 'removal 2', 'even 1'];
    for (const movingMax of [0, 1, 2, 3, 4]) expect(order({ ...broken, movingMax })).toEqual(all.slice(0, movingMax));
  });

  test('a group without a leader is left out, and takes no room even if it has begun to move', () => {
    const targets = tableOf({ ...groups, 1: [[1, 2, 7]] }).groups;
    expect(order({ ...broken, targets, movingMax: 1, leaderless: new Set([1, 4]) })).toEqual(['repair 3']);
  });

  test('a draining node leaves group 0 last, and its replicas go to the node that was named', () => {
    const input = inputOf(clusterOf({ 0: [[1, 2, 6]], 1: [[1, 2, 6]] }, 1, 2, 3, 4, draining), {
      replacements: new Map([[6, 4]]),
    });
    expect(planReplicaMoves(input).filter(({ from }) => from === 6)).toEqual([
      { group: 1, from: 6, to: 4, reason: 'removal' },
    ]);
    expect(dataGroups(settled(input).input).map(({ voters }) => voters.includes(6))).toEqual([false]);
    expect(settled(input).input.targets.get(0)?.voters).not.toContain(6);
  });

  test.each([
    ['named', new Map([[6, 4]])],
    ['only', undefined],
  ])('a full node gives no replica to the %s node that a removal needs for it', (_kind, replacements) => {
    const full = {
      quotas: [{ quota: 'disk', used: 90, limit: 100 }],
      replicas: new Map([[1, new Map([['disk', 40]])]]),
    };
    const fields = { replacements, memory: new Map([[1, full]]) };
    const groups: Parameters<typeof tableOf>[0] = { 1: [[1, 2, 6]] };
    expect(planReplicaMoves(inputOf(clusterOf(groups, 1, 2, 4, draining), fields))).toEqual([
      { group: 1, from: 6, to: 4, reason: 'removal' },
    ]);
    expect(planReplicaMoves(inputOf(clusterOf(groups, 1, 2, 4, 5, draining), fields))).toEqual([
      { group: 1, from: 1, to: 5, reason: 'memory' },
    ]);
  });

  test('a move for balance whose target stays away is taken back', () => {
    const targets = tableOf({ 1: [[1, 2, 4]] }).groups;
    const input = away(inputOf(clusterOf({ 1: [[1, 2, 3]] }, 1, 2, 3, 4, 5), { targets }), 4);
    expect(planReplicaMoves(input)).toEqual([]);
    expect(planReplicaMoves({ ...input, absent: new Set([4]) })).toEqual([
      { group: 1, from: 4, to: 3, reason: 'repair' },
    ]);
  });
});

describe('a stopped replica', () => {
  const planned = (
    trouble: ReplicaTrouble,
    nodes: number[],
    stoppedOn = [3],
    fields: Partial<ReplicaPlanInput> = {},
  ) => {
    const stopped = new Map([[1, new Map(stoppedOn.map((node) => [node, trouble]))]]);
    return planReplicaMoves(inputOf(clusterOf({ 1: [[1, 2, 3]] }, ...nodes), { stopped, ...fields })).map(
      ({ from, to }) => [from, to],
    );
  };

  test('stays while its node may heal it, and is then replaced', () => {
    expect(planned('healing', [1, 2, 3, 4])).toEqual([]);
    expect(planned('failed', [1, 2, 3, 4])).toEqual([[3, 4]]);
  });

  test('goes to a node in trouble only if there is no other', () => {
    expect(planned('failed', [1, 2, 3, 4, 5], [3], { avoided: new Set([4]) })).toEqual([[3, 5]]);
    expect(planned('failed', [1, 2, 3, 4], [3], { avoided: new Set([4]) })).toEqual([[3, 4]]);
  });

  test('is dropped without a replacement only if its log is unusable', () => {
    expect(planned('failed', [1, 2, 3])).toEqual([]);
    expect(planned('unusable', [1, 2, 3])).toEqual([[3, 0]]);
  });

  test('is never touched if most of its group has stopped', () => {
    expect(planned('unusable', [1, 2, 3, 4, 5], [2, 3])).toEqual([]);
  });
});
