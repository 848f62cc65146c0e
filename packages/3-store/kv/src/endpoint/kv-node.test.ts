import { VirtualWorld } from '@flotilla/runtime/virtual';
import { openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { MemoryNetwork } from '@flotilla/transport/memory';
import { expect, test } from 'vitest';
import { startKvNode } from './kv-node.js';

test('a node serves clients with its own endpoint options, and closes its storage when it stops', async () => {
  const world = new VirtualWorld();
  const runtime = world.createRuntime();
  const files = new MemoryFiles();
  const start = async () =>
    startKvNode({
      config: { listen: ['mem://n1:1'], seeds: ['mem://n1:1'], founders: 1, numGroups: 2 },
      transports: [new MemoryNetwork({ runtime }).transport('n1', { runtime })],
      storage: await openStorage({ files, runtime }),
      runtime,
      quotaBytes: 5_000,
    });
  const first = await world.settle(start());
  await world.settle(first.node.whenReady());
  expect(first.groups.groups().sort()).toEqual([1, 2]);
  expect(first.groups.quota.lowestLimit).toBe(5_000);
  expect([...first.groups.sessions()]).toHaveLength(2);
  await world.settle(first.stop());
  // The folder is locked for as long as its storage is open.
  const second = await world.settle(start());
  expect(second.node.clusterId).toBe(first.node.clusterId);
  await world.settle(second.stop());
});
