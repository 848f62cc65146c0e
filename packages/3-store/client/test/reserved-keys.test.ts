import { expect, test } from 'vitest';
import { type Keyspace, op } from '../src/index.js';
import { allOf } from './lock-cluster.js';
import { RealCluster } from './real-cluster.js';

const ALL = { prefix: '' };

async function start() {
  const cluster = await RealCluster.start({ config: { numGroups: 1 } });
  return { cluster, db: await cluster.connect() };
}

const keysOf = async (store: Pick<Keyspace, 'scan'>) => (await allOf(store.scan(ALL))).map((pair) => pair.keyText());

test('a delete reaches reserved keys only if it names them', async () => {
  const { cluster, db } = await start();
  const reserved = ['_machine/{a}', '{elect/a}/w/1', '{lock/a}+2', '{lock/a}/r/3'];
  const similar = ['_machinery', 'a', '{lock/a}/data', '{locker}'];
  await cluster.settle(Promise.all([...reserved, ...similar].map((key) => db.put(key, '1'))));
  const { deleted, prevKvs } = await cluster.settle(db.delete(ALL, { prevKv: true }));
  expect([deleted, prevKvs.map((pair) => pair.keyText())]).toEqual([4, similar]);
  for (const wide of [{ prefix: '_' }, { from: '_machine/' }, { key: '{elect/', end: '{lock0' }]) {
    expect(await cluster.settle(db.delete(wide))).toMatchObject({ deleted: 0 });
  }
  for (const named of [{ prefix: '_machine/' }, '{elect/a}/w/1', { prefix: '{lock/a}' }])
    await cluster.settle(db.delete(named));
  expect(await cluster.settle(keysOf(db))).toEqual([]);
});

test('a delete in steps spares reserved keys that fill whole steps', async () => {
  const { cluster, db } = await start();
  const reserved = ['_machine/{a}', '_machine/{b}', '_machine/{c}', '_machine/{d}', '{lock/a}+1'];
  const keys = ['A', 'B', 'C', 'D', ...reserved, '{lock/a}x', '{lock/a}y', '{lock/a}z', '~'];
  for (const bytes of [400_000, 600_000]) {
    for (const key of keys) await cluster.settle(db.put(key, new Uint8Array(bytes)));
    await cluster.settle(db.resumeEffects());
    expect((await cluster.settle(db.delete(ALL, { prevKv: true }))).deleted).toBe(8);
    expect(await cluster.settle(keysOf(db))).toEqual(reserved);
  }
});

test('a holder empties its keyspace and fills it again, and its lock does not count as data', async () => {
  const { cluster, db } = await start();
  const prices = db.keyspace('prices');
  const reload = prices.lock('reload', async (lock) => {
    await db.put('needs a permit', '', { lock });
    await prices.put('_machine/ is reserved only in keyspace 0', '1');
    expect(await prices.delete(ALL, { lock })).toMatchObject({ deleted: 1 });
    await prices.txn({ success: [{ kind: 'txn', txn: { success: [op.delete(ALL)] } }] }, { lock });
    await prices.put('tea', '320', { lock });
    expect(await db.keyspaces.list()).toMatchObject([{ keyCount: 1 }]);
    expect(await keysOf(prices)).toHaveLength(3);
  });
  await cluster.settle(reload);
});

test('JSON scans and exports leave out the reserved keys that they do not name', async () => {
  const { cluster, db } = await start();
  const named = db.keyspace('named');
  for (const store of [db, named]) {
    await cluster.settle(
      Promise.all([
        store.put('_machine/{a}', '1'),
        store.put('a', '2'),
        store.put('{lock/a}+1', 'w 0'),
        store.lock('b'),
      ]),
    );
  }
  await cluster.settle(db.resumeEffects());
  const jsonKeys = async (store: Keyspace, prefix: string) =>
    (await cluster.settle(allOf(store.json().scan({ prefix })))).map(({ key }) => key);
  expect(await jsonKeys(db, '')).toEqual(['a']);
  expect(await jsonKeys(db, '_machine/')).toEqual(['_machine/{a}']);
  expect(await jsonKeys(named, '')).toEqual(['_machine/{a}', 'a']);
  const counts: unknown[] = [];
  const onProgress = (now: unknown) => void counts.push(now);
  await cluster.settle(allOf(db.exportLines(ALL, { allKeyspaces: true, onProgress })));
  await cluster.settle(allOf(db.exportLines({ prefix: '_machine/' }, { onProgress })));
  expect(counts).toEqual([
    { exported: 3, leased: 2, machineKeys: 1 },
    { exported: 1, leased: 0 },
  ]);
});
