import { beforeEach, expect, test } from 'vitest';
import type { FaultAction } from './fault.js';
import { FaultyCluster } from '../../test/faulty-cluster.js';

let faulty: FaultyCluster;

beforeEach(async () => {
  faulty = await FaultyCluster.started(3);
}, 60_000);

const on = (node: string): Pick<FaultAction, 'target'> => ({ target: { kind: 'node', node } });

/** How far a computer's clock advances in one virtual second. */
async function secondOf(computer: string): Promise<number> {
  const before = faulty.node(computer).runtime?.now() ?? 0;
  await faulty.run(1_000);
  return (faulty.node(computer).runtime?.now() ?? 0) - before;
}

/** How far a computer's wall clock is from the world's. */
function wallOffset(computer: string): number {
  return (faulty.node(computer).runtime?.wallClock() ?? 0) - faulty.cluster.director.wallClock();
}

test('clock-drift: a clock runs 20 % too fast, also after a restart, until the fault is healed', async () => {
  const action = faulty.action('clock-drift', { ...on('n2'), amount: 200_000 });
  faulty.inject(action);
  expect(await secondOf('n2')).toBeCloseTo(1_200, 6);
  expect(await secondOf('n1')).toBe(1_000);
  faulty.node('n2').kill();
  await faulty.world.settle(faulty.node('n2').start());
  expect(await secondOf('n2')).toBeCloseTo(1_200, 6);
  expect(faulty.count('clock-drift')).toBe(1);
  faulty.heal(action);
  expect(await secondOf('n2')).toBeCloseTo(1_000, 6);
  await faulty.until(() => faulty.isHealthy());
});

test('clock-drift: the later of two drifts applies, and healing both in any order restores the clock', async () => {
  const fast = faulty.action('clock-drift', { ...on('n2'), amount: 100_000 });
  const slow = faulty.action('clock-drift', { ...on('n2'), amount: -100_000 });
  faulty.inject(fast);
  faulty.inject(slow);
  expect(await secondOf('n2')).toBeCloseTo(900, 6);
  faulty.heal(fast);
  expect(await secondOf('n2')).toBeCloseTo(900, 6);
  faulty.heal(slow);
  expect(await secondOf('n2')).toBeCloseTo(1_000, 6);
});

test('clock-jump: the monotonic clock jumps ahead, and the cluster keeps serving', async () => {
  const before = faulty.node('n2').runtime?.now() ?? 0;
  faulty.inject(faulty.action('clock-jump', { ...on('n2'), amount: 20_000 }));
  expect((faulty.node('n2').runtime?.now() ?? 0) - before).toBe(20_000);
  expect(faulty.count('clock-jump')).toBe(1);
  await faulty.serves();
  await faulty.until(() => faulty.isHealthy());
});

test('wall-clock-jump: shifts the wall clock until it is healed, but not the monotonic clock', async () => {
  const action = faulty.action('wall-clock-jump', { ...on('n2'), amount: -3_600_000 });
  faulty.inject(action);
  expect(wallOffset('n2')).toBe(-3_600_000);
  expect(await secondOf('n2')).toBe(1_000);
  faulty.heal(action);
  expect(wallOffset('n2')).toBe(0);
  expect(faulty.count('wall-clock-jump')).toBe(1);
});

test('clock-strobe: the wall clock jumps back and forth', async () => {
  const action = faulty.action('clock-strobe', { ...on('n2'), amount: 700 });
  const seen = new Set<number>();
  faulty.inject(action);
  for (let ms = 0; ms < 1_000; ms += 100) {
    seen.add(wallOffset('n2'));
    await faulty.run(100);
  }
  expect([...seen].sort((a, b) => a - b)).toEqual([0, 700]);
  faulty.heal(action);
  expect(wallOffset('n2')).toBe(0);
  await faulty.run(1_000);
  expect([wallOffset('n2'), faulty.count('clock-strobe')]).toEqual([0, 1]);
});
