import { utf8Encode } from '@flotilla/bytes/internal';
import { vshardOfKey } from '@flotilla/routing';
import { expect, test } from 'vitest';
import type { FlotillaClient } from '../src/index.js';
import { reasonOf } from './lock-cluster.js';
import { RealCluster } from './real-cluster.js';

/** Five nodes, all voters of group 0. The one data group has 20 keys, and n1, n2 and n3 as its voters. */
async function started(seed: number): Promise<{ cluster: RealCluster; client: FlotillaClient }> {
  const cluster = await RealCluster.start({ seed, config: { numGroups: 1, rebalanceIntervalMs: 0 } });
  for (const name of ['n4', 'n5']) await cluster.add(name);
  await cluster.until(() => cluster.leader(0)?.node.groupStatus(0).members.length === 5);
  const client = await cluster.connect({ requestTimeoutMs: 60_000 });
  await cluster.settle(Promise.all(Array.from({ length: 20 }, (_, key) => client.put(`key/${key}`, 'kept'))));
  await cluster.virtual.advance(1_000);
  return { cluster, client };
}

/** n1 and n2 are lost, and n3 runs. */
async function loseMajority(cluster: RealCluster): Promise<void> {
  for (const name of ['n1', 'n2']) cluster.node(name).crash('none');
  if (!cluster.node('n3').isUp) await cluster.node('n3').start();
  await cluster.virtual.advance(5_000);
}

test('after a repair that lost writes, fencing tokens increase, locks and watches end, and pending writes continue', async () => {
  const { cluster, client } = await started(1);
  const kept = await cluster.settle(client.lock('kept', { ttlMs: 600_000 }));
  const watch = client.watch({ prefix: 'key/' });
  const watched = (async () => {
    for await (const _ of watch);
  })().catch((error: unknown) => error);
  await cluster.virtual.advance(1_000);
  cluster.node('n3').crash('none');
  const lost = await cluster.settle(client.lock('lost', { ttlMs: 600_000 }));
  const reasons = [kept, lost].map(({ signal }) => reasonOf(signal));
  const { revision } = await cluster.settle(client.put('key/lost', 'lost'));
  await loseMajority(cluster);
  const waiting = client.put('key/waiting', 'once');

  await cluster.settle(client.admin.repair());
  expect((await cluster.settle(waiting)).revision).toBeGreaterThan(revision);
  expect(await cluster.settle(client.get('key/waiting'))).toMatchObject({ version: 1 });
  expect(await cluster.settle(client.get('key/lost'))).toBeUndefined();
  expect(await cluster.settle(watched)).toMatchObject({ code: 'Compacted' });
  for (const reason of reasons) expect(await cluster.settle(reason, 20_000)).toContain('its group was repaired');
  for (const name of ['kept', 'lost']) {
    expect((await cluster.settle(client.lock(name), 5_000)).token).toBeGreaterThan(lost.token);
  }
});

test('another group on the surviving node keeps serving during a repair', async () => {
  const { cluster, client } = await started(3);
  const { group } = await cluster.settle(client.admin.migrate(vshardOfKey(utf8Encode('other')), 4));
  const voters = (id: number) => cluster.node('n4').node.routing().groups.get(id)?.voters ?? [];
  const [survivor] = voters(1).filter((node) => voters(group).includes(node));
  const lost = cluster.all.filter(({ node }) => node.nodeId !== survivor && voters(1).includes(node.nodeId));
  for (const node of lost) node.crash('none');
  await cluster.virtual.advance(5_000);
  await cluster.settle(client.put('other', 'value'));
  const repairing = client.admin.repair();
  // Far less than an election timeout, in virtual time.
  while (!voters(1).includes(5)) {
    await cluster.settle(client.put('other', 'value'), 200);
  }
  expect(await cluster.settle(repairing)).toMatchObject({ groups: [{ group: 1, node: survivor }] });
});

test('a repair finishes a split that the surviving replica missed', async () => {
  const { cluster, client } = await started(2);
  cluster.node('n3').crash('none');
  await cluster.settle(client.admin.split(1));
  await loseMajority(cluster);
  await expect(cluster.settle(client.admin.repair({ groups: [1] }))).rejects.toThrow('repair them together');
  const { groups } = await cluster.settle(client.admin.repair());
  expect(groups.map(({ source }) => source)).toEqual(['voter', 'parent']);
  expect(await cluster.settle(client.range({ prefix: 'key/' }))).toMatchObject({ count: 20 });
  await cluster.allSettled();
});

test('a repair finishes a split, at whichever step the quorum was lost', async () => {
  for (let ms = 0, isSplit = false; !isSplit; ms += 4) {
    const { cluster, client } = await started(ms);
    const { node } = cluster.node('n4');
    client.admin.split(1).catch(() => undefined);
    await cluster.until(() => node.pendingSplits().length === 1);
    await cluster.virtual.advance(ms);
    await loseMajority(cluster);
    isSplit = node.pendingSplits().length === 0;
    await cluster.settle(client.admin.repair());
    expect(await cluster.settle(client.range({ prefix: 'key/' }))).toMatchObject({ count: 20 });
    await cluster.allSettled();
  }
});
