import { invalidConfig } from '@flotilla/errors/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { whenSettled } from './settled-files.js';

/** Loads files that disagree for this long. */
function loadedAfter(ms: number): Promise<string> {
  const world = new VirtualWorld({ seed: 1 });
  const settledAt = world.now() + ms;
  const load = (): Promise<string> =>
    world.now() < settledAt ? Promise.reject(invalidConfig('tlsKey', 'not the key')) : Promise.resolve('loaded');
  return world.settle(whenSettled(world.createRuntime(), load));
}

test('files that are replaced in turn are loaded once they fit together', async () => {
  expect(await loadedAfter(1_500)).toBe('loaded');
});

test('files that disagree for more than two seconds are an error', async () => {
  await expect(loadedAfter(2_500)).rejects.toThrow('not the key');
});
