import { delay, type Runtime } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

const FIRST_KEEP_ALIVE_MS = 3_333;

/** Runs a test on links of 1 Mbit/s, which the servers have not measured yet. */
async function onSlowLinks(check: (cluster: LocalCluster, runtime: Runtime) => Promise<void>): Promise<void> {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const run = async (): Promise<void> => {
    await using cluster = await LocalCluster.start({ runtime, config: { numGroups: 1, rebalanceIntervalMs: 0 } });
    await cluster.settled();
    for (const from of cluster.names) {
      for (const to of cluster.names) {
        cluster.network.setLatency(100, from, to);
        cluster.network.setBandwidth(125_000, from, to);
      }
    }
    await delay(runtime, 10_000);
    await check(cluster, runtime);
  };
  await world.settle(run(), { deadlineMs: 600_000 });
}

test.each([-120, 0, 60])(
  'a lock outlives a write that blocks the log for 8 s, and starts %i ms from its first keep-alive',
  (offsetMs) =>
    onSlowLinks(async ({ client }, runtime) => {
      const [lock] = await Promise.all([client.lock('job'), delay(runtime, FIRST_KEEP_ALIVE_MS + offsetMs)]);
      await client.put('photo', new Uint8Array(1_000_000));
      expect(lock.signal.aborted).toBe(false);
    }),
);

test.each([1_000, 2_500, 7_500, 9_000])(
  'a lock of age %i ms outlives a change of leader, and writes that then block the log for 24 s',
  (ageMs) =>
    onSlowLinks(async (cluster, runtime) => {
      const [lock] = await Promise.all([cluster.client.lock('job'), delay(runtime, ageMs)]);
      const leader = await cluster.leader('job');
      const next = cluster.node(cluster.names.find((name) => name !== leader)!);
      await next.transfer(1, next.nodeId);
      const put = (key: string) => cluster.client.put(key, new Uint8Array(1_000_000), { timeoutMs: 60_000 });
      await Promise.all(['a', 'b', 'c'].map(put));
      expect(lock.signal.aborted).toBe(false);
    }),
);
