import type { Watch } from '@flotilla/client';
import { expect, test } from 'vitest';
import { followWatch, type WatchBounds } from './kv-watch.js';

/** A watch of one group that gives these batches: names of events, or none for a progress notification. */
function watchOf(batches: readonly (readonly string[])[]): Watch {
  let given = 0;
  return {
    started: Promise.resolve(),
    get cursor() {
      return `after ${given}`;
    },
    requestProgress: () => undefined,
    async *[Symbol.asyncIterator]() {
      for (const events of batches) {
        given += 1;
        yield { group: 1, revision: given, events };
      }
    },
  } as unknown as Watch;
}

async function follow(past: boolean, bounds: WatchBounds, batches: readonly (readonly string[])[]) {
  const told: string[] = [];
  const cursor = await followWatch(watchOf(batches), past, bounds, {
    live: () => void told.push('live'),
    event: (event) => void told.push(event as unknown as string),
  });
  return { told: told.join(' '), cursor };
}

test('--count stops after that many live events', async () => {
  expect(await follow(false, { count: 2 }, [['a'], ['b'], ['c']])).toEqual({ told: 'live a b', cursor: 'after 2' });
});

test('replayed events are printed, but do not count towards --count', async () => {
  const batches = [['a', 'b'], ['c'], [], ['d'], [], ['e'], ['f']];
  expect(await follow(true, { count: 2 }, batches)).toEqual({ told: 'a b c live d e', cursor: 'after 6' });
});

test('--limit counts replayed events too, and its cursor loses no event of a cut batch', async () => {
  expect(await follow(true, { limit: 2 }, [['a'], ['b', 'c'], []])).toEqual({ told: 'a b', cursor: 'after 1' });
});
