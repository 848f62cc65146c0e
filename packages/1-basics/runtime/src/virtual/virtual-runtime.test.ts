import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { delay } from '../waits.js';
import { VirtualWorld } from './virtual-world.js';

describe('a clock whose drift changes', () => {
  test('continues from its current time at the new rate, and existing timers follow it', async () => {
    const world = new VirtualWorld();
    const runtime = world.createRuntime();
    const firedAt: number[] = [];
    runtime.setTimer(1000, () => firedAt.push(world.now()));
    runtime.setTimer(1600, () => firedAt.push(world.now()));
    await world.advance(500);
    runtime.setDrift(250_000);
    expect(runtime.now()).toBe(500);
    await world.advance(400);
    expect(runtime.now()).toBe(1000);
    expect(firedAt).toEqual([900]);
    runtime.setDrift(-200_000);
    await world.advance(750);
    expect(runtime.now()).toBe(1600);
    expect(firedAt).toEqual([900, 1650]);
  });

  test('never lets a timer fire early by its own clock, and never goes back', async () => {
    const step = fc.record({
      ppm: fc.double({ min: -200_000, max: 200_000, noNaN: true }),
      ms: fc.double({ min: 0, max: 3000, noNaN: true }),
    });
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 6 }), async (steps) => {
        const world = new VirtualWorld();
        const runtime = world.createRuntime();
        let shown = 0;
        for (const { ppm, ms } of steps) {
          const dueMs = runtime.now() + ms;
          const waited = delay(runtime, ms);
          await world.advance(ms / 3);
          runtime.setDrift(ppm);
          expect(runtime.now()).toBeGreaterThanOrEqual(shown);
          await world.settle(waited);
          shown = runtime.now();
          expect(shown).toBeGreaterThanOrEqual(dueMs);
          expect(shown).toBeLessThan(dueMs + 0.01);
        }
      }),
      { numRuns: 50 },
    );
  });

  test('a drift that would stop or reverse the clock is refused without effect', async () => {
    const world = new VirtualWorld();
    const runtime = world.createRuntime();
    expect(() => runtime.setDrift(-1_000_000)).toThrow(RangeError);
    expect(() => runtime.setDrift(Number.NaN)).toThrow(RangeError);
    await world.advance(10);
    expect(runtime.now()).toBe(10);
  });
});

describe('a monotonic clock that jumps', () => {
  test('timers that it passes fire now in order, and the others fire earlier by the size of the jump', async () => {
    const world = new VirtualWorld();
    const runtime = world.createRuntime();
    const story: string[] = [];
    const say = (what: string) => (): void => void story.push(`${what} at ${world.now()}`);
    runtime.setTimer(300, say('second'));
    runtime.setTimer(200, say('first'));
    runtime.setTimer(1000, say('third'));
    await world.advance(100);
    runtime.jumpClock(500);
    expect(runtime.now()).toBe(600);
    await world.advance(1000);
    expect(story).toEqual(['first at 100', 'second at 100', 'third at 500']);
    expect(() => runtime.jumpClock(-1)).toThrow(RangeError);
  });

  test('a paused process sees the jump when it resumes', async () => {
    const world = new VirtualWorld();
    const runtime = world.createRuntime();
    let firedAt = -1;
    runtime.setTimer(400, () => (firedAt = world.now()));
    runtime.pause();
    runtime.jumpClock(500);
    await world.advance(50);
    expect(firedAt).toBe(-1);
    runtime.resume();
    await world.advance(0);
    expect([firedAt, runtime.now()]).toEqual([50, 550]);
  });
});

describe('a pause in which the clock stands still', () => {
  test('delays all timers by its length, while the wall clock continues', async () => {
    const world = new VirtualWorld({ wallClockStartMs: 0 });
    const runtime = world.createRuntime();
    const firedAt: number[] = [];
    const fire = (): void => void firedAt.push(world.now());
    runtime.setTimer(100, fire);
    await world.advance(40);
    runtime.pause({ clock: 'stands-still' });
    await world.advance(1000);
    expect([runtime.now(), runtime.wallClock()]).toEqual([40, 1040]);
    runtime.setTimer(30, fire);
    runtime.nextTurn(fire);
    runtime.resume();
    await world.advance(200);
    expect(firedAt).toEqual([1040, 1070, 1100]);
    expect(runtime.now()).toBe(240);
  });

  test('keeps the drift of the clock, including a change during the pause', async () => {
    const world = new VirtualWorld();
    const runtime = world.createRuntime({ driftPpm: 100_000 });
    await world.advance(100);
    runtime.pause({ clock: 'stands-still' });
    await world.advance(100);
    runtime.setDrift(-100_000);
    await world.advance(100);
    runtime.resume();
    await world.advance(100);
    expect(runtime.now()).toBeCloseTo(110 + 90, 6);
  });
});
