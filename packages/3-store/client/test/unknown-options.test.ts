import { afterEach, beforeAll, expect, test, vi } from 'vitest';
import { FlotillaClient, missing, op } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

const loose = (value: object): never => value as never;
let cluster: RealCluster;
let db: FlotillaClient;

beforeAll(async () => {
  cluster = await RealCluster.start();
  db = await cluster.connect();
  await cluster.settle(db.put('owner', 'first'));
  return () => cluster.settle(db.close());
});
afterEach(() => void vi.restoreAllMocks());

const overwrite = op.put('owner', 'second');

test.each<[string, () => unknown]>([
  ['expireIn', () => db.put('owner', 'second', loose({ expireIn: 1_000 }))],
  ['NX', () => db.put('owner', 'second', loose({ NX: true }))],
  ['leaseId', () => db.put('owner', 'second', loose({ leaseId: 7 }))],
  ['ifVersion', () => db.delete('owner', loose({ ifVersion: 0 }))],
  ['limit', () => db.delete({ prefix: '' }, loose({ limit: 1 }))],
  ['end', () => db.delete(loose({ from: 'a', end: 'b' }))],
  ['key', () => db.delete(loose({ prefix: '', key: 'other' }))],
  ['prefix', () => db.get('own', loose({ prefix: true }))],
  ['reverse', () => db.range({ prefix: '' }, loose({ reverse: true }))],
  ['revision', () => db.scan({ prefix: '' }, loose({ revision: 1 }))],
  ['fromRevision', () => db.watch('owner', loose({ fromRevision: 1 }))],
  ['limit', () => db.follow({ prefix: '' }, loose({ limit: 1 }))],
  ['keySpace', () => db.leases.list(loose({ keySpace: 1 }))],
  ['compare', () => db.txn(loose({ compare: [missing('owner')], success: [overwrite] }))],
  ['if', () => db.txn({ success: [op.txn(loose({ if: [missing('owner')], success: [overwrite] }))] })],
  ['lease', () => db.txn({ success: [loose({ ...overwrite, lease: 7 })] })],
  ['keyspace', () => db.txn({ success: [op.put('owner', 'second', loose({ keyspace: 1 }))] })],
  ['dryRun', () => db.admin.split(1, loose({ dryRun: true }))],
  ['id', () => db.admin.members.add(loose({ id: 9 }))],
  ['keyspace', () => FlotillaClient.connect(loose({ endpoints: cluster.seeds, transports: [{}], keyspace: 1 }))],
])('a call with the unsupported option %s is rejected and changes nothing (%#)', async (argument, call) => {
  await expect(cluster.settle((async () => call())())).rejects.toMatchObject({
    code: 'InvalidArgument',
    details: { argument },
  });
  expect((await cluster.settle(db.get('owner')))?.text()).toBe('first');
});

test('one options object can be reused across calls, and a key-value pair from a read selects its key', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const options = { keyspace: 1, consistency: 'linearizable' } as const;
  await cluster.settle(db.txn({ success: [op.put('a', '1', loose(options))] }, options));
  const pair = await cluster.settle(db.get('a', options));
  expect(await cluster.settle(db.delete(loose(pair as object), options))).toMatchObject({ deleted: 1 });
  expect(warn.mock.calls.flat()).toEqual(Array(3).fill(expect.stringContaining('"consistency", and ignores it')));
});

test('a lease warns about an option of locks', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  const lease = await cluster.settle(db.leases.grant(loose({ key: 'job', value: 'mine' })));
  await cluster.settle(db.leases.revoke(lease.id));
  expect(warn.mock.calls.flat()).toEqual([expect.stringContaining('a lease does not take "value", and ignores it')]);
});
