import { VirtualWorld } from '@flotilla/runtime/virtual';
import { type NodeStorage, openStorage } from '@flotilla/storage';
import { MemoryFiles } from '@flotilla/storage/memory';
import { expect, test } from 'vitest';
import { LocalCluster } from './local-cluster.js';
import type { LocalDisk } from './local-disk.js';

const MIB = 2 ** 20;
/** Fewer ticks save processor time. */
const CONFIG = { tickMs: 500, heartbeatMs: 500, electionTimeoutMs: 2_500, numGroups: 4 };

/** Three servers with four key-value groups of about 500 kB each. */
async function filled(freeOn: (name: string) => number) {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const disk = (name: string): LocalDisk => {
    let storage: NodeStorage;
    const usage = async () => ({ freeBytes: freeOn(name), groupBytes: new Map() });
    const machineFolders = { open: async () => '', remove: async () => undefined, list: async () => [], usage };
    return {
      open: async () => {
        storage = await openStorage({ files: new MemoryFiles(), runtime, segmentBytes: 32_768 });
        return { ...storage, machineFolders };
      },
      close: () => storage.close(),
      crash: () => undefined,
      wipe: async () => undefined,
    };
  };
  const config = { ...CONFIG, compaction: { entries: 20 } };
  const cluster = await world.settle(LocalCluster.start({ runtime, disk, config }), { deadlineMs: 300_000 });
  for (let key = 0; key < 200; key++) await world.settle(cluster.client.put(`key ${key}`, 'x'.repeat(10_000)));
  await world.advance(60_000);
  return { world, cluster };
}

test.each([
  [100 * MIB, 3],
  [MIB / 2, 0],
])('a server with %i bytes of free disk gets %i key-value groups, whose snapshots must fit', async (free, held) => {
  const { world, cluster } = await filled((name) => (name === 'n4' ? free : 100 * MIB));
  await world.settle(cluster.addNode(), { deadlineMs: 60_000 });
  await world.advance(180_000);
  const { nodeId } = cluster.node('n4');
  const groups = [...cluster.node('n1').routing().groups.values()];
  expect(groups.filter(({ group, voters }) => group > 0 && voters.includes(nodeId))).toHaveLength(held);
});

test('a group is not split if a voter has no disk space for a second copy', async () => {
  let free = 10_000;
  const { world, cluster } = await filled((name) => (name === 'n2' ? free : 100 * MIB));
  await expect(world.settle(cluster.node('n1').split(1))).rejects.toMatchObject({ code: 'InvalidArgument' });
  free = 100 * MIB;
  await world.settle(cluster.node('n1').split(1), { deadlineMs: 120_000 });
});
