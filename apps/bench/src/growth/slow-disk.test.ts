import { VirtualWorld } from '@flotilla/runtime/virtual';
import { MemoryFiles } from '@flotilla/storage/memory';
import { expect, test } from 'vitest';
import { SlowDisk } from './slow-disk.js';

test('each block of a write takes the latency, and writes wait for each other', async () => {
  const world = new VirtualWorld();
  const disk = new SlowDisk(world.createRuntime());
  disk.model = { latencyMs: 5, blockBytes: 100 };
  const file = await disk.holding(new MemoryFiles()).open('log', { create: true });
  const ends = [250, 1].map((length, at) =>
    file.writeAt(1_000 * at, new Uint8Array(length).fill(1)).then(() => world.now()),
  );
  await world.advance(100);
  expect(await Promise.all(ends)).toEqual([15, 20]);
});
