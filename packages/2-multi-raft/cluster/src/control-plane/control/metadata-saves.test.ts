import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { ReconcileLoop } from '../control/reconcile-loop.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import { MetadataSaves, SAVE_DELAY_MS } from './metadata-saves.js';

async function afterFirstSave() {
  const world = new VirtualWorld();
  const saved: number[] = [];
  const offered: number[] = [];
  const saves = new MetadataSaves({
    save: ({ index }) => saved.push(index),
    offer: ({ index }) => offered.push(index),
  });
  const loop = new ReconcileLoop(world.createRuntime());
  loop.run([(pass) => saves.reconcile(pass)], new AbortController().signal);
  const change = (fields: Partial<MetadataState>) => {
    loop.wake({ kind: 'metadata', state: { ...EMPTY_METADATA, ...fields }, previous: EMPTY_METADATA });
    return world.advance(1);
  };
  await change({ index: 1 });
  return { world, change, saved, offered };
}

test('changes of placement share one save', async () => {
  const { world, change, saved, offered } = await afterFirstSave();
  for (const index of [2, 3]) await change({ index });
  expect({ saved, offered }).toEqual({ saved: [1], offered: [2, 3] });
  await world.advance(3 * SAVE_DELAY_MS);
  expect(saved).toEqual([1, 3]);
});

test.each([{ level: 2 }, { topology: { ...EMPTY_METADATA.topology, version: 9 } }])(
  '%j is saved at once',
  async (fields) => {
    const { change, saved } = await afterFirstSave();
    await change({ ...fields, index: 2 });
    expect(saved).toEqual([1, 2]);
  },
);
