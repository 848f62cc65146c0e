import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CopySource } from './copy-source.js';

test('a copy keeps its place while its caller pauses, and frees it when that gives up', async () => {
  const world = new VirtualWorld();
  const copies = new CopySource(world.createRuntime());
  let watches = 0;
  // Every copy waits for a large change, and so never ends.
  const replica = {
    isOpen: true,
    watch: () => (watches++, { [Symbol.dispose]: () => watches-- }),
    files: { pathsOf: () => ({}), disk: { open: () => undefined } },
    large: { isUnfinished: () => true },
  };
  const ask = (id: number, step?: number) => copies.answer(replica as never, { key: 'a', id: String(id), step }).kind;
  for (let id = 0; id < 64; id++) ask(id, 0);
  await world.advance(50_000);
  expect(() => ask(64, 0)).toThrow(expect.objectContaining({ code: 'Overloaded' }));
  ask(1);
  expect([ask(64, 0), ask(0, 1), ask(1, 1)]).toEqual(['pieces', 'pieces', 'forgotten']);
  expect(watches).toBe(64);
});
