import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type GroupPlacement,
  type GroupTarget,
  type NodeMemory,
  placementObstacles,
  planDeparture,
  planMigration,
  planReplicaCount,
  planReplicaMoves,
  type ReplicaPlanInput,
  targetsAfter,
  votersAtRest,
} from '../internal.js';
import { tableOf, topologyOf } from '../../test/sample-cluster.js';

/** Nodes 1, 2, 3 and so on, and groups 0, 1, 2 and so on, at rest. */
interface Cluster {
  readonly nodes: readonly { readonly labels?: string; readonly limit?: number }[];
  readonly groups: readonly { readonly voters: readonly number[]; readonly bytes?: number }[];
  readonly replicationFactor?: number;
  readonly dead?: readonly number[];
}

const usedOn = ({ groups }: Cluster, node: number): number =>
  groups.reduce((sum, { voters, bytes = 0 }) => sum + (voters.includes(node) ? bytes : 0), 0);
const shareOn = (cluster: Cluster, node: number): number =>
  usedOn(cluster, node) / (cluster.nodes[node - 1]?.limit ?? Infinity);

function memoryOf(cluster: Cluster, node: number): NodeMemory {
  const limit = cluster.nodes[node - 1]?.limit;
  const held = [...cluster.groups.entries()].filter(([, { voters }]) => voters.includes(node));
  return {
    quotas: limit === undefined ? [] : [{ quota: 'data', used: usedOn(cluster, node), limit }],
    replicas: new Map(held.map(([group, { bytes = 0 }]) => [group, new Map([['data', bytes]])])),
  };
}

function inputOf(cluster: Cluster): ReplicaPlanInput {
  const { nodes, groups, replicationFactor = 3, dead = [] } = cluster;
  const ids = nodes.map((_, at) => at + 1);
  const alive = ids.filter((id) => !dead.includes(id));
  const table = tableOf(Object.fromEntries(groups.map(({ voters }, group) => [group, [[...voters]]])));
  return {
    topology: topologyOf(...ids),
    table,
    targets: table.groups,
    replicationFactor,
    reachable: new Set(alive),
    dead: new Set(dead),
    labels: new Map(alive.map((id) => [id, nodes[id - 1]?.labels?.split(',') ?? []])),
    memory: new Map(alive.map((id) => [id, memoryOf(cluster, id)])),
    sizes: new Map(),
    movingMax: 4,
  };
}

function withTargets(cluster: Cluster, targets: readonly GroupTarget[]): Cluster {
  const voters = new Map(targets.map((target) => [target.group, target.voters]));
  return {
    ...cluster,
    groups: cluster.groups.map((own, group) => ({ ...own, voters: voters.get(group) ?? own.voters })),
  };
}

/** Carries out plans until one is empty, and shows each step to `check`. */
function settled(start: Cluster, check?: (before: Cluster, after: Cluster) => void): Cluster {
  let cluster = start;
  for (let round = 0; round < 200; round++) {
    const input = inputOf(cluster);
    const moves = planReplicaMoves(input);
    if (moves.length === 0) return cluster;
    const next = withTargets(cluster, targetsAfter(input.targets, moves));
    check?.(cluster, next);
    cluster = next;
  }
  throw new Error('replicas move back and forth');
}

const inZones = (zones: string): Cluster['nodes'] => zones.split('').map((zone) => ({ labels: `zone=${zone}` }));
const onFirstThree = (count: number, bytes: number): Cluster['groups'] =>
  Array.from({ length: count + 1 }, (_, group) => ({ voters: [1, 2, 3], bytes: group === 0 ? 0 : bytes }));

describe('any cluster', () => {
  const node = fc.record({
    zone: fc.constantFrom('a', 'a', 'b', 'c', 'd'),
    rack: fc.constantFrom(1, 2, 3),
    noise: fc.constantFrom('env=prod', 'disk=ssd', 'colour=red', 'colour=blue', 'shelf=1', 'shelf=2', 'shelf=3'),
    limit: fc.option(fc.integer({ min: 50, max: 600 }), { nil: undefined, freq: 2 }),
  });
  const anyCluster = fc.integer({ min: 3, max: 8 }).chain((count) =>
    fc.constantFrom(1, 3, 3, 5).chain((replicationFactor) => {
      const ids = Array.from({ length: count }, (_, at) => at + 1);
      const voters = (most: number) => fc.subarray(ids, { minLength: 1, maxLength: Math.min(most, count) });
      return fc.record({
        replicationFactor: fc.constant(replicationFactor),
        places: fc.array(node, { minLength: count, maxLength: count }),
        first: voters(5),
        data: fc.array(fc.record({ voters: voters(replicationFactor), bytes: fc.nat(100) }), { maxLength: 12 }),
      });
    }),
  );
  type Drawn = typeof anyCluster extends fc.Arbitrary<infer T> ? T : never;
  const clusterOf = ({ replicationFactor, places, first, data }: Drawn, hasLimits: boolean): Cluster => ({
    replicationFactor,
    nodes: places.map(({ zone, rack, noise, limit }) => ({
      labels: `rack=${rack},${noise},topology.kubernetes.io/zone=${zone}`,
      ...(hasLimits && limit !== undefined ? { limit } : {}),
    })),
    groups: [{ voters: first }, ...data],
  });

  /** Whether no zone holds so many of these nodes that some choice of voters among them would stop with it. */
  const survives = ({ places }: Drawn, nodes: readonly number[], voting: number): boolean =>
    places.every(({ zone }) => nodes.filter((id) => places[id - 1]?.zone === zone).length * 2 < voting);
  const subsets = (ids: readonly number[]): number[][] =>
    ids.reduce<number[][]>((all, id) => [...all, ...all.map((subset) => [...subset, id])], [[]]);

  test('every group ends up surviving the loss of a zone, if any placement allows that', async () => {
    await fc.assert(
      fc.property(anyCluster, (drawn) => {
        const { replicationFactor, places } = drawn;
        const all = subsets(places.map((_, at) => at + 1));
        for (const [group, { voters }] of settled(clusterOf(drawn, false)).groups.entries()) {
          const most = votersAtRest(group, places.length, replicationFactor);
          const counts = group === 0 && replicationFactor <= 3 ? [3, most] : [most];
          const isPossible = all.some((some) => counts.includes(some.length) && survives(drawn, some, some.length));
          const voting = votersAtRest(group, voters.length, replicationFactor);
          expect(counts).toContain(voting);
          expect(survives(drawn, voters, voting)).toBe(isPossible);
        }
      }),
    );
  });

  test('planning converges, and no move fills a node above 80 % or takes a voter from a data group', async () => {
    await fc.assert(
      fc.property(anyCluster, fc.subarray([1, 2]), (drawn, dead) => {
        settled({ ...clusterOf(drawn, true), dead }, (before, after) => {
          for (const [group, { voters }] of [...after.groups.entries()].slice(1)) {
            const old = before.groups[group]?.voters ?? [];
            expect(voters.length).toBeGreaterThanOrEqual(Math.min(old.length, 3));
            for (const id of voters) if (!old.includes(id)) expect(shareOn(after, id)).toBeLessThanOrEqual(0.8);
          }
        });
      }),
    );
  });

  test('a node stays above 90 % only if none of its replicas fits elsewhere', async () => {
    await fc.assert(
      fc.property(anyCluster, (drawn) => {
        const cluster = settled(clusterOf(drawn, true));
        for (const { voters, bytes = 0 } of cluster.groups) {
          if (bytes === 0 || voters.every((id) => shareOn(cluster, id) <= 0.9)) continue;
          const hasRoom = cluster.nodes.map(
            ({ limit = Infinity }, at) => !voters.includes(at + 1) && usedOn(cluster, at + 1) + bytes <= 0.79 * limit,
          );
          expect(hasRoom).not.toContain(true);
        }
      }),
    );
  });

  test('groups still survive the loss of a zone after a node that shares its zone is removed', async () => {
    await fc.assert(
      fc.property(anyCluster, (drawn) => {
        const [first, ...others] = drawn.places;
        fc.pre(drawn.replicationFactor === 3 && others.length >= 3 && others.some(({ zone }) => zone === first?.zone));
        const before = settled(clusterOf(drawn, false));
        for (const { group, voters } of planDeparture({ ...inputOf(before), remove: 1 })) {
          expect(voters).not.toContain(1);
          if (group > 0)
            expect(survives(drawn, voters, 3)).toBe(survives(drawn, before.groups[group]?.voters ?? [], 3));
        }
      }),
    );
  });
});

describe('failure domains', () => {
  test.each([
    ['aaabc', 3],
    ['aabc', 3],
    ['aabbc', 5],
    ['aaabb', 5],
  ])('with the zones %s, group 0 has %i voters', (zones, count) => {
    const voters = zones.split('').map((_, at) => at + 1);
    expect(settled({ nodes: inZones(zones), groups: [{ voters }] }).groups[0]?.voters).toHaveLength(count);
  });

  test('group 0 does not grow while a node with an unknown zone is unreachable', () => {
    const input = inputOf({ nodes: inZones('abcaa'), groups: [{ voters: [1, 2, 3] }], dead: [3] });
    expect(planReplicaMoves({ ...input, dead: new Set() })).toEqual([]);
  });

  test('a migration replaces the voter in the same zone, and a lower factor drops voters that share a zone', () => {
    const input = inputOf({ nodes: inZones('abcbb'), groups: onFirstThree(1, 0) });
    expect(planMigration(input, 1, 4)).toEqual({ group: 1, from: 2, to: 4 });
    const five = inputOf({ nodes: inZones('aaabc'), groups: [{ voters: [1] }, { voters: [1, 2, 3, 4, 5] }] });
    expect(planReplicaCount(five, true)).toMatchObject([{ voters: [3, 4, 5] }]);
  });

  test('the requested replacement is skipped if another node keeps the group in three zones', () => {
    const input = inputOf({ nodes: inZones('abcac'), groups: onFirstThree(1, 0) });
    expect(planDeparture({ ...input, remove: 3, replacement: 4 })[1]?.voters).toEqual([1, 2, 5]);
  });
});

describe('a small node', () => {
  const cluster: Cluster = { nodes: [{}, {}, {}, { limit: 4_000 }], groups: onFirstThree(8, 1_000) };
  const NO_ROOM = /node 4 has no space for group 4: it would use 3.9 KiB of 3.9 KiB \(quota data\)/;

  test('a small node gets only replicas that fit with headroom, counting moves in flight', () => {
    expect(usedOn(settled(cluster), 4)).toBe(2_000);
    const input = inputOf(cluster);
    const moving = (group: number): [number, GroupPlacement] => [
      group,
      { ...(input.targets.get(group) as GroupPlacement), voters: [1, 2, 4] },
    ];
    const targets = new Map([...input.targets, moving(1), moving(2)]);
    expect(planReplicaMoves({ ...input, targets }).filter(({ group, to }) => group > 0 && to === 4)).toEqual([]);
  });

  test('a small node is not overfilled by a removal, a replacement or a higher factor', () => {
    const input = inputOf(cluster);
    expect(() => planDeparture({ ...input, remove: 3 })).toThrow(NO_ROOM);
    expect(() => planDeparture({ ...input, remove: 3, replacement: 4 })).toThrow(NO_ROOM);
    expect(() => planReplicaCount({ ...input, replicationFactor: 4 }, true)).toThrow(NO_ROOM);
  });

  test('a small node takes only the repaired replicas that fit, and the others are reported', () => {
    const repaired = settled({ ...cluster, dead: [3] });
    expect(usedOn(repaired, 4)).toBe(3_000);
    expect(placementObstacles(inputOf(repaired))).toEqual([
      expect.stringMatching(NO_ROOM),
      'node 3 is unreachable and belongs to groups 4, 5, 6, 7, 8: start it, or run "flotilla members remove 3"',
    ]);
  });

  test('a small node loses the excess replicas that a join below cluster level 3 assigned to it', () => {
    const input = inputOf({
      nodes: [{}, { limit: 2_500 }],
      groups: onFirstThree(4, 1_000).map((own) => ({ ...own, voters: [1] })),
    });
    const targets = new Map([...input.targets].map(([group, target]) => [group, { ...target, voters: [1, 2] }]));
    expect(planReplicaMoves({ ...input, targets })).toMatchObject([
      { group: 1, from: 2, to: 0 },
      { group: 2, from: 2, to: 0 },
    ]);
  });
});
