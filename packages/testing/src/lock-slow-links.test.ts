import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { LocalCluster } from './index.js';

const FIRST_KEEP_ALIVE_MS = 3_333;

test.each([-120, 0, 60])(
  'a lock outlives a write that blocks the log for 8 s, and starts %i ms from its first keep-alive',
  async (offsetMs) => {
    const world = new VirtualWorld({ seed: 1 });
    const runtime = world.createRuntime();
    const run = async (): Promise<void> => {
      await using cluster = await LocalCluster.start({ runtime, config: { numGroups: 1 } });
      await cluster.settled();
      for (const from of cluster.names) {
        for (const to of cluster.names) {
          cluster.network.setLatency(100, from, to);
          cluster.network.setBandwidth(125_000, from, to);
        }
      }
      await delay(runtime, 10_000);
      const [lock] = await Promise.all([cluster.client.lock('job'), delay(runtime, FIRST_KEEP_ALIVE_MS + offsetMs)]);
      await cluster.client.put('photo', new Uint8Array(1_000_000));
      expect(lock.signal.aborted).toBe(false);
    };
    await world.settle(run(), { deadlineMs: 600_000 });
  },
);
