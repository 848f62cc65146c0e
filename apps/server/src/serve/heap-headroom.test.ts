import v8 from 'node:v8';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, onTestFinished, test, vi } from 'vitest';
import { manualRuntime } from '../../../../packages/1-basics/runtime/test/real-io.js';
import { growthPercent, keepHeapHeadroom } from './heap-headroom.js';

const MIB = 1_048_576;
const LARGE = { heapLimitBytes: 4_096 * MIB, heapUsedBytes: 64 * MIB, totalBytes: 16_384 * MIB };
const data = (mib: number) => [{ quota: 'heap' as const, used: mib * MIB, limit: LARGE.heapLimitBytes }];

test('a small heap may grow by 128 MiB, and V8 decides for a larger one', () => {
  expect([0, 12, 108, 109, 3_000].map((mib) => growthPercent(LARGE, data(mib)))).toEqual([640, 400, 100, 0, 0]);
});

test('the headroom is at most a sixteenth of the container and of the heap limit', () => {
  expect(growthPercent({ ...LARGE, totalBytes: 640 * MIB }, data(0))).toBe(200);
  expect(growthPercent({ ...LARGE, heapLimitBytes: 256 * MIB }, data(0))).toBe(0);
});

test('without a quota, the whole heap counts as live', () => {
  expect(growthPercent(LARGE, [])).toBe(200);
});

/** The flags that were set while the data grew by these steps, one per second. */
async function flagsFor(steps: number[]): Promise<string[]> {
  const setFlags = vi.spyOn(v8, 'setFlagsFromString').mockImplementation(() => undefined);
  const world = new VirtualWorld();
  const timers = world.createRuntime();
  const setTimer = (ms: number, callback: () => void) => timers.setTimer(ms, callback);
  const kept = keepHeapHeadroom({ ...manualRuntime(), memory: () => LARGE, setTimer }, () => data(steps.shift() ?? 0));
  await world.advance(1_000 * steps.length);
  kept[Symbol.dispose]();
  await world.advance(5_000);
  return setFlags.mock.calls.flat();
}

test('the V8 flag is adjusted as the data grows, until disposal', async () => {
  expect(await flagsFor([0, 0, 12, 500])).toEqual([640, 400, 0].map((percent) => `--heap-growing-percent=${percent}`));
});

test('a flag of the user is kept', async () => {
  process.execArgv.push('--heap_growing_percent=30');
  onTestFinished(() => void process.execArgv.pop());
  expect(await flagsFor([0, 12])).toEqual([]);
});
