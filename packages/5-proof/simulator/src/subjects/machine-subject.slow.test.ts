import { isFlotillaError } from '@flotilla/errors';
import { instancesOf } from '@flotilla/machine/internal';
import { expect, test } from 'vitest';
import type { Invariant } from '../invariants/invariant.js';
import { simulate, type SimulateOptions } from '../simulate.js';
import type { SimulationResult } from '../simulation.js';
import { bankSubject } from './bank-subject.js';
import type { Access } from './machine-subject.js';
import { shopSubject } from './shop-subject.js';
import { warehouseSubject } from './warehouse-subject.js';

const BUSY: Omit<SimulateOptions, 'seeds'> = {
  mode: 'safety',
  nodes: 3,
  faults: ['split', 'migrate', 'crash-in-split', 'kill', 'connection-reset', 'isolation', 'snapshot-now'],
  faultsMs: 20_000,
  config: { numGroups: 1 },
  workload: { clients: 3, pauseMs: 100 },
  minimiseRuns: 0,
};

test.each([2, 3])('calls are linearizable and applied exactly once through splits (seed %i)', async (seed) => {
  const subject = warehouseSubject();
  /** By group: the keys of the instances whose commands it applied. */
  const keysOfGroups = new Map<number, Set<string>>();
  const keysApplied: Invariant = {
    name: 'keys-applied',
    hears: ['applied'],
    observe(observation) {
      if (observation.kind !== 'applied') return;
      const keys = keysOfGroups.get(observation.replica.group) ?? new Set();
      keysOfGroups.set(observation.replica.group, keys);
      for (const { data } of observation.commands) {
        const key = /_machine\/\{(key \d)\}/.exec(new TextDecoder().decode(data))?.[1];
        if (key !== undefined) keys.add(key);
      }
    },
  };
  const invariants = (): Invariant[] => [...(subject.invariants?.() ?? []), keysApplied];
  const result = await simulate({ ...BUSY, seeds: { from: seed, to: seed }, subject: { ...subject, invariants } });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('split')).toBeGreaterThan(0);
  const calledInChildren = [...keysOfGroups].flatMap(([group, keys]) => (group > 1 ? [...keys] : []));
  expect(calledInChildren.filter((key) => keysOfGroups.get(1)?.has(key))).not.toEqual([]);
});

// With these seeds, a timer falls due while its leader has broken code.
test.each([3, 5])('timers outlast broken deploys and clocks that jump in both directions (seed %i)', async (seed) => {
  const result = await simulate({
    ...BUSY,
    seeds: { from: seed, to: seed },
    faults: ['kill-all', 'restart', 'wall-clock-jump'],
    faultsMs: 40_000,
    workload: { clients: 2, pauseMs: 200 },
    subject: warehouseSubject(),
  });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(Math.min(...['kill-all', 'wall-clock-jump'].map((kind) => result.counts.get(kind) ?? 0))).toBeGreaterThan(0);
});

test('money that moves by messages and effects keeps its sum', async () => {
  const workload = { clients: 2, pauseMs: 200 };
  const result = await simulate({ ...BUSY, seeds: { from: 2, to: 2 }, workload, subject: bankSubject() });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('split')).toBeGreaterThan(0);
});

test('an order saga balances through a deploy from euros to cents, and through effects that crash', async () => {
  const faults = ['split', 'connection-reset'];
  const result = await simulate({
    ...BUSY,
    faults,
    faultsMs: 30_000,
    seeds: { from: 2, to: 2 },
    subject: shopSubject(),
  });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect([...result.counts.keys()]).toEqual(expect.arrayContaining(['deploy', 'crashing-effect', 'split']));
});

test('a wrong clock does not delay the command that hears how an effect or message ended', async () => {
  const seeds = { from: 8, to: 8 };
  const result = await simulate({ seeds, faultsMs: 15_000, minimiseRuns: 0, subject: bankSubject() });
  expect(result.violations.map(({ violation }) => violation)).toEqual([]);
  expect(result.counts.get('wall-clock-jump')).toBeGreaterThan(0);
});

async function firstViolation(access: Access): Promise<SimulationResult['violation']> {
  const found = new AbortController();
  const { violations } = await simulate({
    ...BUSY,
    seeds: { from: 1, to: 5 },
    subject: warehouseSubject(access),
    signal: found.signal,
    onRun: ({ violation }) => violation && found.abort(),
  });
  return violations[0]?.violation;
}

test('local queries are found not to be linearizable', async () => {
  const violation = await firstViolation((machine, client) => {
    const instances = instancesOf(machine, client);
    return { ...instances, of: (key, options) => instances.of(key, { ...options, consistency: 'local' }) };
  });
  expect(violation?.message).toMatch(/^linearizability: the query summary\(\) on the key "key \d" returned/);
});

test('a caller that repeats a command after an unknown outcome is found to apply it twice', async () => {
  const violation = await firstViolation((machine, client) => {
    const instances = instancesOf(machine, client);
    const repeating = ([name, method]: [string, unknown]): [string, unknown] => {
      const call = method as (...args: unknown[]) => Promise<unknown>;
      // If the repeat fails too, the outcome stays unknown: a definite error would be a second fault.
      const again = (args: unknown[], error: unknown): Promise<unknown> => {
        const failed = () => Promise.reject(error as Error);
        return isFlotillaError(error) && error.outcome === 'unknown' ? call(...args).catch(failed) : failed();
      };
      return [name, (...args: unknown[]) => call(...args).catch((error: unknown) => again(args, error))];
    };
    return {
      ...instances,
      of: (key, options) => Object.fromEntries(Object.entries(instances.of(key, options)).map(repeating)) as never,
    };
  });
  expect(violation?.message).toMatch(/^exactly-once: the command .* was applied twice/);
});
