import { FlotillaError } from '@flotilla/errors';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { benchText } from '../commands/bench.js';
import { measureRequests } from './measure-requests.js';

/** One client, whose requests take these times. A time of 0 is a failure. */
function measured(times: readonly number[]) {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const left = [...times];
  const request = async (): Promise<void> => {
    const ms = left.shift() ?? 0;
    if (ms === 0) throw new FlotillaError('Shutdown', { message: 'stopped', details: {} });
    await delay(runtime, ms);
  };
  return world.settle(measureRequests({ runtime, clients: 1, request, shouldContinue: () => left.length > 0 }));
}

test('failures are counted apart from the rate, and the histogram has no gaps', async () => {
  expect(benchText('put', await measured([3, 3, 0, 3, 3, 18])).split('\n')).toEqual([
    'put: 125 per second; p50 3.02 ms, p90 18.00 ms, p99 18.00 ms, max 18.00 ms',
    `      ≤ 4 ms          4 ${'█'.repeat(40)}`,
    '      ≤ 8 ms          0',
    '     ≤ 16 ms          0',
    `     ≤ 32 ms          1 ${'█'.repeat(10)}`,
    '1 failed with Shutdown',
  ]);
});

test('a run without any success rejects with the error', async () => {
  await expect(measured([0, 0])).rejects.toMatchObject({ code: 'Shutdown' });
});
