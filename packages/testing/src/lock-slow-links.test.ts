import { expect, test } from 'vitest';
import { withCluster } from '../test/machine-scene.js';

const FIRST_KEEP_ALIVE_MS = 3_333;

test.each([-120, 0, 60])(
  'a lock outlives a write that blocks the log for 8 s, and starts %i ms from its first keep-alive',
  (offsetMs) =>
    withCluster(undefined, async ({ cluster, wait }) => {
      await cluster.settled();
      for (const from of cluster.names) {
        for (const to of cluster.names) {
          cluster.network.setLatency(100, from, to);
          cluster.network.setBandwidth(125_000, from, to);
        }
      }
      await wait(10_000);
      const [lock] = await Promise.all([cluster.client.lock('job'), wait(FIRST_KEEP_ALIVE_MS + offsetMs)]);
      await cluster.client.put('photo', new Uint8Array(1_000_000));
      expect(lock.signal.aborted).toBe(false);
    }),
);
