import { expect, test } from 'vitest';
import type { ExportCounts } from '../src/index.js';
import { RealCluster } from './real-cluster.js';

async function textOf(lines: AsyncIterable<string>): Promise<string> {
  let text = '';
  for await (const line of lines) text += line;
  return text;
}

test('an export and its import keep bytes, expiries and keyspaces, and leave out locks', async () => {
  const cluster = await RealCluster.start();
  const db = await cluster.connect();
  const orders = db.keyspace('orders');
  await cluster.settle(db.put(Uint8Array.of(255), Uint8Array.of(0, 254)));
  await cluster.settle(db.put('long', 'lives', { ttlMs: 60_000 }));
  await cluster.settle(db.put('short', 'lives', { ttlMs: 5_000 }));
  await cluster.settle(orders.put('long', 'order'));
  const lock = await cluster.settle(db.lock('job'));
  let counts: ExportCounts | undefined;
  const onProgress = (now: ExportCounts): void => void (counts = now);
  const text = await cluster.settle(
    textOf(db.exportLines({ prefix: '' }, { allKeyspaces: true, atomic: true, onProgress })),
  );
  expect(counts).toEqual({ exported: 4, leased: 1 });

  await cluster.settle(lock.release());
  await cluster.settle(Promise.all([db.delete({ prefix: '' }), db.keyspaces.drop('orders')]));
  await cluster.virtual.advance(10_000);
  await expect(cluster.settle(db.importLines(text, { lock }))).rejects.toMatchObject({
    code: 'LeaseExpired',
    outcome: 'definite',
  });
  const withLease = `${text}{"key":"held","value":"","lease":7}`;
  expect(await cluster.settle(db.importLines(withLease))).toEqual({ imported: 3, expired: 1, leased: 1 });
  const { kvs } = await cluster.settle(db.range({ prefix: '' }, { withTtl: true }));
  expect(kvs.map((pair) => pair.toJSON())).toMatchObject([
    { key: 'long', value: 'lives', ttlMs: expect.closeTo(50_000, -3) as unknown },
    { keyBase64: '/w==', valueBase64: 'AP4=' },
  ]);
  expect(await cluster.settle(textOf(orders.exportLines()))).toBe('{"key":"long","value":"order"}\n');
  await cluster.settle(db.close());
});

test('a last line that has expired wins over earlier lines, but not over what others wrote', async () => {
  const cluster = await RealCluster.start();
  const db = await cluster.connect();
  const live = (key: string): string => `{"key":"${key}","value":"old"}\n`;
  const expired = (key: string): string => `{"key":"${key}","value":"new","ttlMs":0}\n`;
  const written = Promise.withResolvers<unknown>();
  async function* source(): AsyncGenerator<string> {
    yield live('far') + live('rewritten') + live('near') + expired('near');
    await written.promise;
    await Promise.all([db.put('rewritten', 'theirs'), db.put('stored', 'theirs')]);
    yield ['far', 'rewritten', 'stored'].map(expired).join('');
  }
  await cluster.settle(db.importLines(source(), { onProgress: written.resolve }));
  const { kvs } = await cluster.settle(db.range({ prefix: '' }));
  expect(kvs.map((pair) => pair.keyText())).toEqual(['rewritten', 'stored']);
});

test('an import fails if its keyspace is dropped meanwhile, and does not create it again', async () => {
  const cluster = await RealCluster.start();
  const db = await cluster.connect();
  const written = Promise.withResolvers<unknown>();
  async function* source(): AsyncGenerator<string> {
    yield '{"key":"a","value":1}';
    await written.promise;
    await db.keyspaces.drop('copy');
    yield '{"key":"b","value":2}';
  }
  const importing = db.keyspace('copy').importLines(source(), { onProgress: written.resolve });
  await expect(cluster.settle(importing)).rejects.toThrow(/^KeyspaceDropped: line 2: .*"copy"/);
  expect(await cluster.settle(db.keyspaces.list())).toEqual([]);
});

test('no JSON update rounds an imported number that it does not touch', async () => {
  const cluster = await RealCluster.start();
  const db = await cluster.connect();
  const view = db.json<{ n: number; seen?: true }>();
  await cluster.settle(
    db.importLines('{"key":"id","value":{"n":912345678901234567}}{"key":"rate","value":{"n":0.5000000000000000001}}'),
  );
  for (const key of ['id', 'rate']) {
    await expect(cluster.settle(view.update(key, (value) => ({ ...value!, seen: true })))).rejects.toThrow(
      /^InvalidValue: .*would round/,
    );
  }
  await expect(cluster.settle(view.get('id'))).rejects.toThrow('"912345678901234567" to 912345678901234600');
  expect(await cluster.settle(view.update('rate', (value) => ({ n: value!.n + 1 })))).toEqual({ n: 1.5 });
});

/** Lines of instances that each need a hold. */
const instances = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `{"key":"_machine/{${at}}/part/1/0","value":"${'x'.repeat(50)}"}\n`);

test('holds take no room from the lines, or from later writes', async () => {
  const cluster = await RealCluster.start({ config: { numGroups: 1 }, nodeOptions: () => ({ quotaBytes: 1.2e6 }) });
  const db = await cluster.connect();
  await cluster.settle(db.put('file', new Uint8Array(1e6)));
  expect(await cluster.settle(db.importLines(instances(800)))).toEqual({ imported: 800, expired: 0, leased: 0 });
  // After a full quota, a tenth of it would have to come free.
  expect(cluster.all[0]!.groups.quota.uses[0]!.used).toBeGreaterThan(0.9 * 1.2e6);
  await cluster.settle(db.put('later', ''));
  await cluster.settle(db.close());
});
