import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';
import { openNative } from '../../sqlite-engine/src/connection/node-sqlite.js';
import { TenantConnection } from '../../sqlite-engine/src/connection/tenant-connection.js';
import { TenantMigrations } from '../../sqlite-engine/src/running/tenant-migrations.js';
import { type Migration, migrationOf, readMigrations } from '../../sqlite-engine/src/schema-changes/migration-files.js';
import { sqliteInMemory } from '../src/index.js';

const DRIZZLE = new URL('testdata/drizzle', import.meta.url);
const FAMILY = `CREATE TABLE p (id PRIMARY KEY); INSERT INTO p VALUES ('a');
  CREATE TABLE t (a REFERENCES P ON DELETE CASCADE); INSERT INTO t VALUES ('a')`;
const rebuild = (where: string): string => `CREATE TABLE new_p (id TEXT PRIMARY KEY);
  INSERT INTO new_p SELECT * FROM p WHERE ${where}; DROP TABLE p; ALTER TABLE new_p RENAME TO p;`;

async function folderWith(files: Readonly<Record<string, string | Uint8Array>>): Promise<string> {
  const folder = await temporaryFolder();
  onTestFinished(() => folder[Symbol.asyncDispose]());
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), content);
  }
  return folder.path;
}

async function scriptsIn(folder: string): Promise<string[]> {
  return (await readMigrations(folder)).filter(({ role }) => role === 'migration').map(({ sql }) => sql);
}

const migrationsIn = async (files: Readonly<Record<string, string>>): Promise<readonly Migration[]> =>
  await readMigrations(await folderWith(files));

/** The file of a tenant, which this script has filled before Flotilla got it. */
async function tenantFile(script = '') {
  const path = join(await folderWith({}), 'tenant.sqlite');
  using plain = new DatabaseSync(path);
  plain.exec(script);
  const open = () => new TenantConnection('the tenant', openNative(path));
  let connection = open();
  onTestFinished(() => connection.close());
  const rows = (sql = 'SELECT * FROM t') => connection.native.prepare(sql).all();
  /** Returns how many have run. */
  const migrate = (given: readonly (Migration | string)[], baseline = 0): number => {
    const migrations = new TenantMigrations(
      given.map((each, at) => (typeof each === 'string' ? migrationOf(`migrations[${at}]`, each) : each)),
    );
    try {
      migrations.adopt(connection, baseline, {});
      const before = rows('SELECT * FROM flotilla_migrations').length;
      migrations.run(connection, 'the tenant');
      return rows('SELECT * FROM flotilla_migrations').length - before;
    } catch (error) {
      connection.close();
      connection = open();
      throw error;
    }
  };
  return { migrate, rows, exec: (sql: string) => connection.native.exec(sql) };
}

test('a table is rebuilt with foreign keys off, and never at the cost of the rows that refer to it', async () => {
  const { migrate, exec, rows } = await tenantFile();
  const asPrisma = (where: string): string =>
    `PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF; ${rebuild(where)} PRAGMA foreign_key_check("p");
     PRAGMA foreign_keys=ON; PRAGMA defer_foreign_keys=OFF;`;
  expect(() => migrate([FAMILY, rebuild('TRUE')])).toThrow('rows of "t" that refer to it');
  expect(() => migrate([FAMILY, asPrisma('FALSE')])).toThrow('rows of "t" refer to no row');
  migrate([FAMILY, asPrisma('TRUE')]);
  expect(rows()).toEqual([{ a: 'a' }]);
  exec('DELETE FROM p');
  expect(rows()).toEqual([]);
});

test('a migration without that pragma has foreign keys on, and one that defers them is checked at its end', async () => {
  const { migrate, rows } = await tenantFile();
  const deferred = "PRAGMA defer_foreign_keys = ON; INSERT INTO t VALUES ('b'); PRAGMA defer_foreign_keys = OFF";
  expect(() => migrate([FAMILY, deferred])).toThrow('FOREIGN KEY');
  migrate([FAMILY, 'DELETE FROM p']);
  expect(rows()).toEqual([]);
});

test('orphans that an imported file had do not keep a table from being rebuilt', async () => {
  const { migrate, rows } = await tenantFile(`PRAGMA foreign_keys = OFF; ${FAMILY}; INSERT INTO t VALUES ('orphan')`);
  migrate([`PRAGMA foreign_keys = OFF; ${rebuild('TRUE')}`]);
  expect(rows()).toHaveLength(2);
});

test('temporary objects and settings end with their migration', async () => {
  const { migrate, exec, rows } = await tenantFile();
  migrate([
    `PRAGMA journal_mode = WAL; BEGIN; CREATE TABLE t (a CHECK (a > 0)); CREATE TEMP TABLE old AS SELECT -1 AS a;
     PRAGMA ignore_check_constraints = 1; INSERT INTO t SELECT a FROM old; COMMIT; VACUUM;
     CREATE TEMP TRIGGER never BEFORE DELETE ON t BEGIN SELECT RAISE(ABORT, 'never'); END`,
  ]);
  expect(rows()).toEqual([{ a: -1 }]);
  expect(() => rows('SELECT * FROM old')).toThrow('no such table');
  expect(() => exec('INSERT INTO t VALUES (-2)')).toThrow('CHECK');
  exec('DELETE FROM t');
});

test('the output of .dump runs as it is, with its full-text index, sequences and statistics', async () => {
  const { migrate, exec, rows } = await tenantFile();
  migrate([readFileSync(new URL('testdata/dump.sql', import.meta.url), 'utf8')]);
  exec("INSERT INTO albums (artist, title) VALUES ('Ada', 'Late again')");
  expect(rows('SELECT id FROM albums ORDER BY id')).toEqual([{ id: 7 }, { id: 10 }]);
  expect(rows("SELECT * FROM titles('late')")).toEqual([{ title: "Tides; it's\nlate" }, { title: 'Late again' }]);
  expect(rows('SELECT id FROM places WHERE x0 > 1')).toEqual([{ id: 1 }]);
  expect(rows('PRAGMA integrity_check')).toEqual([{ integrity_check: 'ok' }]);
});

test('a folder is read in the order of its numbers, however its files were saved', async () => {
  const folder = await folderWith({
    '10_c.sql': Buffer.from('\uFEFFc', 'utf16le'),
    '2_b.up.sql': '\uFEFFb',
    '2_b.down.sql': 'undo',
    '1_a/migration.sql': 'a',
    '._1.sql': 'of macOS',
    'migration_lock.toml': 'provider = "sqlite"',
  });
  expect(await scriptsIn(folder)).toEqual(['a', 'b', 'c']);
  for (const wrong of [join(folder, 'missing'), await folderWith({}), await folderWith({ 'meta/_journal.json': '{}' })])
    await expect(readMigrations(wrong)).rejects.toThrow('InvalidConfig');
});

test.for([
  ['Drizzle, by time', 0, 'CREATE TABLE __drizzle_migrations AS SELECT 1 AS hash, {when} AS created_at'],
  ['Drizzle, by hash', 0, "CREATE TABLE __drizzle_migrations AS SELECT '{hash}' AS hash, 1 AS created_at"],
  [
    'Prisma',
    0,
    `CREATE TABLE _prisma_migrations (migration_name, finished_at, rolled_back_at);
     INSERT INTO _prisma_migrations VALUES ('0000_teams', 1, NULL), ('0001_goals', NULL, 1)`,
  ],
  ['the option baseline', 1, ''],
] as const)(
  'a migration that an imported file has does not run again, as told by %s',
  async ([, baseline, history]) => {
    const migrations = await readMigrations(DRIZZLE);
    const { sql, generatedAtMs } = migrations[0]!;
    const hash = createHash('sha256').update(sql).digest('hex');
    const { migrate, rows } =
      await tenantFile(`${sql}; ${history.replace('{when}', `${generatedAtMs}`).replace('{hash}', hash)};
    INSERT INTO teams (name) VALUES ('Reds'); INSERT INTO players (team, name) VALUES (1, 'Ada')`);
    migrate(migrations, baseline);
    expect(rows('SELECT initial FROM players')).toEqual([{ initial: 'A' }]);
  },
);

const UP = "CREATE TABLE t (a); INSERT INTO t VALUES ('kept')";
const DOWN = 'DROP TABLE t;';

test.for([
  ['dbmate', `-- migrate:up transaction:false\n${UP};\n\n-- migrate:down\n${DOWN}`],
  ['dbmate with two sections', `-- migrate:up\n${UP.replace(';', `\n-- migrate:down\n${DOWN}\n-- migrate:up\n`)}`],
  ['goose', `-- +goose Up\n-- +goose StatementBegin\n${UP};\n-- +goose StatementEnd\n-- +goose Down\n${DOWN}`],
  ['sql-migrate, saved on Windows', `-- +migrate Up\r\n${UP};\r\n-- +migrate Down notransaction\r\n${DOWN}`],
  ['the package sqlite', `-----\n-- Up\n-----\n${UP}\n-----\n-- Down\n-----\n${DOWN}`],
  ['node-pg-migrate, with the down part first', `-- Down Migration\n${DOWN}\n-- Up Migration\n${UP}`],
  ['tern', `${UP};\n---- create above / drop below ----\n${DOWN}`],
  ['MyBatis', `-- // create t\n${UP};\n--//@UNDO\n${DOWN}`],
  ['Play', `-- !Ups\n${UP};\n-- !Downs\n${DOWN}`],
  ['Liquibase', `--liquibase formatted sql\n${UP.replace(';', ';\n--rollback DROP TABLE t\n')}`],
  ['rambler', `-- rambler up\n${UP};\n-- rambler down\n${DOWN}`],
  ['block comments', `/* Up */\n${UP};\n/* Down */\n${DOWN}`],
  ['a title', `-- Revert the prices\nDROP TABLE IF EXISTS t;\n${UP}`],
  ['a direction', `-- Direction: down\n${DOWN}\n-- Direction: up\n${UP}`],
  ['a remark', `${UP};\n-- backwards compatibility\nDROP TABLE IF EXISTS u`],
  ['a heading', `${UP};\n  -- ==== DOWN ====\n${DOWN}`],
  [
    'no tool',
    `-- Rollback: drop t\nCREATE TABLE t (\n-- down\na); -- down\nSELECT '\n-- Down\n'; /*\n-- Down\n*/ INSERT INTO t VALUES ('kept')`,
  ],
] as const)('only the up part of a script runs: %s', async ([, script]) => {
  const { migrate, rows } = await tenantFile();
  migrate([script]);
  expect(rows()).toEqual([{ a: 'kept' }]);
});

test.for([
  ['002.do.b.sql', '002.undo.b.sql'],
  ['V2__b.sql', 'U2__b.sql'],
  ['2.b.sql', '2.b.rollback.sql'],
  ['2-b-up.sql', '2-b-down.sql'],
  ['2_b.sql', '2_b_rollback.sql'],
  ['2_up_b.sql', '2_down_b.sql'],
  ['up.sql', 'down.sql'],
  ['2_add.down.payment.sql', '2_add.down.payment.down.sql'],
  ['2_b.up.sqlite.sql', '2_b.down.sqlite.sql'],
  ['2.do.rollback.sql', '2.undo.rollback.sql'],
  ['2_undo_log.sql', '2_undo_log_rollback.sql'],
  ['2_addU.sql', '2_addUReverse.sql'],
] as const)('%s runs, and %s does not', async ([up, down]) => {
  const folder = await folderWith({ [up]: 'up', [down]: 'down', '3_revert_prices.sql': 'forward' });
  expect((await scriptsIn(folder)).toSorted()).toEqual(['forward', 'up']);
});

const DOUBTFUL = [
  { '2_b.sql': `DELETE FROM t;\n-- Rollback\n${DOWN}` },
  { '2_b.sql': `DELETE FROM t;\n-- +other Down\n${DOWN}` },
  { '2_b.sql': `-- Up\nDELETE FROM t;\n-- Down: drop it\n${DOWN}` },
  { '2_b.sql': `-- +goose Up\nDELETE FROM t;\n-- Down\n${DOWN}` },
  { '2_b.sql': `SELECT 1;\n/* To roll back: */\n${DOWN}` },
  { '2_b.sql': `-- Rollback\n${DOWN}\n-- Apply\nSELECT 1` },
  { '2_b.sql': "-- Up\nINSERT INTO t VALUES ('up');\n-- Down\nINSERT INTO t VALUES ('down')" },
  { '2_b.sql': `SELECT 1;\n-- Down migration: run this to remove the table again\n${DOWN}` },
  { '2_b.sql': `SELECT 1;\n-- +MigrateDown\n${DOWN}` },
  { '2_b.sql': `SELECT 1;\n-- migrate_down\n${DOWN}` },
  { '002_b.sql': 'DELETE FROM t', '2_rollback.sql': DOWN },
  { '2_b.sql': 'DELETE FROM t', '2_undo_it.sql': DOWN },
  { '2_b.sql': 'DELETE FROM t', 'rollback_all.sql': DOWN },
];

test.for([
  ...DOUBTFUL,
  { '2_add_drop_down.sql': 'DELETE FROM t' },
  ...['-- Rollback script', '-- Rollback script for 002', '-- Rollback: 002_add_y'].map((title) => ({
    '2_b.sql': `${title}\n${DOWN}`,
  })),
  ...[
    '\n-- Rollback instructions: run the following statements to undo the change',
    '\n-- Down migration for the table of users and their orders',
    '\n-- To undo, run the following statements in this order:',
    ' -- rollback',
    '\n-- backward',
    '\n-- teardown',
  ].map((comment) => ({ '2_b.sql': `SELECT 1;${comment}\n${DOWN}` })),
  { '2_b.sql': `SELECT 1; -- migrate:down\n${DOWN}` },
  { '2_b.sql': `SELECT 1;\n-- To roll back this migration, run the following statements\n${DOWN}` },
  { '2_b.sql': '-- up\nALTER TABLE t ADD upvotes;\n-- down\nALTER TABLE t ADD downvotes;' },
])('a folder that may have an unmarked down part is refused before anything runs: %j', async (files) => {
  const migrations = await folderWith({ '1_a.sql': UP, ...files });
  await expect(sqliteInMemory({ migrations, commands: {} })).rejects.toMatchObject({ code: 'InvalidConfig' });
});

test.for([
  ...DOUBTFUL,
  { '2_b.sql': `-- migrate:up\nDELETE FROM t;\n-- migrate:down\n${DOWN}` },
  { '2.do.sql': 'DELETE FROM t', '2.undo.sql': DOWN, '3.do.sql': DOWN, '3.undo.sql': UP },
])('a converted file on which release 0.7 has run down parts runs only what is added later: %j', async (more) => {
  const files = { '1_a.sql': UP, ...more };
  const { migrate, exec, rows } = await tenantFile(
    'CREATE TABLE flotilla_migrations (number INTEGER PRIMARY KEY, sql TEXT NOT NULL)',
  );
  for (const [at, text] of Object.values(files).entries())
    exec(`INSERT INTO flotilla_migrations VALUES (${at}, '${text.replaceAll("'", "''")}')`);
  expect(migrate(await migrationsIn(files))).toBe(0);
  const later = {
    ...files,
    'z8.do.sql': `SELECT 8; ${UP}`,
    'z8.undo.sql': DOWN,
    'z9.do.sql': 'INSERT INTO t VALUES (2)',
  };
  expect([migrate(await migrationsIn(later)), migrate(await migrationsIn(later))]).toEqual([2, 0]);
  expect(rows()).toEqual([{ a: 'kept' }, { a: 2 }]);
});

test('comments and the down part may be edited after a migration has run, and its statements may not', async () => {
  const { migrate } = await tenantFile();
  migrate([`${UP};\n-- Down\n${DOWN}`]);
  expect(migrate([`-- migrate:up\n${UP};\n-- migrate:down\nDELETE FROM t`])).toBe(0);
  expect(() => migrate([`${UP}, ('more');\n-- Down\n${DOWN}`])).toThrow('InvalidConfig');
});

test("a migration cannot reach Flotilla's tables through the schema", async () => {
  const { migrate } = await tenantFile();
  const script = "PRAGMA writable_schema = ON; DELETE FROM sqlite_schema WHERE name LIKE 'flotilla_m%'";
  expect(() => migrate([script])).toThrow('InvalidConfig');
  expect(migrate([UP])).toBe(1);
});
