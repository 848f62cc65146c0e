import type { FlotillaClient, Watch } from '@flotilla/client';
import { utf8Encode } from '@flotilla/bytes/internal';
import { vshardOfKey } from '@flotilla/routing';
import { delay } from '@flotilla/runtime';
import { VirtualWorld } from '@flotilla/runtime/virtual';
import { describe, expect, it } from 'vitest';
import { LocalCluster } from './local-cluster.js';
import type { LocalClusterOptions } from './local-cluster-options.js';

const KEYS = Array.from({ length: 60 }, (_, at) => `key ${String(at).padStart(2, '0')}`);
const ALL = { prefix: 'key ' };
const vshardOf = (key: string) => vshardOfKey(utf8Encode(key));
const groupOf = (cluster: LocalCluster, key: string) => cluster.node('n1').routing().vshards[vshardOf(key)] ?? 0;
const putAll = (client: FlotillaClient, value: string) => Promise.all(KEYS.map((key) => client.put(key, value)));
const splitOut = (cluster: LocalCluster, key: string) =>
  cluster.node('n1').split(groupOf(cluster, key), { vshards: [vshardOf(key)] });

/** Runs a test in virtual time, on two data groups that hold all keys with the value `a`. */
async function withCluster(
  test: (cluster: LocalCluster, wait: (ms: number) => Promise<void>) => Promise<void>,
  { nodes = 3, config }: LocalClusterOptions = {},
) {
  const world = new VirtualWorld({ seed: 1 });
  const runtime = world.createRuntime();
  const run = async () => {
    const cluster = await LocalCluster.start({ nodes, runtime, config: { numGroups: 2, ...config } });
    await delay(runtime, 10_000);
    await putAll(cluster.client, 'a');
    await test(cluster, (ms) => delay(runtime, ms));
    await cluster.stop();
  };
  await world.settle(run(), { deadlineMs: 300_000 });
}

/** Splits group 1 twice and its first child once, without telling any client. */
async function splitThrice(cluster: LocalCluster) {
  const { child } = await cluster.node('n1').split(1);
  await cluster.node('n1').split(child);
  await cluster.node('n1').split(1);
}

async function take(watch: Watch, count: number) {
  const batches = watch[Symbol.asyncIterator]();
  const seen: string[] = [];
  while (seen.length < count) {
    const { value } = await batches.next();
    for (const { kv } of value?.events ?? []) seen.push(`${kv.keyText()}=${kv.text()}`);
  }
  return seen;
}

const byKey = (events: string[]) => events.toSorted((a, b) => a.slice(0, 6).localeCompare(b.slice(0, 6)));
const eventsOf = (...values: string[]) => KEYS.flatMap((key) => values.map((value) => `${key}=${value}`));

describe('a split', () => {
  it('does not reset the TTL of a lease', () =>
    withCluster(async (cluster, wait) => {
      const { leases } = cluster.client;
      const { id } = await leases.grant({ key: 'k', ttlMs: 3_600_000 });
      await wait(15_000);
      await splitOut(cluster, 'k');
      expect((await leases.get(id))?.remainingMs).toBeLessThan(3_600_000 - 14_900);
    }));

  it('keeps values, revisions and history, also through a restart of all nodes', () =>
    withCluster(async (cluster) => {
      const { client } = cluster;
      const first = await client.put('k', 'old');
      const second = await client.put('k', 'new');
      await client.put('k', 'pinned', { keyspace: first.group });
      const report = await client.admin.split(first.group, { vshards: [vshardOf('k')] });
      expect(report).toEqual({ group: first.group, child: 3, vshards: [vshardOf('k')] });
      for (const name of cluster.names) await cluster.crash(name);
      await Promise.all(cluster.names.map((name) => cluster.restart(name)));
      expect((await client.get('k'))?.modRevision).toBe(second.revision);
      expect((await client.get('k', { revision: first.revision }))?.text()).toBe('old');
      expect((await client.get('k', { keyspace: first.group }))?.text()).toBe('pinned');
      expect(await client.put('k', 'newer')).toMatchObject({ group: 3, revision: second.revision + 2 });
    }));

  it('applies each write in flight exactly once', () =>
    withCluster(async (cluster, wait) => {
      const splits = splitThrice(cluster);
      for (let round = 0; round < 10; round++) await Promise.all([putAll(cluster.client, 'b'), wait(3)]);
      await splits;
      const { kvs } = await cluster.client.range(ALL);
      expect(kvs.map(({ version }) => version)).toEqual(KEYS.map(() => 11));
    }));

  it('leaves each key in one store', () =>
    withCluster(async (cluster, wait) => {
      await splitThrice(cluster);
      await wait(1_000);
      const stores = await cluster.client.admin.stores('mem://n2:1');
      expect(stores).toHaveLength(5);
      expect(stores.reduce((sum, { keys }) => sum + keys, 0)).toBe(KEYS.length);
    }));

  it('is applied by a voter that was down, which then keeps the child group available', () =>
    withCluster(
      async (cluster, wait) => {
        await cluster.crash('n3');
        await wait(5_000);
        await splitThrice(cluster);
        await putAll(cluster.client, 'b');
        await cluster.crash('n1');
        await cluster.restart('n3');
        const { kvs } = await cluster.client.range(ALL, { timeoutMs: 30_000 });
        expect(kvs.map((kv) => kv.text())).toEqual(KEYS.map(() => 'b'));
      },
      { config: { compaction: { entries: 3 } } },
    ));

  it('moves leases with their keys: a held lease survives, and an abandoned one expires', () =>
    withCluster(async (cluster, wait) => {
      const { client } = cluster;
      const locks = await Promise.all(KEYS.slice(0, 20).map((name) => client.lock(name, { ttlMs: 3_000 })));
      await splitThrice(cluster);
      expect(await client.leases.list()).toHaveLength(20);
      await wait(10_000);
      expect(locks.filter(({ signal }) => signal.aborted)).toEqual([]);
      for (const name of cluster.names) cluster.network.disconnect('client', name);
      await wait(10_000);
      for (const name of cluster.names) cluster.network.reconnect('client', name);
      expect(await client.leases.list()).toEqual([]);
    }));

  it.each([
    [0, undefined, 'must be the id of a data group, got 0'],
    [9, undefined, 'must be the id of a data group, got 9'],
    [1, [], '1 to 511 vShards may leave group 1, got 0'],
    [1, [1], 'group 1 does not own vShard 1'],
    [1, [1024], 'from 0 to 1023, got 1024'],
  ])('of group %i with vShards %j is rejected', (group, vshards, message) =>
    withCluster(async ({ client }) => {
      const refused = client.admin.split(group, vshards === undefined ? {} : { vshards });
      await expect(refused).rejects.toMatchObject({
        code: 'InvalidArgument',
        message: expect.stringContaining(message),
      });
    }),
  );
});

describe('a client that is unaware of a split', () => {
  it.each(['linearizable', 'stale'] as const)('reads each key of a %s range once', (consistency) =>
    withCluster(async (cluster) => {
      await splitThrice(cluster);
      const { kvs, count } = await cluster.client.range(ALL, { consistency });
      expect([kvs.map((kv) => kv.keyText()), count]).toEqual([KEYS, KEYS.length]);
    }),
  );

  it('deletes the whole range', () =>
    withCluster(async (cluster) => {
      await splitThrice(cluster);
      expect((await cluster.client.delete(ALL)).deleted).toBe(KEYS.length);
      expect((await cluster.client.range(ALL)).count).toBe(0);
    }));

  it('continues a scan and a paged range at their revisions', () =>
    withCluster(async (cluster) => {
      const other = await cluster.connect();
      const page = await other.range(ALL, { limit: 5 });
      const seen: string[] = [];
      for await (const kv of cluster.client.scan(ALL, { bufferedPairsMax: 4 })) {
        if (seen.push(`${kv.keyText()}=${kv.text()}`) !== 3) continue;
        await splitThrice(cluster);
        await putAll(other, 'b');
      }
      expect(seen).toEqual(eventsOf('a'));
      const rest = await other.range(ALL, { cursor: page.cursor ?? '' });
      expect([...page.kvs, ...rest.kvs].map((kv) => `${kv.keyText()}=${kv.text()}`)).toEqual(eventsOf('a'));
      await other.close();
    }));

  it('is told that its export is incomplete', () =>
    withCluster(async (cluster) => {
      await cluster.node('n1').split(1);
      await expect(cluster.client.exportGroup(1).next()).rejects.toMatchObject({ code: 'WrongOwner' });
    }));

  it('watches each event once and in order, from any cursor', () =>
    withCluster(async (cluster, wait) => {
      const { client } = cluster;
      const unaware = await cluster.connect();
      const watch = client.watch(ALL);
      await watch.started;
      const before = watch.cursor ?? '';
      await putAll(client, 'b');
      await splitThrice(cluster);
      await putAll(client, 'c');
      await wait(2_000);
      const head = await take(watch, 1);
      const between = watch.cursor ?? '';
      const left = 2 * KEYS.length - head.length;
      expect(byKey([...head, ...(await take(watch, left))])).toEqual(eventsOf('b', 'c'));
      const resumed = unaware.watch(ALL, { cursor: watch.cursor ?? '' });
      expect(byKey(await take(client.watch(ALL, { cursor: before }), 2 * KEYS.length))).toEqual(eventsOf('b', 'c'));
      expect(byKey([...head, ...(await take(client.watch(ALL, { cursor: between }), left))])).toEqual(
        eventsOf('b', 'c'),
      );
      await putAll(client, 'd');
      expect(byKey(await take(resumed, KEYS.length))).toEqual(eventsOf('d'));
      await unaware.close();
    }));

  it('keeps watching a key that moves to the new group', () =>
    withCluster(async (cluster) => {
      const watch = cluster.client.watch('k');
      await watch.started;
      await cluster.client.put('k', '1');
      await splitOut(cluster, 'k');
      await cluster.client.put('k', '2');
      expect(await take(watch, 2)).toEqual(['k=1', 'k=2']);
    }));
});

describe('a migration', () => {
  it('gives a vShard its own group on the target node, and is idempotent', () =>
    withCluster(
      async (cluster) => {
        const { client } = cluster;
        const { group } = await client.put('k', 'v');
        const voters = cluster.node('n1').routing().groups.get(group)?.voters ?? [];
        const to = [1, 2, 3, 4, 5].find((id) => !voters.includes(id)) ?? 0;
        const report = await client.admin.migrate(vshardOf('k'), to);
        expect(report).toMatchObject({ group: 3, voters: expect.arrayContaining([to]) });
        expect(report.voters).toHaveLength(3);
        expect(await client.admin.migrate(vshardOf('k'), to)).toEqual(report);
        expect((await client.get('k'))?.text()).toBe('v');
        await expect(client.admin.migrate(0, 9)).rejects.toMatchObject({ code: 'InvalidArgument' });
      },
      { nodes: 5 },
    ));

  it('has an unknown outcome if it fails after its split, and reports that the split succeeded', () =>
    withCluster(async (cluster) => {
      const first = cluster.node('n1');
      const victim =
        cluster.names.find((name) => cluster.node(name).nodeId !== first.groupStatus(0).leader && name !== 'n1') ?? '';
      // On faster links, the whole migration fits between two polls of `until`.
      cluster.network.setLatency(20);
      const migration = cluster.client.admin.migrate(17, cluster.node(victim).nodeId).catch((error: unknown) => error);
      await cluster.until('the start of the split', () => first.routing().groups.size === 4);
      await cluster.crash(victim);
      expect(await migration).toMatchObject({
        outcome: 'unknown',
        message: expect.stringContaining('vShard 17 was split off into group 3'),
      });
    }));
});

describe('the rebalancer', () => {
  it('never splits a large hash tag, and gives it its own group once the other vShards can fill one', () =>
    withCluster(
      async (cluster, wait) => {
        const { client } = cluster;
        for (let at = 0; at < 10; at++) await client.put(`{tenant}/${at}`, 'x'.repeat(20_000));
        await wait(15_000);
        expect(cluster.node('n1').routing().groups.size).toBe(3);
        const group = groupOf(cluster, '{tenant}');
        for (const key of KEYS) if (groupOf(cluster, key) === group) await client.put(key, 'x'.repeat(2_000));
        await wait(30_000);
        expect(cluster.node('n1').routing().groups.size).toBe(4);
        expect(
          cluster
            .node('n1')
            .routing()
            .vshards.filter((owner) => owner === group),
        ).toHaveLength(1);
      },
      { nodes: 1, config: { splitBytes: 100_000, rebalanceIntervalMs: 1_000 } },
    ));

  it('splits a group that is too large', () =>
    withCluster(
      async (cluster, wait) => {
        const { client } = cluster;
        for (const key of KEYS) if (groupOf(cluster, key) === 2) await client.put(key, 'x'.repeat(10_000));
        expect(await client.admin.rebalance({ dryRun: true })).toMatchObject({ split: { group: 2, reason: 'size' } });
        expect(cluster.node('n1').routing().groups.size).toBe(3);
        await wait(60_000);
        expect(cluster.node('n1').routing().groups.size).toBe(4);
      },
      { config: { splitBytes: 250_000 } },
    ));

  it.each([
    [2, 4],
    [1, 3],
  ])('with %i hot vShards in one group ends with %i groups', (count, groups) =>
    withCluster(
      async (cluster, wait) => {
        // The load of the first writes fades.
        await wait(10_000);
        const hot = KEYS.filter((key) => groupOf(cluster, key) === 1).slice(0, count);
        for (let round = 0; round < 200; round++)
          await Promise.all([...hot.map((key) => cluster.client.get(key)), wait(50)]);
        expect(cluster.node('n1').routing().groups.size).toBe(groups);
        expect(new Set(hot.map((key) => groupOf(cluster, key))).size).toBe(count);
      },
      { config: { splitRequestsPerSecond: 15, rebalanceIntervalMs: 2_000 } },
    ),
  );
});
