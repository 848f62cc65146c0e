import { sum } from '@flotilla/bytes/internal';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { NodeMemory, PlannedMove, ReplicaPlanInput } from '../index.js';
import { DISK_QUOTA, ReplicaPlan, targetsAfter } from '../internal.js';
import { tableOf, topologyOf } from '../../test/sample-cluster.js';

const MIB = 1_048_576;
const RUNS = { numRuns: 40 };
const THRESHOLDS = { loadMin: 100, tolerance: 0.2 };

interface Setup {
  readonly nodes: number;
  /** MiB of each group's files. */
  readonly sizes: readonly number[];
  readonly writes?: readonly number[];
  /** Node n is in zone n modulo 3. */
  readonly hasZones?: boolean;
  /** The disk of the last node, as a share of the mean. The other disks have no limit. */
  readonly smallDisk?: number | undefined;
  readonly movingMax?: number;
}

const byGroup = (values: readonly number[]): Map<number, number> => new Map(values.map((value, at) => [at + 1, value]));

/** A cluster that has just grown: all groups are on the first three nodes. */
class GrownCluster {
  sizes: readonly number[];
  readonly #setup: Setup;
  readonly #nodes: number[];
  readonly #voters: Record<number, [number[]]>;

  constructor(setup: Setup) {
    this.#setup = setup;
    this.sizes = setup.sizes;
    this.#nodes = Array.from({ length: setup.nodes }, (_, at) => at + 1);
    this.#voters = Object.fromEntries(setup.sizes.map((_, at) => [at + 1, [[1, 2, 3]]]));
  }

  get mean(): number {
    return (3 * sum(this.sizes)) / this.#nodes.length;
  }

  /** The MiB on the fullest node, as a multiple of the mean. */
  get fullest(): number {
    return Math.max(...this.#nodes.map((node) => sum([...this.#heldBy(node).values()]))) / MIB / this.mean;
  }

  get counts(): number[] {
    return this.#nodes.map((node) => this.#heldBy(node).size);
  }

  #heldBy(node: number): Map<number, number> {
    return new Map([...this.#fileBytes()].filter(([group]) => this.#voters[group]?.[0].includes(node)));
  }

  #fileBytes(): Map<number, number> {
    return byGroup(this.sizes.map((size) => Math.round(size * MIB)));
  }

  #memoryOf(node: number): NodeMemory {
    const { smallDisk, nodes, sizes } = this.#setup;
    const held = this.#heldBy(node);
    const limit = (smallDisk ?? 0) * ((3 * sum(sizes)) / nodes) * MIB;
    return {
      quotas: node === nodes && limit > 0 ? [{ quota: DISK_QUOTA, used: sum([...held.values()]), limit }] : [],
      replicas: new Map([...held].map(([group, bytes]) => [group, new Map([[DISK_QUOTA, bytes]])])),
    };
  }

  input(): ReplicaPlanInput {
    const { writes = [], hasZones = false, movingMax = 4 } = this.#setup;
    const table = tableOf(this.#voters);
    return {
      topology: topologyOf(...this.#nodes),
      table,
      targets: table.groups,
      replicationFactor: 3,
      reachable: new Set(this.#nodes),
      dead: new Set(),
      labels: new Map(this.#nodes.map((node) => [node, hasZones ? [`zone=${node % 3}`] : []])),
      memory: new Map(this.#nodes.map((node) => [node, this.#memoryOf(node)])),
      sizes: this.#fileBytes(),
      fileBytes: this.#fileBytes(),
      writes: byGroup(writes),
      movingMax,
    };
  }

  /** Sweeps until nothing moves, and returns the moves. A group that has moved for load cools until the others rest. */
  settle(): PlannedMove[] {
    const made: PlannedMove[] = [];
    const cooling = new Set<number>();
    for (let sweep = 0; sweep < 400; sweep++) {
      const input = { ...this.input(), cooling };
      const moves = new ReplicaPlan(input).moves('balance', THRESHOLDS);
      if (moves.length === 0 && cooling.size === 0) return made;
      if (moves.length === 0) cooling.clear();
      expect(moves.length).toBeLessThanOrEqual(input.movingMax);
      for (const { group, reason } of moves) if (reason === 'load') cooling.add(group);
      for (const { group, voters } of targetsAfter(input.targets, moves)) this.#voters[group] = [[...voters]];
      made.push(...moves);
    }
    throw new Error(`it never comes to rest: ${JSON.stringify(made.slice(-6))}`);
  }
}

/** The fullest node, as a multiple of the mean, if the largest groups go first and each to the emptiest nodes. */
function fullestIfPlacedAnew({ nodes, sizes, hasZones = false }: Setup): number {
  const held = Array.from({ length: nodes }, (_, at) => ({ zone: hasZones ? at % 3 : at, size: 0 }));
  for (const size of sizes.toSorted((a, b) => b - a)) {
    const zones = [
      ...Map.groupBy(
        held.toSorted((a, b) => a.size - b.size),
        ({ zone }) => zone,
      ).values(),
    ];
    for (const [emptiest] of zones.slice(0, 3)) if (emptiest !== undefined) emptiest.size += size;
  }
  return Math.max(...held.map(({ size }) => size)) / ((3 * sum(sizes)) / nodes);
}

const times = (count: number, size: number): number[] => Array.from({ length: count }, () => size);

describe('from three nodes to six', () => {
  test('the new nodes get their share of the large groups, and equally many replicas', () => {
    const cluster = new GrownCluster({ nodes: 6, sizes: [...times(6, 30), ...times(10, 1)] });
    expect(cluster.settle()).toHaveLength(24);
    expect(cluster.fullest).toBe(1);
    expect(cluster.counts).toEqual(times(6, 8));
  });

  test('the nodes of a large group hold fewer replicas if that evens out the bytes', () => {
    const cluster = new GrownCluster({ nodes: 6, sizes: [100, ...times(15, 10)] });
    cluster.settle();
    expect(cluster.fullest).toBeLessThanOrEqual(1.25);
    expect(new ReplicaPlan(cluster.input()).hasEvenFiles).toBe(true);
  });

  test('the nodes of a huge group keep their share of the small groups, and the files do not count as even', () => {
    const cluster = new GrownCluster({ nodes: 6, sizes: [1000, ...times(15, 2)] });
    cluster.settle();
    expect(cluster.counts).toEqual(times(6, 8));
    expect(new ReplicaPlan(cluster.input()).hasEvenFiles).toBe(false);
  });

  test('busy groups do not move back and forth between bytes and load', () => {
    const sizes = [...times(4, 100), ...times(12, 10)];
    const cluster = new GrownCluster({ nodes: 6, sizes, writes: [...times(4, 0), 3_000, 900, 900, 400] });
    cluster.settle();
    expect(cluster.fullest).toBeLessThanOrEqual(1.25);
    expect(cluster.settle()).toEqual([]);
  });

  test('nothing moves for a difference of one MiB', () => {
    const cluster = new GrownCluster({ nodes: 6, sizes: times(16, 0.01) });
    cluster.settle();
    cluster.sizes = [0.5, 0.5, ...times(14, 0.01)];
    expect(cluster.settle()).toEqual([]);
  });
});

describe('any cluster with files', () => {
  const size = fc.oneof(fc.integer({ min: 1, max: 20 }), fc.integer({ min: 20, max: 400 }));
  const sizes = fc
    .tuple(fc.array(size, { minLength: 3, maxLength: 32, size: 'max' }), fc.constantFrom(100, 500, 2_000, 20_000))
    .map(([others, large]) => [large, ...others]);
  const fields = {
    nodes: fc.integer({ min: 4, max: 10 }),
    sizes,
    writes: fc.array(fc.constantFrom(0, 0, 5, 60, 400, 900, 3_000), { maxLength: 33, size: 'max' }),
    hasZones: fc.boolean(),
    movingMax: fc.constantFrom(1, 2, 3, 4),
  };

  test('no node ends with more than 1.25 times the mean, if a new placement of all groups would reach 1.2', async () => {
    const property = fc.property(fc.record(fields), (setup) => {
      const cluster = new GrownCluster(setup);
      cluster.settle();
      if (fullestIfPlacedAnew(setup) <= 1.2) expect(cluster.fullest).toBeLessThanOrEqual(1.25);
    });
    await fc.assert(property, RUNS);
  });

  test('moves for bytes, counts and load come to rest with a small disk too', async () => {
    const smallDisk = fc.constantFrom(0.3, 1, 2, 3);
    const property = fc.property(fc.record({ ...fields, smallDisk }), (setup) => {
      expect(() => new GrownCluster(setup).settle()).not.toThrow();
    });
    await fc.assert(property, RUNS);
  });

  test('groups that keep growing at changing rates cause few moves', async () => {
    const rates = fc.iterator(fc.integer({ min: 0, max: 20 }));
    const property = fc.property(fc.record(fields), rates, (setup, rate) => {
      const cluster = new GrownCluster(setup);
      cluster.settle();
      let moves = 0;
      for (let step = 0; step < 30; step++) {
        cluster.sizes = cluster.sizes.map((each) => each * (1 + (rate.next().value as number) / 1_000));
        moves += cluster.settle().length;
      }
      expect(moves).toBeLessThanOrEqual(2 * setup.sizes.length);
    });
    await fc.assert(property, { numRuns: RUNS.numRuns / 4 });
  });
});
