import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { MetadataSaves, SAVE_DELAY_MS } from './metadata-saves.js';
import { EMPTY_METADATA } from './metadata-state.js';

function afterFirstSave() {
  const world = new VirtualWorld();
  const saved: number[] = [];
  const offered: number[] = [];
  const saves = new MetadataSaves(world.createRuntime(), {
    save: ({ index }) => saved.push(index),
    offer: ({ index }) => offered.push(index),
  });
  saves.changed({ ...EMPTY_METADATA, index: 1 });
  return { world, saves, saved, offered };
}

test('changes of placement share one save', async () => {
  const { world, saves, saved, offered } = afterFirstSave();
  for (const index of [2, 3]) saves.changed({ ...EMPTY_METADATA, index });
  expect({ saved, offered }).toEqual({ saved: [1], offered: [2, 3] });
  await world.advance(3 * SAVE_DELAY_MS);
  expect(saved).toEqual([1, 3]);
});

test.each([{ level: 2 }, { topology: { ...EMPTY_METADATA.topology, version: 9 } }])('%j is saved at once', (change) => {
  const { saves, saved } = afterFirstSave();
  saves.changed({ ...EMPTY_METADATA, ...change, index: 2 });
  expect(saved).toEqual([1, 2]);
});
