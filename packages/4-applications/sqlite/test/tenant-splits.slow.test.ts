import { globSync, readFileSync, statSync } from 'node:fs';
import { vshardOfTenant } from '@flotilla/tenants/internal';
import { expect, test } from 'vitest';
import { NOTES } from './notes-database.js';
import { tenantCluster } from './tenant-cluster.js';

const PATIENT = { timeoutMs: 100_000 };
const LEAVES = { vshards: [vshardOfTenant('leaving')] };

test('a followed query and an idempotency key carry on in the child, and erase reaches what the parent had', async () => {
  const { members, client, at } = await tenantCluster(3, { numGroups: 1 });
  const tenants = client.machine<typeof NOTES>('default');
  const addOnce = () => tenants.of('leaving', { ...PATIENT, idempotencyKey: 'once' }).add('a secret');
  expect(await addOnce()).toBe(1);
  const counts = tenants.follow('leaving', { query: 'count' })[Symbol.asyncIterator]();
  expect((await counts.next()).value).toBe(1);

  await members[1]!.node.split(1, LEAVES);
  expect([await addOnce(), await tenants.of('leaving', PATIENT).add('later')]).toEqual([1, 2]);
  expect((await counts.next()).value).toBe(2);
  await counts.return?.();

  await tenants.of('leaving', PATIENT).run('DELETE FROM notes');
  expect(await client.admin.erase(PATIENT)).toMatchObject({ missed: [] });
  const files = globSync(at('**')).filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile() === true);
  expect(files.filter((path) => readFileSync(path).includes('a secret'))).toEqual([]);
});

test('a query over all tenants that meets splits yields each once', async () => {
  const { members } = await tenantCluster(1, { numGroups: 1 });
  const [member, keys, listed] = [members[0]!, Array.from({ length: 120 }, (_, at) => `t${at}`), [] as unknown[]];
  await Promise.all(keys.map((key) => member.of(key, PATIENT).add('note')));
  const splits = [];
  for await (const { key, result } of member.list({ query: 'count', ...PATIENT })) {
    if (listed.push([key, result]) === 10) splits.push(member.node.split(1).then(() => member.node.split(2)));
    if (listed.length === 80) await Promise.all(splits);
  }
  expect(listed).toHaveLength(keys.length);
  expect(listed).toEqual(expect.arrayContaining(keys.map((key) => [key, 1])));
});

test('a walk of migrations that meets a split leaves no tenant out', async () => {
  const { members, start } = await tenantCluster(1, { numGroups: 1 });
  const keys = Array.from({ length: 200 }, (_, at) => `t${at}`);
  await Promise.all(keys.map((key) => members[0]!.of(key, PATIENT).add('note')));
  const member = await start(0, { migrations: [...NOTES.migrations, 'ALTER TABLE notes ADD at'] });
  await member.ready();
  await Promise.all([member.migrateAll(), member.node.split(1)]);
  expect(await member.migrateAll()).toMatchObject({ checked: keys.length, migrated: 0 });
});
