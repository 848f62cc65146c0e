import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { until } from '@flotilla/fleet';
import { expect, test, vi } from 'vitest';
import { PATIENT, tenantMembers } from './tenant-members.js';

const KEYS = Array.from({ length: 12 }, (_, at) => `t${at}`);
const RUNTIMES = ['node', 'deno'] as const;

test.for(RUNTIMES)('on %s, an endless query is interrupted each time, and its tenant goes on', async (runtime) => {
  const { start, stop, connect } = await tenantMembers(1, 1);
  await start(0, {}, runtime);
  const { tenants } = await connect();
  // More than the member has threads. One that was given up instead would make the next call fail with LimitExceeded.
  for (let count = 1; count <= 5; count++) {
    expect(await tenants.of('a', PATIENT).add(`${count}`)).toBe(count);
    await expect(tenants.of('a', { timeoutMs: 1_200 }).endless()).rejects.toMatchObject({ code: 'Timeout' });
  }
  expect(await tenants.remove('a', PATIENT)).toBe(true);
  // No statement is left that would keep the process from ending.
  await stop(0);
});

test.for(RUNTIMES)('on %s, threads keep open more tenants than their caches hold', async (runtime) => {
  const { start, connect } = await tenantMembers(1, 1);
  await start(0, {}, runtime);
  const { tenants } = await connect();
  const all = Array.from({ length: 40 }, (_, at) => tenants.of(`t${at}`, PATIENT));
  // One call at a time, since a tenant leaves a thread that is slow.
  for (const tenant of all) await tenant.grow(2 * 2 ** 20);
  for (let round = 0; round < 3; round++) for (const tenant of all) await tenant.add(`${round}`);
  for (const tenant of all) expect(await tenant.changesOfConnection()).toBeGreaterThanOrEqual(3);
});

test('a command that cannot be interrupted fails once nobody waits for it, and does not run again', async () => {
  const { start, connect } = await tenantMembers(1, 1);
  await start(0);
  const { tenants, client } = await connect();
  await tenants.of('a', PATIENT).add('first');
  await expect(tenants.of('a', { timeoutMs: 2_000, idempotencyKey: 'once' }).spin()).rejects.toMatchObject({
    code: 'Timeout',
  });
  // The thread still has its lock on the file.
  expect(await tenants.of('a', PATIENT).add('second')).toBe(2);
  await expect(tenants.of('a', PATIENT).spin()).rejects.toMatchObject({ code: 'LimitExceeded', outcome: 'definite' });
  expect((await client.admin.erase()).missed).toHaveLength(1);
});

test('a tenant that an abandoned thread keeps open goes on, also once it is too large to be copied', async () => {
  const { start, connect } = await tenantMembers(1, 1);
  await start(0);
  const { tenants } = await connect();
  const victim = tenants.of('victim', PATIENT);
  await victim.grow(30 * 2 ** 20);
  await victim.count();
  // Calls that come one at a time all run in the first thread.
  await expect(tenants.of('careless', { timeoutMs: 2_000 }).spin()).rejects.toMatchObject({ code: 'Timeout' });
  await tenants.of('careless', PATIENT).add('after the thread was abandoned');
  for (let step = 0; step < 3; step++) await victim.grow(5 * 2 ** 20);
  expect(await victim.count()).toBe(4);
});

test.for([10, 3_000])('a stale query sees one moment of a tenant with %d rows, while commands go on', async (rows) => {
  const { start, connect } = await tenantMembers(1, 1);
  await start(0);
  const { tenants } = await connect();
  await tenants.of('a', PATIENT).fill(rows);
  let counts: number[] | undefined;
  const report = tenants
    .of('a', { ...PATIENT, consistency: 'stale' })
    .report(3_000)
    .then((result) => (counts = result));
  let added = 0;
  await until('the report has ended', async () => (await tenants.of('a', PATIENT).add(`${added++}`), counts), {
    ...PATIENT,
    everyMs: 20,
  });
  const [before, after] = await report;
  expect(after).toBe(before);
  expect(rows + added).toBeGreaterThan(after! + 5);
});

test('slow stale queries of four tenants do not hold up the same query of a fifth', async () => {
  const { start, connect } = await tenantMembers(1, 1);
  await start(0);
  const { tenants } = await connect();
  const [fifth, ...others] = KEYS.slice(0, 5).map((key) => tenants.of(key, { ...PATIENT, consistency: 'stale' }));
  for (const key of KEYS.slice(0, 5)) await tenants.of(key, PATIENT).add('first');
  void Promise.allSettled(others.map((tenant) => tenant.slow(600_000)));
  expect(await fifth!.slow(0)).toBe('timed-out');
});

test('a thread that imports a changed file runs no call', async () => {
  vi.stubEnv('NODE_NO_WARNINGS', '0');
  const { start, connect, at, running } = await tenantMembers(1, 1);
  for (const name of ['tenant-code.mjs', 'tenant-unit.mjs']) copyFileSync(`${import.meta.dirname}/${name}`, at(name));
  await start(0, { module: at('tenant-code.mjs') });
  writeFileSync(at('tenant-unit.mjs'), "export const unit = 'cents';");
  const { tenants } = await connect();
  // They make the member start a further thread.
  void Promise.allSettled(KEYS.map((key) => tenants.of(key, PATIENT).slow(600_000)));
  await until('the warning of that thread', () => running[0]!.stderr.includes('have changed'), PATIENT);
  expect(await tenants.of('other', PATIENT).unit()).toBe('euros');
});

test('a member does not start if its module has other functions than it was given', async () => {
  const { start, at } = await tenantMembers(1, 1);
  const code = readFileSync(`${import.meta.dirname}/tenant-code.mjs`, 'utf8');
  copyFileSync(`${import.meta.dirname}/tenant-unit.mjs`, at('tenant-unit.mjs'));
  writeFileSync(at('code.mjs'), code.replace('ORDER BY number', 'ORDER BY name DESC'));
  await expect(start(0, { module: at('code.mjs') })).rejects.toThrow(/InvalidConfig[^]*queries\.names/);
});

test('the status shows a deploy, and health --strict fails once the migration of a tenant has', async () => {
  const { start, stop, connect, output, flotilla, healthy, at } = await tenantMembers(3, 3, {
    numGroups: 1,
    module: undefined,
  });
  await Promise.all([0, 1, 2].map((place) => start(place)));
  await healthy();
  const { tenants } = await connect();
  for (const key of ['a', 'b', 'odd']) await tenants.of(key, PATIENT).add('x');
  await output(`tenant copy-to ${at('odd.sqlite')} odd`);
  const odd = new DatabaseSync(at('odd.sqlite'));
  odd.exec('CREATE TABLE by_time (a)');
  odd.close();
  await output(`tenant copy-from ${at('odd.sqlite')} odd --yes`);
  await stop(1);
  await start(1, { migrations: 2 });
  await healthy();
  await tenants.of('a', PATIENT).count();
  await expect(tenants.of('odd', PATIENT).count()).rejects.toMatchObject({ code: 'InvalidConfig' });
  const status = JSON.parse((await flotilla('status --json')).stdout);
  expect(status.tenants).toMatchObject({ count: 3, unmigrated: 2, failed: 1 });
  expect(status.tenants.releases.map(({ migrations }: { migrations: string[] }) => migrations.length).sort()).toEqual([
    1, 2,
  ]);
  expect((await flotilla('health --strict')).code).toBe(4);
  expect(JSON.parse(await output('tenant vacuum a --json'))).toMatchObject({ key: 'a', bytes: expect.any(Number) });
});
