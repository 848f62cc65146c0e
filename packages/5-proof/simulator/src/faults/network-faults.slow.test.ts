import { beforeEach, describe, expect, test } from 'vitest';
import type { FaultAction, FaultTarget } from './fault.js';
import { FaultyCluster } from '../../test/faulty-cluster.js';

let faulty: FaultyCluster;

beforeEach(async () => {
  faulty = await FaultyCluster.started(3);
}, 60_000);

/** Injects a fault for some seconds and heals it. Returns its effects, and checks that they have ended. */
async function effectsOf(action: FaultAction, ms: number): Promise<Set<string>> {
  const effects = faulty.networkEffects();
  const before = faulty.count(action.kind);
  faulty.inject(action);
  await faulty.run(ms);
  faulty.heal(action);
  const had = new Set(effects);
  expect(faulty.count(action.kind)).toBe(before + 1);
  await faulty.until(() => faulty.isHealthy());
  await faulty.run(3_000);
  effects.clear();
  await faulty.run(2_000);
  expect([...effects]).toEqual([]);
  await faulty.serves();
  expect(faulty.crashes).toEqual([]);
  return had;
}

function directionsOf(effects: ReadonlySet<string>, effect: string): string[] {
  return [...effects]
    .filter((each) => each.startsWith(`${effect} `))
    .map((each) => each.slice(effect.length + 1))
    .sort();
}

const split = (...sides: string[][]): FaultTarget => ({ kind: 'split', sides });
const node = (name: string): FaultTarget => ({ kind: 'node', node: name });
const link = (from: string, to: string): FaultTarget => ({ kind: 'link', from, to });

describe('a partition cuts exactly its own links until it is healed', () => {
  const shapes: readonly (readonly [string, FaultTarget, number, readonly string[]])[] = [
    ['symmetric-partition', split(['n1'], ['n2', 'n3']), 0, ['n1>n2', 'n1>n3', 'n2>n1', 'n3>n1']],
    ['one-way-cut', link('n2', 'n3'), 0, ['n2>n3']],
    ['deaf-node', node('n2'), 0, ['n1>n2', 'n3>n2']],
    ['mute-node', node('n2'), 0, ['n2>n1', 'n2>n3']],
    ['bridge', split(['n1'], ['n3']), 0, ['n1>n3', 'n3>n1']],
    ['majority-ring', split(['n1'], ['n2'], ['n3']), 0, ['n1>n3', 'n2>n1', 'n3>n2']],
    ['partial-partition', split(['n3', 'n1', 'n2']), 0.4, ['n1>n3', 'n3>n1']],
    ['isolation', node('n3'), 0, ['n1>n3', 'n2>n3', 'n3>n1', 'n3>n2']],
  ];
  test.each(shapes)('%s', async (kind, target, amount, cut) => {
    const effects = await effectsOf(faulty.action(kind, { target, amount }), 2_500);
    const lost = directionsOf(effects, 'lost');
    // When a new connection fails, dials and refusals are lost in the reverse direction too, but nothing on an open
    // link is.
    for (const direction of cut) expect(lost).toContain(direction);
    expect(lost.filter((direction) => !cut.includes(direction))).toEqual([]);
  });

  test('a link that two faults cut stays cut until both are healed', async () => {
    const effects = faulty.networkEffects();
    const isolation = faulty.action('isolation', { target: node('n3') });
    const cut = faulty.action('one-way-cut', { target: link('n3', 'n1') });
    faulty.inject(cut);
    faulty.inject(isolation);
    await faulty.run(1_000);
    faulty.heal(isolation);
    await faulty.run(500);
    effects.clear();
    await faulty.run(12_000);
    const lost = directionsOf(effects, 'lost');
    faulty.heal(cut);
    await faulty.until(() => faulty.isHealthy());
    expect(lost).toEqual(['n3>n1']);
  });
});

describe('a delay slows down puts until it is healed', () => {
  const kinds = [
    ['constant-delay', 100, 200],
    ['uniform-delay', 400, 60],
    ['exponential-delay', 100, 60],
    ['heavy-tailed-delay', 10, 20],
  ] as const;
  test.each(kinds)('%s', async (kind, amount, leastMs) => {
    await faulty.until(() => faulty.isHealthy());
    const before = await faulty.putMs();
    const action = faulty.action(kind, { amount });
    const count = faulty.count(kind);
    faulty.inject(action);
    expect(await faulty.putMs(8)).toBeGreaterThan(leastMs);
    expect(faulty.count(kind)).toBe(count + 1);
    faulty.heal(action);
    await faulty.run(12_000);
    await faulty.until(() => faulty.isHealthy());
    expect(await faulty.putMs()).toBeLessThan(2 * before + 1);
  });
});

describe('a degraded link affects messages until it is healed', () => {
  const cluster: FaultTarget = { kind: 'cluster' };
  test.each([
    ['loss', cluster, 0.3, 'stalled'],
    ['breaking-connections', cluster, 0.05, 'broken'],
    ['low-bandwidth', cluster, 4_000, 'throttled'],
    ['clog', node('n1'), 0, 'held'],
  ] as const)('%s', async (kind, target, amount, effect) => {
    const effects = await effectsOf(faulty.action(kind, { target, amount }), 3_000);
    expect(directionsOf(effects, effect).length).toBeGreaterThan(0);
    expect(directionsOf(effects, 'lost')).toEqual([]);
  });

  test('swizzle-clog holds back each link for a different period, and loses no message', async () => {
    const action = faulty.action('swizzle-clog', { target: split(['n1', 'n2']), durationMs: 4_000 });
    const effects = await effectsOf(action, 4_000);
    expect(directionsOf(effects, 'held')).toEqual(['n1>n2', 'n1>n3', 'n2>n1', 'n2>n3']);
    expect(directionsOf(effects, 'lost')).toEqual([]);
  });

  test('healing swizzle-clog early releases all links', async () => {
    const action = faulty.action('swizzle-clog', { target: split(['n1']), durationMs: 60_000 });
    faulty.inject(action);
    await faulty.run(25_000);
    faulty.heal(action);
    await faulty.run(2_000);
    const effects = faulty.networkEffects();
    await faulty.run(40_000);
    expect([...effects]).toEqual([]);
    await faulty.until(() => faulty.isHealthy());
  });

  test.each(['connection-reset', 'reordering-reset'])(
    '%s breaks the connections of two computers, which connect again',
    async (kind) => {
      const effects = await effectsOf(faulty.action(kind, { target: link('n1', 'n2') }), 100);
      expect(directionsOf(effects, 'broken').every((direction) => ['n1>n2', 'n2>n1'].includes(direction))).toBe(true);
      expect(directionsOf(effects, 'broken').length).toBeGreaterThan(0);
    },
  );
});
