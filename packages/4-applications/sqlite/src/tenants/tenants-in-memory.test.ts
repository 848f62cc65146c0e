import { beforeEach, expect, test, vi } from 'vitest';
import { NOTES } from '../../test/notes-database.js';
import { defineDatabase, sqliteInMemory } from '../index.js';

// The time limits of calls read the host's clock.
beforeEach(() => void vi.spyOn(performance, 'now').mockReturnValue(0));

test('each key has a database of its own, with the rules of a member', async () => {
  await using tenants = await sqliteInMemory({ ...NOTES, tenantBytesMax: 65_536 });
  const [a, b] = [tenants.of('a'), tenants.of('b')];
  await a.add('x');
  await expect(a.addAndFail()).rejects.toThrow(RangeError);
  await expect(a.fill(100)).rejects.toMatchObject({ code: 'QuotaExceeded' });
  await expect(a.add(() => 1)).rejects.toMatchObject({ code: 'InvalidArgument' });
  for (const sql of [
    'VACUUM',
    "ATTACH ':memory:' AS other",
    'PRAGMA journal_mode = DELETE',
    'PRAGMA wal_checkpoint',
    'DROP TABLE flotilla_migrations',
  ])
    await expect(a.run(sql), sql).rejects.toMatchObject({ code: 'InvalidArgument' });
  await expect(
    a.run("INSERT INTO notes (text) VALUES ('y'); INSERT OR ROLLBACK INTO notes (text) VALUES ('x')"),
  ).rejects.toThrow('UNIQUE');
  await b.run(
    "CREATE TEMP TABLE t AS SELECT date('now', 'localtime') AS a; INSERT INTO notes (text) SELECT length(a) FROM t",
  );
  await b.run(
    'CREATE TEMP TABLE p (id PRIMARY KEY); CREATE TEMP TABLE c (id REFERENCES p); INSERT INTO p VALUES (1); INSERT INTO c VALUES (1)',
  );
  await expect(b.add('cut\0off')).rejects.toMatchObject({ code: 'InvalidArgument' });
  const endless = 'WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n) SELECT zeroblob(1e6) FROM n';
  await expect(b.read(endless)).rejects.toMatchObject({ code: 'LimitExceeded' });
  await expect(b.read('SELECT * FROM t')).rejects.toThrow('no such table');
  expect([await a.texts(), await b.texts(), await b.who()]).toEqual([['x'], [10], ['b', undefined]]);
});

test('a result of defineDatabase runs on the engine of tenants, also without a key', async () => {
  await using tested = await sqliteInMemory(
    defineDatabase({
      ...NOTES,
      migrations: [...NOTES.migrations, 'CREATE TABLE tags (name UNIQUE ON CONFLICT ROLLBACK)'],
      commands: { ...NOTES.commands, order: (db) => [db.schedule(db.now + 1, 'add'), db.effect('mail', [])].length },
      effects: { mail: async () => undefined },
      tenantBytesMax: 65_536,
    }),
  );
  expect(await tested.of().order()).toBe(2);
  await expect(tested.of().fill(100)).rejects.toMatchObject({ code: 'QuotaExceeded' });
});

test('a release has a short name, and a table of that name in a spread module is ignored', () => {
  expect(() => defineDatabase({ ...NOTES, release: 'x'.repeat(129) })).toThrow(
    expect.objectContaining({ code: 'InvalidArgument' }),
  );
  for (const release of ['x'.repeat(128), { columns: [] } as never])
    expect(() => defineDatabase({ ...NOTES, release })).not.toThrow();
});
