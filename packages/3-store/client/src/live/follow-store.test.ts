import { FlotillaError, shutdown, unauthorized } from '@flotilla/errors/internal';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test, vi } from 'vitest';
import { followStore } from './follow-store.js';

/** A store whose every attempt fails. */
function failingStore(error: Error) {
  const world = new VirtualWorld({ seed: 1 });
  const [closing, attempts] = [new AbortController(), [] as number[]];
  const owner = { runtime: world.createRuntime(), closing: () => closing.signal };
  async function* follow(): AsyncGenerator<number> {
    attempts.push(owner.runtime.now());
    yield await Promise.reject(error);
  }
  const store = followStore(follow, {}, () => owner);
  return { world, closing, attempts, store, unsubscribe: store.subscribe(() => undefined) };
}

test.each([
  unauthorized('revoked'),
  new FlotillaError('PermissionDenied', { message: 'no grant', details: {} as never }),
  shutdown('closed'),
])('$code ends a store', async (error) => {
  const { world, attempts, store } = failingStore(error);
  await world.advance(600_000);
  expect([attempts.length, store.getSnapshot().error]).toEqual([1, error]);
});

test.each(['unsubscribes', 'closes its client'])('a failing store stops asking when the page %s', async (how) => {
  const { world, closing, attempts, unsubscribe } = failingStore(new Error('a typo'));
  await world.advance(10_000);
  const count = attempts.length;
  if (how === 'unsubscribes') unsubscribe();
  else closing.abort();
  await world.advance(600_000);
  expect(count).toBeGreaterThan(1);
  expect(attempts).toHaveLength(count);
});

test('the pauses of a failing store leave no listener on its client', async () => {
  const { world, closing, unsubscribe } = failingStore(new Error('a typo'));
  const [added, removed] = [
    vi.spyOn(closing.signal, 'addEventListener'),
    vi.spyOn(closing.signal, 'removeEventListener'),
  ];
  await world.advance(600_000);
  expect(added.mock.calls.length - removed.mock.calls.length).toBeLessThanOrEqual(1);
  unsubscribe();
});
