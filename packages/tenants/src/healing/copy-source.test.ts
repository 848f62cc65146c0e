import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CopySource } from './copy-source.js';

test('when all places are taken, a new copy takes that of the one which has been idle longest', async () => {
  const world = new VirtualWorld();
  const copies = new CopySource(world.createRuntime());
  let watches = 0;
  // Every copy waits for a large change, and so keeps its place.
  const replica = {
    isOpen: true,
    watch: () => (watches++, { [Symbol.dispose]: () => watches-- }),
    files: { pathsOf: () => ({}), disk: { open: () => undefined } },
    large: { isUnfinished: () => true },
  };
  const ask = (id: number, step: number) => copies.answer(replica as never, { key: 'a', id: String(id), step }).kind;
  const refusal = expect.objectContaining({ code: 'Overloaded' });
  for (let id = 0; id < 64; id++) ask(id, 0);
  await world.advance(4_000);
  expect(() => ask(64, 0)).toThrow(refusal);
  ask(0, 1);
  await world.advance(1_000);
  expect([ask(64, 0), ask(0, 2), ask(1, 1), ask(2, 1)]).toEqual(['pieces', 'pieces', 'forgotten', 'pieces']);
  expect(watches).toBe(64);
});
