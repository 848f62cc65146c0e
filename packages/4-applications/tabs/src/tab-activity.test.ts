import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { TabActivity } from './tab-activity.js';

test('the time of all tabs passes while one has work, and their timers keep what is left of their delays', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const real = world.createRuntime();
  const other = new TabActivity(real, () => undefined);
  const busy = new TabActivity(real, () => other.stayAwake());
  const fired: number[] = [];
  const timerOf = (ms: number) => other.runtime.setTimer(ms, () => fired.push(ms));
  const [, , cancelled] = [59_000, 80_000, 81_000, 100_000].map(timerOf);

  void busy.during(() => delay(real, 60_000));
  await world.advance(3_600_000);
  expect(fired).toEqual([59_000]);
  expect(other.runtime.now()).toBe(busy.runtime.now());

  cancelled?.cancel();
  busy.wakeAll();
  await world.advance(3_600_000);
  expect(fired).toEqual([59_000, 80_000]);
});

test('resting tabs wake for a timer of the machine, also after the computer has slept', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const real = world.createRuntime();
  let announcements = 0;
  new TabActivity(real, () => announcements++).wakeAllAt(real.wallClock() + 7_200_000);
  await world.advance(3_600_000);
  expect(announcements).toBe(0);
  real.stepWallClock(3_600_000);
  await world.advance(10_000);
  expect(announcements).toBe(1);
});
