import { FlotillaClient, type LiveStore } from '@flotilla/client';
import { awaitsRenewal, unauthorized } from '@flotilla/errors/internal';
import { defineMachine } from '@flotilla/machine';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

const machine = defineMachine({
  initial: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: ({ count }) => count },
});

/** Follows keys, a state and a query, both before and while every dial fails. Returns what the six show afterwards. */
function shownAfter(refusal: Error, pendingRequestsMax = 100): Promise<unknown[]> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const run = async (): Promise<unknown[]> => {
    await using cluster = await LocalCluster.start({ machine, runtime, nodes: 1, config: { numGroups: 1 } });
    const transport = cluster.network.transport('follower', { runtime });
    const endpoints = cluster.node('n1').status().addresses;
    const limits = { pendingRequestsMax };
    await using db = await FlotillaClient.connect({ endpoints, transports: [transport], runtime, limits });
    const shown: unknown[] = [];
    const show = <T>(store: LiveStore<T>, countOf: (value: T) => number): void => {
      const at = shown.length;
      store.subscribe(({ value, error }) => (shown[at] = error?.message ?? (value && countOf(value))));
    };
    const followAll = (key: string): void => {
      show(db.follow(key), ({ size }) => size);
      show(db.machine<typeof machine>().follow(key), ({ count }) => count);
      show(db.machine<typeof machine>().follow(key, { query: 'count' }), (count) => count);
    };
    followAll('before');
    await delay(runtime, 2_000);
    const dial = transport.dial.bind(transport);
    transport.dial = () => Promise.reject(refusal);
    cluster.network.breakConnections('follower', 'n1');
    await delay(runtime, 5_000);
    followAll('during');
    await delay(runtime, 40_000);
    transport.dial = dial;
    for (const key of ['before', 'during']) await Promise.all([cluster.client.put(key, ''), cluster.of(key).add()]);
    await delay(runtime, 15_000);
    return [...shown];
  };
  return world.settle(run(), { deadlineMs: 600_000 });
}

test.each([100, 1])('followers outlive a late certificate, in a client with room for %i requests', async (room) => {
  expect(await shownAfter(awaitsRenewal('certificate', 'late'), room)).toEqual([1, 1, 1, 1, 1, 1]);
});

test('followers of keys, states and queries all end at a refusal that no renewal ends', async () => {
  expect(await shownAfter(unauthorized('revoked'))).toEqual(Array(6).fill('Unauthorized: revoked'));
});
