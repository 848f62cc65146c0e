import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { temporaryFolder } from '@flotilla/fleet';
import type { RunSpec } from '@flotilla/tenants/internal';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { manualRuntime } from '../../../../1-basics/runtime/test/real-io.js';
import { tenantsIn } from '../../test/engine-tenants.js';
import { SharedFile } from './shared-file.js';

const KEYS = ['ada', 'bob', 'cy'];
const many = (rows: number, bytes: number): string =>
  `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
   INSERT INTO t (a) SELECT $name || i || (SELECT count(*) FROM t) || printf('%.${bytes}c', '.') || $name FROM n`;
const ofRows = fc.constantFrom(
  'INSERT INTO t (a) VALUES ($name)',
  'INSERT OR ROLLBACK INTO t (a) VALUES ($name)',
  many(30, 500),
  many(3, 9_000),
  'UPDATE t SET a = a || $name WHERE id % 3 = 0',
  'DELETE FROM t WHERE id % 2 = 0',
  'DELETE FROM t',
  'SAVEPOINT s',
  'ROLLBACK TO s',
  'SELECT count(*), max(id), substr(max(a), 1, 12) FROM t',
  'SELECT * FROM sqlite_sequence',
  'SELECT name FROM sqlite_schema',
  'SELECT * FROM extra',
  'SELECT * FROM counters',
);
const ofConnection = fc.constantFrom(
  'throw',
  many(150, 9_000),
  'CREATE TABLE extra AS SELECT $name AS name',
  'CREATE TEMP TABLE extra AS SELECT $name AS name',
  'CREATE VIRTUAL TABLE extra USING fts5(name)',
  'CREATE VIEW counters AS SELECT total_changes() < 1000000',
  'ALTER TABLE t ADD b',
  'ANALYZE',
  'PRAGMA defer_foreign_keys = ON',
  'SELECT * FROM pragma_journal_mode',
  'SELECT name FROM temp.sqlite_schema',
);
const step = fc.record({
  kind: fc.constantFrom('commands', 'commands', 'queries'),
  statements: fc.array(fc.oneof({ weight: 12, arbitrary: ofRows }, ofConnection), { minLength: 1, maxLength: 4 }),
});

test('tenants that share a connection get the results of their own, and no byte of another', async () => {
  await using folder = await temporaryFolder();
  const shared = vi.spyOn(SharedFile.prototype, 'takeChange');
  let runs = 0;
  const property = fc.property(fc.array(step, { minLength: 10, maxLength: 30 }), (steps) => {
    using together = tenantsIn(`${folder.path}/${++runs}`, true);
    using apart = tenantsIn(`${folder.path}/${runs}`, false);
    mkdirSync(`${folder.path}/${runs}`);
    for (const key of KEYS) for (const { call } of [together, apart]) call(key, 'commands', ['SELECT 1']);
    for (const [at, { kind, statements }] of steps.entries()) {
      const key = KEYS[at % KEYS.length]!;
      expect(together.call(key, kind, statements)).toEqual(apart.call(key, kind, statements));
    }
    together[Symbol.dispose]();
    for (const key of KEYS) {
      const text = readFileSync(together.fileOf(key), 'latin1');
      expect(KEYS.filter((other) => other !== key && text.includes(`${other}-secret`))).toEqual([]);
      const file = new DatabaseSync(together.fileOf(key));
      expect(file.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
      file.close();
    }
  });
  await fc.assert(property, { numRuns: 25 });
  expect(shared.mock.calls.length).toBeGreaterThan(50);
});

test('the shared connection tells nothing of the last changes, and finds a damaged file', async () => {
  await using folder = await temporaryFolder();
  using tenants = tenantsIn(folder.path, true);
  for (const key of KEYS) tenants.call(key, 'commands', ['SELECT 1']);
  const counters = [
    'SELECT changes() < 2 AS changes, last_insert_rowid() AS id',
    'SELECT total_changes() < 9 AS total',
  ];
  for (const sql of counters) {
    tenants.call('ada', 'commands', [many(30, 1)]);
    expect(Object.values((tenants.call('bob', 'queries', [sql]) as object[][])[0]![0]!)).toEqual(
      sql === counters[0] ? [1, 0] : [1],
    );
  }
  writeFileSync(tenants.fileOf('cy'), readFileSync(tenants.fileOf('cy')).fill(1, 5_000, 5_001));
  expect(() => tenants.call('cy', 'queries', ['SELECT 1'])).toThrow(
    expect.objectContaining({ code: 'StorageCorrupt' }),
  );
});

test('tenants whose schemas differ only beyond the first page do not get the schema of each other', async () => {
  await using folder = await temporaryFolder();
  using tenants = tenantsIn(folder.path, true);
  const columns = Array.from({ length: 30 }, (_, at) => `column_${at} TEXT`).join();
  const wideTables = Array.from({ length: 12 }, (_, at) => `CREATE TABLE wide${at} (${columns})`);
  for (const key of ['ada', 'bob']) tenants.call(key, 'commands', wideTables);
  // The next table of this tenant gets another root page.
  tenants.call('bob', 'commands', ['INSERT INTO wide0 (column_0) VALUES (zeroblob(9000))']);
  for (const key of ['ada', 'bob']) tenants.call(key, 'commands', ['CREATE TABLE late AS SELECT $name AS name']);
  tenants.call('cy', 'commands', ['SELECT 1']);
  for (const key of ['ada', 'bob'])
    expect(tenants.call(key, 'queries', ['SELECT * FROM late'])).toEqual([[{ name: `${key}-secret` }]]);
});

test('a tenant above 128 KiB is opened if there is room, and otherwise copied until the schemas keep differing', async () => {
  await using folder = await temporaryFolder();
  using tenants = tenantsIn(folder.path, true);
  const keys = Array.from({ length: 12 }, (_, at) => `t${at}`);
  for (const [at, key] of keys.entries()) {
    tenants.schemas.set(key, 1);
    tenants.call(key, 'commands', [many(10 + at, 9_000), 'CREATE INDEX late ON t (id)']);
  }
  const load = vi.spyOn(SharedFile.prototype, 'load');
  const copiesWith = (openMax: number): number => {
    tenants.engine.release('');
    tenants.engine.openMax = openMax;
    load.mockClear();
    for (const key of keys) tenants.call(key, 'queries', ['SELECT count(*) FROM t']);
    return load.mock.calls.length;
  };
  expect([copiesWith(12), copiesWith(1)]).toEqual([0, 8]);
  load.mockRestore();
});

test.for([
  { what: 'copies for stale queries', kind: 'queries', needsCopy: true, open: 2 },
  { what: 'journals of refused commands', kind: 'commands', needsCopy: false, open: 2 },
  { what: 'queries on the files', kind: 'queries', needsCopy: false, open: 6 },
] as const)('with $what, $open tenants of 200 KiB stay open in 500 KiB', async ({ kind, needsCopy, open }) => {
  await using folder = await temporaryFolder();
  using tenants = tenantsIn(folder.path, true);
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const key of keys) tenants.call(key, 'commands', [many(10, 9_000)]);
  tenants.engine.release('');
  tenants.engine.openMax = 100;
  const statements = kind === 'queries' ? ['SELECT 1'] : ['DELETE FROM t', 'throw'];
  for (const key of keys)
    for (let run = 0; run < 4; run++) tenants.call(key, kind, statements, { needsCopy, growthPagesMax: 500 });
  const isOpen = (key: string) => tenants.engine.isOpen({ paths: { file: tenants.fileOf(key) }, needsCopy } as RunSpec);
  expect(keys.filter(isOpen)).toHaveLength(open);
});

test('one stale query does not leave a copy of its tenant open', async () => {
  await using folder = await temporaryFolder();
  using tenants = tenantsIn(folder.path, true);
  tenants.engine.openMax = 100;
  tenants.call('a', 'commands', [many(10, 9_000)]);
  tenants.call('a', 'queries', ['SELECT 1'], { needsCopy: true });
  expect(tenants.engine.isOpen({ paths: { file: tenants.fileOf('a') }, needsCopy: true } as RunSpec)).toBe(false);
});

test('a large tenant that stays open repeats the check of its opening', async () => {
  await using folder = await temporaryFolder();
  let nowMs = 0;
  using tenants = tenantsIn(folder.path, true, { ...manualRuntime(), now: () => nowMs });
  tenants.call('a', 'commands', [many(60, 9_000)]);
  writeFileSync(`${tenants.fileOf('a')}.sums`, '');
  expect(tenants.call('a', 'queries', ['SELECT 1 AS n'])).toEqual([[{ n: 1 }]]);
  nowMs += 100;
  expect(() => tenants.call('a', 'queries', ['SELECT 1'])).toThrow('StorageCorrupt');
});
