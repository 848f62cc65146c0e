import type { Watch } from '@flotilla/client';
import { expect, test } from 'vitest';
import { followWatch, type WatchBounds } from './kv-watch.js';

/** A watch of one group that gives these batches: names of events, none where the group says how far it is. */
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

test('events are counted as they happen', async () => {
  expect(await follow(false, { count: 2 }, [['a'], ['b'], ['c']])).toEqual({ told: 'live a b', cursor: 'after 2' });
});

test('what is replayed of the past is shown and does not count', async () => {
  const batches = [['a', 'b'], ['c'], [], ['d'], [], ['e'], ['f']];
  expect(await follow(true, { count: 2 }, batches)).toEqual({ told: 'a b c live d e', cursor: 'after 6' });
});

test('a limit counts events of any time; a cursor from within a batch misses nothing', async () => {
  expect(await follow(true, { limit: 2 }, [['a'], ['b', 'c'], []])).toEqual({ told: 'a b', cursor: 'after 1' });
});
