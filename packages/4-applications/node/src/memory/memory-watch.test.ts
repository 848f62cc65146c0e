import { KvGroups } from '@flotilla/kv/internal';
import type { Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { MemoryWatch } from './memory-watch.js';

const MIB = 1_048_576;
const TOTAL = 512;

/** A process in a container, with sizes in MiB. Its allocator keeps freed buffers, and uses them again if `reuses`. */
function container({ groups = 8, returnsMemory = false, collectionMs = 0 } = {}) {
  const world = new VirtualWorld();
  const { quota } = new KvGroups();
  const process = { heap: 30, native: 20, data: 0, garbage: 0, kept: 0, reuses: true, collections: 0 };
  const resident = () => process.heap + process.native + process.data + process.garbage + process.kept;
  quota.limit([{ quota: 'memory', limit: TOTAL * MIB }]);
  const runtime = world.createRuntime();
  const now = () => runtime.now() + process.collections * collectionMs;
  const watch = new MemoryWatch(quota, {
    runtime: { now, setTimer: (ms, run) => runtime.setTimer(ms, run) } as Runtime,
    totalBytes: TOTAL * MIB,
    measure: () => ({
      residentBytes: resident() * MIB,
      heapBytes: process.heap * MIB,
      bufferBytes: (process.data + process.garbage) * MIB,
    }),
    collectGarbage: () => {
      process.collections++;
      if (!returnsMemory) process.kept += process.garbage;
      process.garbage = 0;
    },
  });
  const change = async (mebibytes: number) => {
    process.data += mebibytes;
    if (mebibytes < 0) process.garbage -= mebibytes;
    else if (process.reuses) process.kept = Math.max(0, process.kept - mebibytes);
    const valueBytes = (process.data * MIB) / groups;
    for (let group = 1; group <= groups; group++) quota.stored(group, { heapBytes: 0, valueBytes });
    await world.advance(250);
  };
  /** Returns the size of the data at which writes are refused. */
  const fill = async () => {
    while (quota.state !== 'exceeded') await change(2);
    return process.data;
  };
  return { world, quota, watch, process, resident, change, fill, now };
}

test('data takes more than half of a container, and may still spread by a third', async () => {
  const { fill, resident } = container();
  const data = await fill();
  expect(data).toBeGreaterThan(TOTAL / 2);
  expect(resident() + data / 3).toBeLessThan(TOTAL);
});

test('a second copy of the largest store fits, as the install of a snapshot needs', async () => {
  const { fill, resident } = container({ groups: 1 });
  expect((await fill()) + resident()).toBeLessThan(TOTAL);
});

test.each(['heap', 'native'] as const)('the quota falls while the program takes %s memory', async (kind) => {
  const { change, process, quota, world } = container();
  await change(200);
  process[kind] += 200;
  await world.advance(1_000);
  expect(quota.state).toBe('exceeded');
  process[kind] -= 200;
  await world.advance(1_000);
  expect(quota.state).toBe('room');
});

test('deleted data makes room for as much again, although the allocator keeps the memory', async () => {
  const { fill, change, resident } = container();
  const [data, before] = [await fill(), resident()];
  await change(-data);
  expect(resident()).toBe(before);
  expect(await fill()).toBe(data);
});

test('memory that went back to the kernel does not hide what native code takes later', async () => {
  const { fill, change, process } = container({ returnsMemory: true });
  await change(-(await fill()));
  process.native += 300;
  expect(await fill()).toBeLessThan(120);
});

test('writes are refused in time if the blocks that the allocator keeps do not fit them', async () => {
  const { fill, change, process, resident } = container();
  await change(-(await fill()));
  process.reuses = false;
  await fill();
  expect(resident()).toBeLessThan(0.97 * TOTAL);
});

test('garbage is collected only when memory is tight, and not after the disposal', async () => {
  const { process, watch, world } = container();
  const collectionsWith = async (garbage: number) => {
    process.garbage = garbage;
    await world.advance(20_000);
    return process.collections;
  };
  expect([await collectionsWith(0), await collectionsWith(100), await collectionsWith(300)]).toEqual([0, 0, 1]);
  watch[Symbol.dispose]();
  expect(await collectionsWith(400)).toBe(1);
});

test('collections take at most a tenth of the time, and garbage that waits for one lowers the quota', async () => {
  const { process, world, quota, change, now } = container({ collectionMs: 50, returnsMemory: true });
  await change(250);
  await world.advance(1_000);
  const [limit, startMs] = [quota.uses[0]!.limit, now()];
  for (let step = 0; step < 500; step++) {
    process.garbage += 3;
    await world.advance(10);
  }
  expect(process.collections).toBeGreaterThan(5);
  expect((process.collections - 1) * 50).toBeLessThanOrEqual((now() - startMs) / 10);
  await world.advance(2_000);
  expect(quota.uses[0]!.limit).toBeLessThan(limit - 30 * MIB);
  await world.advance(25_000);
  expect(quota.uses[0]!.limit).toBeGreaterThan(limit - 8 * MIB);
});
