import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { Retries } from './retries.js';

test('a burst of calls waits for its turn instead of filling the connection', async () => {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const retries = new Retries(runtime, () => undefined);
  let inFlight = 0;
  const answered = delay(runtime, 10);
  const calls = Array.from({ length: 1_500 }, () =>
    retries.run('call', {}, async () => {
      const seen = ++inFlight;
      await answered;
      inFlight--;
      return seen;
    }),
  );
  expect(Math.max(...(await world.settle(Promise.all(calls))))).toBe(1_024);
});
