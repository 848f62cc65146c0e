import { FlotillaClient } from '@flotilla/client';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { expect, test } from 'vitest';
import { Story } from '../story/story.js';
import { kvApplication } from '../world/application.js';
import { SimulatedCluster } from '../world/simulated-cluster.js';
import { KvIdleClient } from './kv-idle-client.js';

test.each([
  ['an idle client', false],
  ['an idle client with a watch', true],
])(
  '%s finds the cluster after all members that it knew were replaced and turned off',
  async (_, watches) => {
    const world = new VirtualWorld({ seed: 1 });
    const cluster = new SimulatedCluster({
      world,
      seed: 1,
      nodes: 3,
      config: { numGroups: 1 },
      segmentBytes: 8_192,
      latency: 1,
      diskLatencyMs: undefined,
      clock: () => ({}),
      application: kvApplication,
      observer: { observe: () => undefined },
      story: new Story({ now: () => world.now(), kept: false }),
      onCrash: () => undefined,
    });
    const members = (): number[] => [...(cluster.leader(1)?.running?.groupStatus(1).members ?? [])];
    await world.settle(cluster.start());
    await world.runUntil(() => members().length === 3);
    const runtime = world.createRuntime();
    const client = await world.settle(
      FlotillaClient.connect({
        endpoints: ['mem://n2:1'],
        transports: [cluster.network.transport('idle', { runtime })],
        runtime,
      }),
    );
    const idle = new KvIdleClient(cluster, { client, host: 'idle', runtime, watches });
    const running = idle.run();
    for (const [old, fresh] of [
      ['n1', 'n4'],
      ['n2', 'n5'],
      ['n3', 'n6'],
    ] as const) {
      const before = cluster.node(old).nodeId ?? 0;
      const joined = cluster.addComputer(fresh);
      await world.settle(joined.start());
      await world.settle(joined.running?.whenReady() ?? Promise.resolve());
      // The node that is asked may be the one being removed, and may never answer.
      cluster.background(`replacement of ${old}`, cluster.admin.members.replace(before, joined.nodeId ?? 0));
      await world.runUntil(() => cluster.readyNode()?.topology().nodes.get(before)?.state === 'decommissioned');
      await world.advance(10_000);
    }
    await world.advance(60_000);
    await world.settle(idle.finish());
    await world.settle(running);
    expect(cluster.network.injected.broken).toBeGreaterThan(0);
    await world.settle(client.close());
  },
  60_000,
);
