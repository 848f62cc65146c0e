import { expect, test } from 'vitest';
import { compare, type FlotillaClient, op } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

const VALUE = 'x'.repeat(20_000);

/** A cluster that holds twice its quota, as after a burst of writes or a restart with less memory. */
async function startFull(who: 'all' | 'a follower'): Promise<{ cluster: RealCluster; db: FlotillaClient }> {
  const cluster = await RealCluster.start({ config: { numGroups: 1 } });
  const jobs = (await cluster.connect()).keyspace('jobs');
  await cluster.settle(Promise.all(Array.from({ length: 50 }, (_, at) => jobs.put(`job/${at}`, VALUE))));
  const full = who === 'all' ? cluster.all : cluster.all.filter((node) => !node.leads(1)).slice(0, 1);
  for (const { groups } of full) groups.quota.limit([{ quota: 'data', limit: 500_000 }]);
  await cluster.virtual.advance(1_500);
  return { cluster, db: await cluster.connect() };
}

test.each(['all', 'a follower'] as const)('with the quota of %s full, whatever adds no data works', async (who) => {
  const { cluster, db } = await startFull(who);
  const jobs = db.keyspace('jobs');
  const empty = async (): Promise<void> => {
    await expect(jobs.put('new', '')).rejects.toThrow('QuotaExceeded');
    await expect(jobs.put('job/0', `${VALUE}x`)).rejects.toThrow('QuotaExceeded');
    await expect(db.put('{lock/a}/data', '')).rejects.toThrow('QuotaExceeded');
    // The lock is in another keyspace than the jobs, so it needs a permit.
    const lock = await db.lock('worker');
    expect(await db.tryLock('worker')).toBeUndefined();
    expect(await jobs.expire('job/0', 60_000, { lock })).toBe(true);
    expect(await jobs.delete('job/1', { lock })).toMatchObject({ deleted: 1 });
    await jobs.txn({ success: [op.delete('job/2'), op.put('bad/2', VALUE)] }, { lock });
    await jobs.txn({ success: [op.delete('job/3'), op.add('done', 1)] });
    await jobs.update('job/4', () => 'shorter');
    expect(await jobs.put('job/5', VALUE + VALUE, { ifMissing: true })).toMatchObject({ succeeded: false });
    await lock.release();
    expect(await db.keyspaces.drop('jobs')).toBe(true);
    expect(await db.keyspaces.list()).toEqual([]);
  };
  await cluster.settle(empty());
  await cluster.virtual.advance(5_000);
  await cluster.settle(jobs.put('new', VALUE));
});

test('writes in flight cannot spend the same freed bytes twice', async () => {
  const { cluster, db } = await startFull('all');
  const jobs = db.keyspace('jobs');
  await cluster.settle(jobs.delete('job/1'));
  const outcomes = await cluster.settle(
    Promise.allSettled([
      jobs.txn({ success: [op.delete('job/0'), op.put('a', VALUE)] }),
      jobs.txn({ success: [op.delete('job/0'), op.put('b', VALUE)] }),
      jobs.txn({ compares: [compare('job/0', 'version', '=', 0)], success: [op.put('c', VALUE)] }),
    ]),
  );
  const refused = { reason: { code: 'QuotaExceeded', outcome: 'definite' } };
  expect(outcomes).toMatchObject([{ status: 'fulfilled' }, refused, refused]);
});

test('a group with a tiny quota comes to rest after a delete', async () => {
  const { cluster, db } = await startFull('all');
  for (const { groups } of cluster.all) groups.quota.limit([{ quota: 'data', limit: 4_096 }]);
  await cluster.settle(db.keyspace('jobs').delete('job/0'));
  await cluster.virtual.advance(3_000);
  const { node } = cluster.node('n1');
  const { lastIndex } = node.groupStatus(1);
  await cluster.virtual.advance(1_000);
  expect(node.groupStatus(1).lastIndex).toBe(lastIndex);
});
