import { expect, test } from 'vitest';
import type { ScanOptions } from '../src/index.js';
import { allOf, clientProcess } from './lock-cluster.js';
import { RealCluster } from './real-cluster.js';

const KEYS = Array.from({ length: 20 }, (_, at) => `doc/${10 + at}`);
const DOCS = { prefix: 'doc/' };

/** A scan that has yielded its first key, in a cluster whose policy keeps ten versions. */
async function begunScan(options: ScanOptions = {}) {
  const nodeOptions = () => ({ history: { versions: 10 }, quotaBytes: 1_048_576 });
  const cluster = await RealCluster.start({ config: { numGroups: 1 }, nodeOptions });
  const { client: db, timers } = await clientProcess(cluster, 'reader');
  const write = async (value: string, rounds = 1) => {
    for (let left = rounds; left > 0; left--) await cluster.settle(Promise.all(KEYS.map((key) => db.put(key, value))));
  };
  await write('old');
  const scan = db.scan(DOCS, { ...options, bufferedPairsMax: 2 });
  await cluster.settle(scan.next());
  const rest = () => cluster.settle(allOf(scan));
  const history = () => cluster.leader(1)!.groups.machine(1)!.store.stats.historyVersions;
  return { cluster, db, timers, write, rest, history };
}

test.each<ScanOptions>([{}, { atomic: true }, { atomic: true, consistency: 'follower' }])(
  'a slow scan keeps its moment beside writes, a new leader and a split: %j',
  async (options) => {
    const { cluster, db, write, rest, history } = await begunScan(options);
    await write('new', 5);
    await cluster.virtual.advance(40_000);
    await cluster.settle(db.admin.split(1));
    await write('new', 3);
    cluster.leader(1)!.crash();
    await write('new', 3);
    expect((await rest()).map((pair) => pair.text())).toEqual(KEYS.slice(1).map(() => 'old'));
    await cluster.virtual.advance(20_000);
    expect(history()).toBeLessThanOrEqual(20);
  },
);

test('a scan whose history outgrows the quota goes on behind its last key, and leaves out newer keys', async () => {
  const { cluster, db, write, rest } = await begunScan();
  await write('x'.repeat(2_000), 40);
  await cluster.settle(db.put('doc/99', 'added'));
  const pairs = await rest();
  expect(pairs.map((pair) => pair.keyText())).toEqual(KEYS.slice(1));
  expect(pairs.at(-1)?.value).toHaveLength(2_000);
});

test('an atomic scan whose history outgrows the quota says so, and no write is refused', async () => {
  const { write, rest } = await begunScan({ atomic: true });
  await write('x'.repeat(2_000), 40);
  await expect(rest()).rejects.toThrow(/^Compacted: the read is incomplete.*quota/);
});

test('the next page of a range is still there after many writes', async () => {
  const { cluster, db, write, rest } = await begunScan();
  await rest();
  await cluster.virtual.advance(20_000);
  const { cursor } = await cluster.settle(db.range(DOCS, { limit: 2 }));
  await write('new', 5);
  expect((await cluster.settle(db.range(DOCS, { cursor: cursor! }))).kvs.at(-1)?.text()).toBe('old');
});

test('an abandoned scan gives up its history', async () => {
  const { cluster, write, history } = await begunScan({ atomic: true });
  await write('new', 5);
  await cluster.virtual.advance(630_000);
  expect(history()).toBeLessThanOrEqual(20);
});

test('an open scan does not keep a closed client alive', async () => {
  const { cluster, db, timers } = await begunScan();
  await cluster.settle(db.close());
  await cluster.virtual.advance(100);
  expect(timers.size).toBe(0);
});

test('the time to live of a pair runs while it waits for a slow reader', async () => {
  const { cluster, db } = await begunScan();
  for (const key of ['t/1', 't/2']) await cluster.settle(db.put(key, '', { ttlMs: 60_000 }));
  const scan = db.scan({ prefix: 't/' }, { withTtl: true });
  await cluster.settle(scan.next());
  await cluster.virtual.advance(10_000);
  expect((await scan.next()).value?.ttlMs).toBeCloseTo(50_000, -3);
});
