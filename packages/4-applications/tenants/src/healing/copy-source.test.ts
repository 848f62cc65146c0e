import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { CopySource } from './copy-source.js';

/** A member whose 64 places are taken by copies of the tenant "a". */
function fullSource() {
  const world = new VirtualWorld();
  const copies = new CopySource(world.createRuntime());
  const replica = {
    isOpen: true,
    watches: 0,
    watch: () => (replica.watches++, { [Symbol.dispose]: () => replica.watches-- }),
    files: { pathsOf: () => ({}), disk: { open: () => undefined } },
    // Its copies wait for a large change, and so never end.
    large: { isUnfinished: (key: string) => key === 'a' },
    directory: Object.assign(new Map([['large', { pages: 129 }]]), { checkOwns: () => undefined }),
  };
  const ask = (id: number, step?: number, key = 'a') =>
    copies.answer(replica as never, { key, id: String(id), step }).kind;
  for (let id = 0; id < 64; id++) ask(id, 0);
  return { world, copies, replica, ask };
}

test('a copy keeps its slot while its caller pauses, and frees it when that gives up', async () => {
  const { world, copies, replica, ask } = fullSource();
  await world.advance(50_000);
  copies.forgetIdle();
  expect(() => ask(64, 0)).toThrow(expect.objectContaining({ code: 'Overloaded' }));
  ask(1);
  expect([ask(64, 0), ask(0, 1), ask(1, 1)]).toEqual(['pieces', 'pieces', 'forgotten']);
  expect(replica.watches).toBe(64);
});

test('a member without a free slot still serves a copy of one step', () => {
  const { ask } = fullSource();
  expect(ask(64, 0, 'other')).toBe('missing');
  expect(() => ask(64, 0, 'large')).toThrow(expect.objectContaining({ code: 'Overloaded' }));
});

test('the copies of a replica that has moved away free their places', () => {
  const { copies, replica } = fullSource();
  replica.isOpen = false;
  copies.forgetIdle();
  expect(replica.watches).toBe(0);
});
