import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { IntervalChecks } from './interval-checks.js';

test('a crowd shares one timer, and each member is checked once in an interval until it leaves', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const setTimer = vi.spyOn(runtime, 'setTimer');
  const checks = new IntervalChecks(runtime, 1_000);
  const gapsMs: number[] = [];
  for (let member = 0; member < 500; member++) {
    let [lastMs, checksLeft] = [world.now(), 3];
    checks.add({
      check() {
        gapsMs.push(world.now() - lastMs);
        lastMs = world.now();
        if (--checksLeft === 0) checks.delete(this);
      },
    });
    await world.advance(2);
  }
  await world.advance(1_000_000);
  expect(gapsMs).toHaveLength(1_500);
  expect(gapsMs.filter((ms) => ms < 1_000 || ms > 1_032)).toEqual([]);
  expect(setTimer.mock.calls.length).toBeLessThan(110);
});
