import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { releaseHeapAfterDeletes } from './heap-release.js';

test.each([
  ['once after a large delete', [300, 200, 10], 1],
  ['not after a small one', [40, 20], 0],
  ['not while the size keeps changing', [300, 10, 20, 30, 40, 300], 0],
  ['not if much data is left', [900, 200], 0],
])('garbage is collected %s', async (_when, mibs, expected) => {
  const world = new VirtualWorld();
  let second = 0;
  let collections = 0;
  const uses = () => [{ quota: 'heap' as const, used: (mibs[second++] ?? mibs.at(-1)!) * 2 ** 20, limit: Infinity }];
  using _release = releaseHeapAfterDeletes(world.createRuntime(), uses, () => collections++);
  await world.advance(30_000);
  expect(collections).toBe(expected);
});
