import { existsSync, readFileSync, symlinkSync } from 'node:fs';
import { temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test, vi } from 'vitest';
import { tenantsIn } from '../../test/engine-tenants.js';
import { PlainConnection } from '../connection/plain-connection.js';

const TABLE = 'CREATE TABLE t (a, at DEFAULT CURRENT_TIMESTAMP); CREATE INDEX days ON t (date(a))';
const LAST = 'CREATE TABLE last (a)';

async function tenantsWith(migrations: string[]) {
  const folder = await temporaryFolder();
  const tenants = tenantsIn(folder.path, false, undefined, migrations);
  onTestFinished(() => (tenants[Symbol.dispose](), folder[Symbol.asyncDispose]()));
  return { ...tenants, folder: folder.path };
}

/** How many migrations the second tenant runs itself. */
async function runForEachTenant(migrations: string[]): Promise<number> {
  const { call } = await tenantsWith(migrations);
  call('first', 'commands', []);
  using scripts = vi.spyOn(PlainConnection.prototype, 'ownScript');
  call('second', 'commands', []);
  const ran = scripts.mock.calls.filter(([sql]) => sql.endsWith('; BEGIN')).length;
  expect(call('second', 'queries', ['SELECT sql FROM flotilla_migrations', 'PRAGMA integrity_check'])).toEqual([
    migrations.map((sql) => ({ sql: expect.stringContaining(sql) })),
    [{ integrity_check: 'ok' }],
  ]);
  return ran;
}

test('a new tenant runs no migration whose result is the same for all', async () => {
  expect(await runForEachTenant([TABLE, 'CREATE TABLE u (a); INSERT INTO u VALUES (1)', LAST])).toBe(0);
});

test.each([
  ...['random()', 'randomblob(4)', 'CURRENT_DATE', 'CURRENT_TIME', 'CURRENT_TIMESTAMP', "timediff('now', '2000-01-01')"]
    .concat(['date', 'time', 'datetime', 'julianday', 'unixepoch', 'strftime'].map((name) => `${name}('now')`))
    .map((value) => `CREATE TABLE u AS SELECT ${value}`),
  'CREATE TABLE u (at DEFAULT CURRENT_TIMESTAMP); INSERT OR IGNORE INTO u DEFAULT VALUES',
  'CREATE TABLE u (a); CREATE TRIGGER draw AFTER INSERT ON u BEGIN UPDATE u SET a = random(); END; INSERT INTO u VALUES (1)',
  'CREATE TABLE u AS SELECT zeroblob(9000000)',
])('it runs the migrations from this one on: %s', async (migration) => {
  expect(await runForEachTenant([TABLE, migration, LAST])).toBe(2);
});

test('the first tenant runs no migration twice, except the one that ends the template', async () => {
  const { call } = await tenantsWith([TABLE, LAST, 'CREATE TABLE u AS SELECT random()']);
  using scripts = vi.spyOn(PlainConnection.prototype, 'ownScript');
  call('first', 'commands', []);
  expect(scripts.mock.calls.filter(([sql]) => sql.endsWith('; BEGIN'))).toHaveLength(4);
});

test('the first command of a tenant does not reach the next tenant', async () => {
  const { call, fileOf } = await tenantsWith(['CREATE TABLE t (a); INSERT INTO t VALUES (1)']);
  call('a', 'commands', ['INSERT INTO t VALUES ($name)']);
  call('b', 'commands', ['INSERT INTO t VALUES ($name)']);
  expect(call('b', 'queries', ['SELECT a FROM t'])).toEqual([[{ a: 1 }, { a: 'b-secret' }]]);
  expect(readFileSync(fileOf('b')).includes('a-secret')).toBe(false);
});

test.for([
  ['template', 0],
  ['copy of the template', 1],
] as const)('a tenant whose %s meets a full disk is refused at once', async ([, scratchFile], context) => {
  context.skip(!existsSync('/dev/full'), 'this system has no /dev/full');
  const { call, folder } = await tenantsWith([TABLE]);
  symlinkSync('/dev/full', `${folder}/scratch-false-${scratchFile}`);
  expect(() => call('a', 'commands', [])).toThrow(expect.objectContaining({ code: 'QuotaExceeded' }));
  expect(call('a', 'commands', [])).toEqual([]);
});
