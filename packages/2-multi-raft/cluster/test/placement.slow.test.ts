import { domainRisks } from '@flotilla/routing/internal';
import { describe, expect, test } from 'vitest';
import type { ClusterNodeConfig } from '../src/index.js';
import { ClusterWorld, type ClusterWorldNode } from './world/cluster-world.js';

const GROUPS = [1, 2, 3, 4];
const MIB = 1_048_576;

/** A cluster at the newest level in which each data group claims to hold `groupBytes`. */
class SizedCluster {
  readonly world: ClusterWorld;
  groupBytes = MIB;

  constructor(config: Partial<ClusterNodeConfig> = {}) {
    this.world = new ClusterWorld({
      config: { numGroups: GROUPS.length, ...config },
      wrap: (machine) => Object.defineProperty(machine, 'bytes', { get: () => this.groupBytes }),
    });
  }

  get first(): ClusterWorldNode['node'] {
    return this.world.node('a').node;
  }

  async found(...names: string[]): Promise<void> {
    await this.world.startCluster(...names);
    await this.world.until(() => this.first.mayUse(3) && (names.length < 3 || this.world.settled(3)));
  }

  async add(name: string, limit?: number, config: Partial<ClusterNodeConfig> = {}): Promise<number> {
    const server = this.world.node(name);
    const node = await server.start({ seeds: [this.world.node('a').address], ...config });
    node.measureMemory(() => {
      const held = node.groupStatuses().filter(({ group }) => group !== 0);
      return {
        quotas: limit === undefined ? [] : [{ quota: 'data', used: held.length * this.groupBytes, limit }],
        replicas: new Map(held.map(({ group }) => [group, new Map([['data', this.groupBytes]])])),
      };
    });
    await this.world.allReady(server);
    return node.nodeId;
  }

  /** The data groups that have opened a replica on a server since its start. */
  opened(name: string): number {
    return this.world.node(name).machines.size;
  }

  votesOf(node: number): number {
    return GROUPS.filter((group) => this.first.routing().groups.get(group)?.voters.includes(node)).length;
  }

  /** Runs sweeps until no replica moves. Resolves to the last report. */
  async rest(): ReturnType<ClusterWorldNode['node']['rebalance']> {
    for (let sweeps = 0; sweeps < 100; sweeps++) {
      await this.world.virtual.advance(1_000);
      const report = await this.world.settle(this.first.rebalance());
      if (report.placement === 'settled' || report.placement === 'blocked') return report;
    }
    throw new Error('placement never comes to rest');
  }

  members(): number[] {
    return this.first.members.list().flatMap(({ node }) => (node.state === 'decommissioned' ? [] : node.id));
  }
}

describe('a server with little memory', () => {
  test.each([30_000, 0])('takes the groups that fit after its disk was lost, and says so (interval %i)', async (ms) => {
    const cluster = new SizedCluster({ rebalanceIntervalMs: ms });
    const { world } = cluster;
    const shortages = () => world.leader(0)?.node.status().membersWithoutSpace ?? [];
    await cluster.found('a', 'b', 'c');
    await world.node('c').stop();
    world.node('c').wipe();
    const fresh = await cluster.add('c', 4.5 * MIB);
    await world.until(() => shortages().length > 0);
    expect(cluster.votesOf(fresh)).toBe(3);
    expect(shortages()).toMatchObject([{ node: fresh, groups: [expect.any(Number)] }]);

    cluster.groupBytes = MIB / 2;
    await world.until(() => cluster.members().length === 3 && shortages().length === 0);
    expect(cluster.votesOf(fresh)).toBe(4);
  });

  test('is reported while it stays empty because no group fits', async () => {
    const cluster = new SizedCluster();
    const shortages = () => cluster.world.leader(0)?.node.status().membersWithoutSpace;
    await cluster.found('a', 'b', 'c');
    const small = await cluster.add('d', 1.5 * MIB);
    await cluster.rest();
    expect(shortages()).toMatchObject([{ node: small, groups: [] }]);
    cluster.groupBytes = MIB / 2;
    await cluster.rest();
    expect(shortages()).toEqual([]);
  });

  test('gets only the replicas that fit, fails a removal that would not fit, and sheds replicas when data grows', async () => {
    const cluster = new SizedCluster({ rebalanceIntervalMs: 3_600_000 });
    const { world } = cluster;
    await cluster.found('a', 'b', 'c');
    const small = await cluster.add('d', 4 * MIB);
    expect((await cluster.rest()).remark).toBe('placement is as even as memory and failure domains allow');
    expect(cluster.votesOf(small)).toBe(2);

    // The last moves cause one more sweep.
    await world.virtual.advance(5_000);
    cluster.groupBytes = 1.5 * MIB;
    await expect(world.settle(cluster.first.members.remove(2))).rejects.toMatchObject({
      code: 'QuotaExceeded',
      outcome: 'definite',
      details: { node: small, used: 4.5 * MIB, limit: 4 * MIB },
    });
    await world.virtual.advance(10_000);
    expect(cluster.votesOf(small)).toBe(2);
    world.node('d').node.reportQuota(undefined);
    await world.until(() => cluster.votesOf(small) === 1, 10_000);
  });

  test.each([30_000, 0])(
    'opens only the replicas that fit when it joins under-replicated groups (interval %i)',
    async (ms) => {
      const cluster = new SizedCluster({ rebalanceIntervalMs: ms });
      await cluster.found('a');
      await cluster.add('b');
      const small = await cluster.add('c', 3 * MIB);
      await cluster.world.until(() => cluster.votesOf(small) === 2);
      expect(await cluster.rest()).toMatchObject({
        placement: 'blocked',
        remark: expect.stringMatching(/a replica is missing in groups \d, \d, since node 3 has no space/),
      });
      expect(cluster.opened('c')).toBe(2);
    },
  );
});

test('every group survives the loss of any zone, even group 0 with three of five servers in one zone', async () => {
  const world = new ClusterWorld({ config: { numGroups: GROUPS.length } });
  const names = ['a1', 'a2', 'a3', 'b1', 'c1'];
  const seeds = names.map((name) => world.node(name).address);
  for (const name of names) await world.node(name).start({ seeds, label: [`rack=${name[1]}`, `zone=${name[0]}`] });
  await world.allReady(...world.running);
  await world.virtual.advance(30_000);
  const labels = new Map(world.running.map(({ node, config }) => [node.nodeId, config.label ?? []]));
  const { node } = world.node('b1');
  expect(domainRisks(labels, [...node.routing().groups.values()])).toEqual([]);
  for (const name of names.slice(0, 3)) world.node(name).crash();
  await world.until(() => [0, ...GROUPS].every((group) => world.leader(group) !== undefined));
});

describe('a server that restarts with an empty disk', () => {
  async function returnEmpty(cluster: SizedCluster, name: string, awayMs: number): Promise<number> {
    const server = cluster.world.node(name);
    server.crash();
    server.wipe();
    await cluster.world.virtual.advance(awayMs);
    return cluster.add(name, undefined, { nodeName: name, existingCluster: true });
  }

  test('replaces its former node, even twice in a row', async () => {
    const cluster = new SizedCluster();
    await cluster.found('a', 'b', 'c');
    await returnEmpty(cluster, 'c', 0);
    const last = await returnEmpty(cluster, 'c', 0);
    expect((await cluster.rest()).remark).toBe('placement is even');
    expect(cluster.members()).toEqual([1, 2, last]);
    expect(cluster.votesOf(last)).toBe(GROUPS.length);
  });

  test('is not given the only replica of a group while its old disk may return', async () => {
    const cluster = new SizedCluster({ replicationFactor: 1 });
    await cluster.found('a');
    await cluster.add('b');
    await cluster.add('c');
    await cluster.rest();
    const empty = await returnEmpty(cluster, 'c', 0);
    await cluster.world.virtual.advance(60_000);
    expect(await cluster.rest()).toMatchObject({ placement: 'blocked', remark: expect.stringContaining('no quorum') });
    expect(cluster.votesOf(empty)).toBe(0);
    expect(cluster.members()).toEqual([1, 2, 3, empty]);
  });

  test('is recognised by its name if all servers restart before its former node is removed', async () => {
    const cluster = new SizedCluster();
    await cluster.found('a', 'b');
    await cluster.add('c', undefined, { nodeName: 'c' });
    await cluster.rest();
    await returnEmpty(cluster, 'c', 0);
    const servers = cluster.world.running;
    for (const server of servers) await server.stop();
    for (const server of servers) await server.start();
    await cluster.world.allReady(...servers);
    await cluster.world.until(() => cluster.members().join() === '1,2,4');
  });

  test('leaves no stale member in group 0 if its replicas have already moved', async () => {
    const cluster = new SizedCluster({ replaceDeadAfterMs: 100_000, rebalanceIntervalMs: 5_000 });
    await cluster.found('a', 'b', 'c');
    await cluster.add('d');
    await cluster.rest();
    cluster.world.node('d').crash();
    expect(await cluster.rest()).toMatchObject({ placement: 'blocked', remark: expect.stringContaining('remove 4') });
    await cluster.world.virtual.advance(110_000);
    expect(cluster.first.routing().groups.get(0)).toMatchObject({ voters: [1, 2, 3], learners: [] });
    await returnEmpty(cluster, 'd', 0);
    expect((await cluster.rest()).remark).toBe('placement is even');
    expect(cluster.members()).toEqual([1, 2, 3, 5]);
  });
});
