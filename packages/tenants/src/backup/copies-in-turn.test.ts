import { expect, test, vi } from 'vitest';
import { copiesInTurn } from './copies-in-turn.js';

async function* copyOf(...steps: string[]) {
  for (const step of steps) yield await Promise.resolve(step);
}

test('each copy comes whole and in its turn, also behind an empty one', async () => {
  const steps: string[] = [];
  const copies = [copyOf('a1', 'a2'), copyOf(), copyOf('c1')];
  for await (const step of copiesInTurn(copies, new AbortController().signal)) steps.push(step);
  expect(steps).toEqual(['a1', 'a2', 'c1']);
});

test.each(['between two steps', 'during a step'])('copies that end %s are given up together', async (when) => {
  const [aborter, thaw] = [new AbortController(), Promise.withResolvers<void>()];
  const aborted = new Promise((resolve) => aborter.signal.addEventListener('abort', resolve));
  const givenUp: string[] = [];
  async function* frozenCopy(key: string) {
    try {
      yield* copyOf(`${key}1`, `${key}2`);
      await aborted;
    } finally {
      givenUp.push(key);
      await thaw.promise;
    }
  }
  const steps = copiesInTurn([frozenCopy('a'), frozenCopy('b')], aborter.signal);
  await steps.next();
  await steps.next();
  const ended = Promise.allSettled([when === 'during a step' ? steps.next() : steps.return()]);
  aborter.abort();
  await vi.waitUntil(() => givenUp.length === 2, { timeout: 60_000, interval: 1 });
  thaw.resolve();
  expect(await ended).toMatchObject([{ status: when === 'during a step' ? 'rejected' : 'fulfilled' }]);
});
