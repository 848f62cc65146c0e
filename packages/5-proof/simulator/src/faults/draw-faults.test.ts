import { Prng } from '@flotilla/runtime/virtual';
import { describe, expect, test } from 'vitest';
import { FaultyCluster } from '../../test/faulty-cluster.js';
import { drawFaults } from './draw-faults.js';
import type { FaultAction, FaultScope } from './fault.js';
import { faultOf, FAULTS } from './faults.js';

const scope: FaultScope = { nodes: ['n1', 'n2', 'n3'], groups: 3, durationMs: 60_000 };
const drawn = (seed: number, faults = FAULTS): FaultAction[] => drawFaults(scope, new Prng(seed), { faults });
const kindsOf = (actions: readonly FaultAction[]): string[] => [...new Set(actions.map(({ kind }) => kind))].sort();

describe('drawing faults', () => {
  test('a seed always gives the same actions, numbered in order of time', () => {
    const actions = drawn(5);
    expect(drawn(5)).toEqual(actions);
    expect(JSON.parse(JSON.stringify(actions))).toEqual(actions);
    expect(actions.map(({ number }) => number)).toEqual([...actions.keys()]);
    for (const [at, { atMs }] of actions.entries()) {
      expect(atMs).toBeGreaterThanOrEqual(actions[at - 1]?.atMs ?? 0);
      expect(atMs).toBeLessThan(scope.durationMs);
    }
  });

  test('seeds activate different subsets of the fault kinds, from a few to nearly all', () => {
    const kinds = Array.from({ length: 100 }, (_, seed) => kindsOf(drawn(seed)));
    expect(new Set(kinds.map((each) => each.join())).size).toBeGreaterThan(95);
    const sizes = kinds.map(({ length }) => length);
    expect(Math.min(...sizes)).toBeLessThan(8);
    expect(Math.max(...sizes)).toBeGreaterThan(35);
  });

  test('every kind of fault occurs in many of 100 seeds', () => {
    const seeds = new Map<string, number>();
    for (let seed = 0; seed < 100; seed++) {
      for (const kind of kindsOf(drawn(seed))) seeds.set(kind, (seeds.get(kind) ?? 0) + 1);
    }
    for (const { kind } of FAULTS) expect(seeds.get(kind) ?? 0, kind).toBeGreaterThan(10);
  });

  test('adding a kind of fault only renumbers the other actions', () => {
    const others = FAULTS.filter(({ kind }) => kind !== 'wipe');
    const bare = (actions: readonly FaultAction[]): unknown[] =>
      actions.filter(({ kind }) => kind !== 'wipe').map((action) => ({ ...action, number: 0, durationMs: 0 }));
    const seed =
      Array.from({ length: 50 }, (_, at) => at).find(
        (each) => drawn(each).length < 100 && kindsOf(drawn(each)).includes('wipe'),
      ) ?? -1;
    expect(seed).not.toBe(-1);
    expect(bare(drawn(seed))).toEqual(bare(drawn(seed, others)));
  });

  test('on average, only a few faults are active at once', () => {
    let most = 0;
    for (let seed = 0; seed < 100; seed++) {
      const lasting = drawn(seed).reduce((sum, { durationMs }) => sum + durationMs, 0);
      most = Math.max(most, lasting / scope.durationMs);
    }
    expect(most).toBeGreaterThan(3);
    expect(most).toBeLessThan(4.2);
  });

  test('a run with trusted clocks has no clock faults', () => {
    for (let seed = 0; seed < 30; seed++) {
      const actions = drawFaults(scope, new Prng(seed), { faults: FAULTS, trustedClocks: true });
      expect(actions.filter(({ kind }) => faultOf(kind).family === 'clock')).toEqual([]);
    }
  });
});

test('fault kinds have unique names, and an unknown name is refused', () => {
  expect(new Set(FAULTS.map(({ kind }) => kind)).size).toBe(FAULTS.length);
  for (const { kind } of FAULTS) expect(kind).toMatch(/^[a-z]+(-[a-z]+)*$/u);
  expect(() => faultOf('earthquake')).toThrow('there is no fault earthquake');
});

describe('a fault does nothing while no computer is running', () => {
  test.each(FAULTS.map(({ kind }) => kind))('%s', async (kind) => {
    // Computers exist, and nothing was ever started on them.
    const faulty = new FaultyCluster(kind.length % 2 === 0 ? 1 : 3);
    const { cluster } = faulty;
    const few = { nodes: cluster.names, groups: 2, durationMs: 1_000 };
    const prng = new Prng(kind);
    for (let number = 0; number < 5; number++) {
      const action = { number, atMs: 0, kind, ...faultOf(kind).draw(few, prng) };
      void faultOf(kind).inject(cluster, action);
      await faulty.run(100);
      void faultOf(kind).heal?.(cluster, action);
      void faultOf(kind).heal?.(cluster, action);
    }
    await faulty.run(1_000);
    expect(faulty.crashes).toEqual([]);
    expect(cluster.counts.get(kind)).toBeUndefined();
  });
});
