import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { memoryPlace, signal } from '../../test/memory-place.js';
import { WatchedStore } from './watched-store.js';

test('a silent call counts as stalled until it ends, and a large upload gets more time', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const { promise, resolve } = Promise.withResolvers<void>();
  const stalls: string[] = [];
  const silent = { ...memoryPlace().place.store, put: () => promise };
  const store = new WatchedStore(silent, world.createRuntime(), (reason) => stalls.push(reason));
  const puts = [1, 4_000_000].map((size) => store.put('a', new Uint8Array(size), signal));
  await world.advance(11_000);
  expect(stalls).toEqual([store.stall]);
  resolve();
  await Promise.all(puts);
  expect(store.stall).toBeUndefined();
});
