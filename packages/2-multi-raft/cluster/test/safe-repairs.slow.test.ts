import { delay } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import type { ClusterNodeConfig } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

/** Fewer ticks save processor time. */
const TICKS = { tickMs: 500, heartbeatMs: 500, electionTimeoutMs: 2_500 };
const MINUTE_MS = 60_000;

async function started(names: string, config: Partial<ClusterNodeConfig>) {
  const world = new ClusterWorld({ config: { ...TICKS, numGroups: 4, replaceDeadAfterMs: MINUTE_MS, ...config } });
  const nodes = await world.startCluster(...names.split(''));
  await world.until(() => nodes.every(({ node }) => node.mayUse(8)) && world.settled(3), 5 * MINUTE_MS);
  await world.virtual.advance(MINUTE_MS);
  const leader = world.leader(0)!;
  /** The number of data groups in which a node votes. */
  const held = (id: number): number =>
    world.dataGroups().filter((group) => world.leader(0)?.node.routing().groups.get(group)?.voters.includes(id)).length;
  return { world, leader, other: nodes.findLast((node) => node !== leader)!, held };
}

const led = ({ node }: ClusterWorldNode): number => node.groupStatuses().filter(({ role }) => role === 'leader').length;

test('a server that cannot be sent anything loses its moves, is named, and gets replicas when it is mended', async () => {
  const { world, leader, held } = await started('abcd', { numGroups: 8 });
  const others = world.running.filter((node) => node !== leader);
  await world.settle(leader.node.pauseMoves());
  const fresh = world.node('e');
  await fresh.start({ seeds: leader.node.addresses });
  await world.allReady(fresh);
  // Only the leader of group 0 reaches it, and that one holds only some of the groups.
  for (const { name } of others) world.network.cut(name, 'e');
  await world.settle(leader.node.resumeMoves());
  const stuck = (isGivenUp: boolean) =>
    leader.node.status().stuckReplicas?.find(({ retryInMs }) => (retryInMs !== null) === isGivenUp);
  await world.until(() => stuck(false) !== undefined, 5 * MINUTE_MS);
  expect(stuck(false)).toMatchObject({ node: fresh.node.nodeId, error: expect.stringContaining('cannot reach') });
  await world.until(() => stuck(true) !== undefined, 5 * MINUTE_MS);
  expect(leader.node.status().probations).toMatchObject([{ node: fresh.node.nodeId, reason: 'failed-replicas' }]);
  for (const { name } of others) world.network.heal(name, 'e');
  await world.until(() => held(fresh.node.nodeId) >= 4, 30 * MINUTE_MS);
});

test.for([0, 700])(
  'a server that joins gets no group that has just grown too large, if measuring takes %i ms',
  async (ms) => {
    const usages = { a: { freeBytes: 1e12, groupBytes: new Map() }, b: { freeBytes: 1e6, groupBytes: new Map() } };
    const world: ClusterWorld = new ClusterWorld({
      config: { ...TICKS, numGroups: 1, rebalanceIntervalMs: 0 },
      nodeOptions: (name) => {
        const runtime = world.virtual.createRuntime();
        const usage = () => delay(runtime, ms).then(() => structuredClone(usages[name as 'a' | 'b']));
        const machineFolders = { open: async () => '', remove: async () => undefined, list: async () => [], usage };
        const storage = { ...world.node(name).disk.storage!, machineFolders };
        return { storage, log: undefined!, snapshots: undefined!, catalog: undefined! };
      },
    });
    const [first] = await world.startCluster('a');
    await world.until(() => first!.node.mayUse(8), MINUTE_MS);
    await world.virtual.advance(MINUTE_MS);
    usages.a.groupBytes.set(1, 1e9);
    const joiner = world.node('b');
    await joiner.start({ seeds: first!.node.addresses });
    await world.allReady(joiner);
    await world.virtual.advance(MINUTE_MS);
    expect([...joiner.machines.keys()]).toEqual([]);
  },
);

test('a copy over a slow link is not taken for stuck, although one chunk takes minutes', async () => {
  const { world, leader, other } = await started('abc', { numGroups: 1, compaction: { entries: 5 } });
  other.crash();
  const group = world.dataGroups()[0]!;
  const source = await world.awaitLeader(group);
  for (const { machines } of world.running) machines.get(group)!.ballast = 2_000_000;
  for (let count = 0; count < 20; count++) await world.settle(source.node.proposeToGroup(group, Uint8Array.of(65)));
  for (const { name } of world.running) world.network.setBandwidth(10_000, name, other.name);
  await other.start();
  const startMs = world.virtual.now();
  await world.until(() => {
    expect(leader.node.status().stuckReplicas).toEqual([]);
    return other.machines.get(group)?.texts.length === 20;
  }, 10 * MINUTE_MS);
  expect(world.virtual.now() - startMs).toBeGreaterThan(3 * MINUTE_MS);
});

test('a voter that is cut off from its leader catches up from another', async () => {
  const { world, leader: first } = await started('abc', { numGroups: 3 });
  const group = world.dataGroups().find((id) => world.leader(id) !== first)!;
  const leader = world.leader(group)!;
  const voter = world.running.find((node) => node !== first && node !== leader)!;
  world.network.cut(leader.name, voter.name);
  await world.settle(leader.node.proposeToGroup(group, Uint8Array.of(65)));
  await world.until(() => voter.machines.get(group)?.texts.join() === 'A', 3 * MINUTE_MS);
  await world.virtual.advance(2 * MINUTE_MS);
  expect(world.leader(group)).toBe(first);
});

test('a server that comes and goes loses its leaders and then its replicas, and earns them back', async () => {
  const { world, other, held } = await started('abcd', { replaceDeadAfterMs: 3 * MINUTE_MS });
  const { nodeId } = other.node;
  const after = async (outages: number) => {
    for (let count = 0; count < outages; count++) {
      world.network.isolate(other.name);
      await world.virtual.advance(10_000);
      world.network.rejoin(other.name);
      await world.virtual.advance(20_000);
    }
    return [led(other), held(nodeId)];
  };
  expect([await after(5), await after(8)]).toEqual([
    [0, 3],
    [0, 0],
  ]);
  await world.until(() => led(other) > 0, 15 * MINUTE_MS);
});

describe('the operator', () => {
  test('can pause moves, also over a restart of all servers, and resume them', async () => {
    const { world, leader, other, held } = await started('abcde', {});
    const { nodeId } = other.node;
    await world.settle(other.node.pauseMoves());
    await expect(world.settle(leader.node.members.remove(nodeId))).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(world.settle(other.node.setReplicationFactor(5))).rejects.toMatchObject({ code: 'InvalidArgument' });
    const before = held(nodeId);
    await world.settle(leader.node.snapshotNow(0));
    for (const node of world.all) node.crash();
    for (const node of world.all) if (node !== other) await node.start();
    await world.virtual.advance(5 * MINUTE_MS);
    expect([held(nodeId), leader.node.status().movesPaused]).toEqual([before, true]);
    expect(await world.settle(leader.node.rebalance())).toMatchObject({ moves: [], placement: 'blocked' });
    expect(await world.settle(leader.node.rebalance({ dryRun: true }))).toMatchObject({ outcome: 'planned' });
    await world.settle(leader.node.resumeMoves());
    await world.until(() => held(nodeId) === 0, MINUTE_MS);
  });

  test('can keep a server from being replaced for a time, whoever leads group 0', async () => {
    const { world, leader, other, held } = await started('abcde', {});
    const { nodeId } = other.node;
    const before = held(nodeId);
    await world.settle(other.node.members.cordon(nodeId, { durationMs: 10 * MINUTE_MS }));
    other.crash();
    await world.virtual.advance(3 * MINUTE_MS);
    leader.crash();
    await leader.start();
    await world.virtual.advance(6 * MINUTE_MS);
    expect([held(nodeId), leader.node.status().cordons?.length]).toEqual([before, 1]);
    await world.until(() => world.leader(0) !== undefined && held(nodeId) === 0, 2 * MINUTE_MS);
    expect(leader.node.status().cordons).toEqual([]);
  });

  test('is refused a duration out of bounds', async () => {
    const world = new ClusterWorld({ config: TICKS });
    const [{ node }] = (await world.startCluster('a', 'b', 'c')) as [ClusterWorldNode];
    for (const durationMs of [0, 999, 1.5, Number.NaN, 7 * 86_400_000 + 1])
      await expect(node.members.cordon(1, { durationMs })).rejects.toMatchObject({ code: 'InvalidArgument' });
  });
});
