import { existsSync, globSync, readFileSync, readlinkSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { gzipSync } from 'node:zlib';
import { until } from '@flotilla/fleet';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { NO_KEY } from '@flotilla/client';
import { replicateSqlite } from '../src/index.js';
import { NOTES } from './notes-database.js';
import { tenantCluster } from './tenant-cluster.js';

const PATIENT = { timeoutMs: 100_000 };
const refused = (code: string): object => ({ code, outcome: 'definite' });

describe('calls', () => {
  test('from members and clients reach the database of their key, in the order in which they were made', async () => {
    const { members, client } = await tenantCluster(3);
    const tenants = client.machine<typeof NOTES>('default');
    expectTypeOf(tenants.of('a').count).toEqualTypeOf<() => Promise<number>>();
    const texts = Array.from({ length: 300 }, (_, at) => `${at}`);
    const [ids] = await Promise.all([
      Promise.all(texts.map((text) => members[1]!.of('a', PATIENT).add(text))),
      tenants.of('Ü/{b}', PATIENT).add(Uint8Array.of(1)),
      members[2]!.of(NO_KEY, PATIENT).add('no key'),
    ]);
    expect(ids).toEqual(texts.map((_, at) => at + 1));
    expect(await tenants.of('a').texts()).toEqual(texts);
    expect(await members[0]!.of('Ü/{b}').texts()).toEqual([Uint8Array.of(1)]);
    expect([await tenants.of().who(), await tenants.of('a').who()]).toEqual([
      [NO_KEY, undefined],
      ['a', undefined],
    ]);
    expect(
      await members[0]!
        .list()
        .page()
        .then(({ items }) => items),
    ).toEqual([NO_KEY, 'a', 'Ü/{b}']);
    expect(
      await tenants
        .list({ prefix: 'a', query: 'count' })
        .page()
        .then(({ items }) => items),
    ).toEqual([{ key: 'a', result: 300 }]);
  });

  test('that throw leave nothing, and neither they nor queries create a tenant', async () => {
    const {
      members: [member],
    } = await tenantCluster(1);
    await expect(member!.of('new').addAndFail()).rejects.toThrow(RangeError);
    expect(await member!.of('new').texts()).toEqual([]);
    const tenant = member!.of('a');
    const outcomes = await Promise.allSettled([tenant.add('x'), tenant.addAndFail(), tenant.add('x'), tenant.add('y')]);
    expect(outcomes.map(({ status }) => status)).toEqual(['fulfilled', 'rejected', 'rejected', 'fulfilled']);
    await expect(tenant.read('DELETE FROM notes')).rejects.toMatchObject({ code: 'InvalidArgument' });
    await expect(tenant.run('DELETE FROM flotilla_migrations')).rejects.toMatchObject({ code: 'InvalidArgument' });
    expect([
      await tenant.texts(),
      await member!
        .list()
        .page()
        .then(({ items }) => items),
    ]).toEqual([['x', 'y'], ['a']]);
  });

  test("of one batch cannot undo each other, nor hide each other's broken references", async () => {
    const migrations = [...NOTES.migrations, 'CREATE TABLE links (note REFERENCES notes)'];
    const {
      members: [member],
    } = await tenantCluster(1, { migrations });
    const statusesOf = async (key: string, ...statements: string[]): Promise<string> => {
      const tenant = member!.of(key);
      await tenant.add('first');
      const outcomes = await Promise.allSettled(statements.map((sql) => tenant.run(sql)));
      return `${outcomes.map(({ status }) => status[0]).join('')} ${await tenant.count()}`;
    };
    const [link, note] = ['INSERT INTO links VALUES (7)', 'INSERT INTO notes (id) VALUES (7)'];
    expect(await statusesOf('a', 'SELECT 1', `SAVEPOINT s; ${note}`, 'ROLLBACK TO s')).toBe('ffr 2');
    expect(await statusesOf('b', 'SELECT 1', `PRAGMA defer_foreign_keys = ON; ${link}`, note)).toBe('frf 2');
    expect(await statusesOf('c', 'SELECT 1', note, 'INSERT OR ROLLBACK INTO notes (id) VALUES (7)')).toBe('ffr 2');
    await member!
      .of('d')
      .run('DROP TABLE links; CREATE TABLE links (note REFERENCES notes DEFERRABLE INITIALLY DEFERRED)');
    expect(await statusesOf('d', 'SELECT 1', link, note)).toBe('frf 2');
  });

  test('with one idempotency key are applied once', async () => {
    const {
      members: [member],
    } = await tenantCluster(1);
    const once = member!.of('a', { idempotencyKey: 'order 1' });
    expect([await once.add('x'), await once.add('x'), await once.count()]).toEqual([1, 1, 1]);
    expect(() => member!.of('é'.repeat(41))).toThrow(expect.objectContaining({ code: 'LimitExceeded' }));
  });

  test('with large arguments and results, side by side, all get their answers', async () => {
    const commands = { ...NOTES.commands, add: (_db: unknown, text: unknown) => text as number };
    const {
      members: [member],
    } = await tenantCluster(1, { commands });
    const texts = Array.from({ length: 12 }, (_, at) => `${at}`.padEnd(900_000, '.'));
    expect(
      (await Promise.all(texts.map((text) => member!.of('a', PATIENT).add(text)))).map((text) => `${text}`.slice(0, 3)),
    ).toEqual(texts.map((text) => text.slice(0, 3)));
    await member!.of('b').fill(6_000);
    await expect(member!.of('b').texts()).rejects.toMatchObject({ code: 'LimitExceeded' });
  });
});

describe('a tenant at its limit', () => {
  test('refuses to grow, and can still delete and then add again', async () => {
    const {
      members: [member],
    } = await tenantCluster(1, { tenantBytesMax: 262_144 });
    const tenant = member!.of('a');
    await expect(tenant.fill(10_000)).rejects.toMatchObject(refused('QuotaExceeded'));
    await until(
      'it is full',
      () =>
        tenant.fill(1).then(
          () => false,
          ({ code }) => code === 'QuotaExceeded',
        ),
      { everyMs: 0 },
    );
    await member!.of('b').fill(10);
    await tenant.run('DELETE FROM notes WHERE id % 2 = 0');
    await tenant.fill(10);
  });

  test('grows through the trigger of a delete, but only to twice its limit', async () => {
    const { members } = await tenantCluster(1, { tenantBytesMax: 262_144 });
    const tenant = members[0]!.of('a');
    await tenant.run(`CREATE TABLE audit (note); INSERT INTO notes (id) VALUES (1), (2);
      CREATE TRIGGER noted AFTER DELETE ON notes BEGIN INSERT INTO audit VALUES (zeroblob(300000)); END`);
    await tenant.run('DELETE FROM notes WHERE id = 1');
    await expect(tenant.run('DELETE FROM notes')).rejects.toMatchObject(refused('QuotaExceeded'));
  });
});

describe('a migration', () => {
  const migrations = [
    ...NOTES.migrations,
    "CREATE UNIQUE INDEX by_letter ON notes (lower(text)); ALTER TABLE notes ADD seen DEFAULT 'no'",
  ];

  test('runs at first use, and one that fails for a tenant stops only that one', async () => {
    const { members, at, start, reports } = await tenantCluster(1);
    for (const [key, text] of [
      ['used', 'a'],
      ['idle', 'a'],
      ['bad', 'a'],
      ['bad', 'A'],
    ])
      await members[0]!.of(key).add(text);
    const member = await start(0, { migrations });
    expect(await member.of('used').read('SELECT seen FROM notes')).toEqual([{ seen: 'no' }]);
    await expect(member.of('bad').add('b')).rejects.toMatchObject(refused('InvalidConfig'));
    expect(await reports()).toMatchObject([{ count: 3, unmigrated: 2, failedCount: 1, failed: [{ key: 'bad' }] }]);
    await expect(member.migrateAll()).rejects.toMatchObject({ code: 'InvalidConfig' });
    expect(await reports()).toMatchObject([{ unmigrated: 1 }]);
    await until('the failure is saved', () => globSync(at('0/machines/*/failed-migrations')).length > 0);
    await start(0, { migrations });
    await until('the failure is known again', async () => (await reports())[0]?.failed[0]?.key === 'bad');
    const old = await start(0);
    expect(await reports()).toMatchObject([{ failedCount: 0 }]);
    expect([await old.of('bad').texts(), await old.of('idle').add('b')]).toEqual([['a', 'A'], 2]);
    const edited = `-- flotilla: edited\nDELETE FROM notes WHERE text = 'A'; ${migrations[1]}`;
    const mended = await start(0, { migrations: migrations.with(1, edited) });
    expect([await mended.of('bad').texts(), await mended.of('used').texts()]).toEqual([['a'], ['a']]);
    expect(await (await start(0, { migrations })).of('bad').texts()).toEqual(['a']);
  });

  test('that fails on an empty database keeps its member from starting', async () => {
    const options = {
      ...NOTES,
      numGroups: 1,
      folder: 'unused',
      listen: 'ws://127.0.0.1:1',
      migrations: ['CREATE TABLE'],
    };
    await expect(replicateSqlite(options)).rejects.toMatchObject({ code: 'InvalidConfig' });
  });
});

describe('a copy', () => {
  test('is one moment of a tenant that changes, and becomes another tenant', async () => {
    const { members, at, filesOf } = await tenantCluster(3);
    const tenant = members[0]!.of('a', PATIENT);
    await tenant.fill(3_000);
    const load = { isOn: true };
    const changing = (async () => {
      while (load.isOn) await tenant.run('UPDATE notes SET text = randomblob(900) WHERE id % 5 = 0');
    })();
    await members[1]!.copyTo(at('a.sqlite'), { key: 'a' }).finally(() => (load.isOn = false));
    await changing;
    const file = new DatabaseSync(at('a.sqlite'));
    expect(file.prepare('PRAGMA integrity_check').get()).toEqual({ integrity_check: 'ok' });
    file.close();
    await expect(members[1]!.copyTo(at('a.sqlite'), { key: 'a' })).rejects.toMatchObject({ code: 'InvalidArgument' });
    await members[2]!.of('b').add('replaced');
    await members[2]!.copyFrom(at('a.sqlite'), { key: 'b' });
    expect([await members[0]!.of('b').add('next'), await members[0]!.of('b').count()]).toEqual([3_001, 3_001]);
    for (const key of ['a', 'b'])
      await until(
        'all copies are equal',
        () => new Set(filesOf(key).map((path) => readFileSync(path, 'hex'))).size === 1,
      );
  });

  test('of a tenant above its limit can take its place again', async () => {
    const { members, start, at } = await tenantCluster(1);
    await members[0]!.of().fill(100);
    const member = await start(0, { tenantBytesMax: 163_840 });
    await member.copyTo(at('copy'));
    await member.copyFrom(at('copy'));
    await expect(member.copyFrom(at('copy'), { key: 'other' })).rejects.toMatchObject(refused('QuotaExceeded'));
  });

  test('from a file of another program gets the migrations that it lacks, and a bad file changes nothing', async () => {
    const {
      members: [member],
      at,
    } = await tenantCluster(1, { migrations: [...NOTES.migrations, 'ALTER TABLE notes ADD seen'] });
    const file = new DatabaseSync(at('own.db'));
    file.exec(
      `PRAGMA page_size = 1024; PRAGMA journal_mode = PERSIST; ${NOTES.migrations[0]}; INSERT INTO notes VALUES (7, 'old')`,
    );
    file.close();
    await member!.copyFrom(at('own.db'), { key: 'a', baseline: 1 });
    const whole = readFileSync(at('own.db'));
    for (const bytes of [gzipSync(whole), whole.subarray(0, 1_500), whole.subarray(0, -1), Buffer.alloc(0)]) {
      writeFileSync(at('bad.db'), bytes);
      await expect(member!.copyFrom(at('bad.db'), { key: 'a', baseline: 1 })).rejects.toMatchObject(
        refused('InvalidArgument'),
      );
    }
    // Without its baseline, the first migration fails.
    await expect(member!.copyFrom(at('own.db'), { key: 'a' })).rejects.toMatchObject(refused('InvalidArgument'));
    writeFileSync(at('own.db-wal'), 'the last commits');
    writeFileSync(at('gone.db-wal'), 'the commits of another file');
    await expect(member!.copyTo(at('gone.db'), { key: 'a' })).rejects.toMatchObject(refused('InvalidArgument'));
    symlinkSync(at('own.db'), at('link.db'));
    const throughLink = member!.copyFrom(at('link.db'), { key: 'a', baseline: 1 });
    await expect(throughLink).rejects.toMatchObject(refused('InvalidArgument'));
    expect(await member!.of('a').read('SELECT * FROM notes')).toEqual([{ id: 7, text: 'old', seen: null }]);
  });
});

test('an erasure leaves no deleted row in any file, also an open one, and after auto_vacuum or a partial rollback', async () => {
  const { members, client, at } = await tenantCluster(1, { numGroups: 1 });
  const rows = 'WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 3000)';
  const fill = `${rows} INSERT INTO notes SELECT i, (i * 7919 % 3001) || iif(i % 2, ' secret ', ' public ') FROM n;
                UPDATE notes SET text = text || hex(zeroblob(id * 31 % 97))`;
  const source = new DatabaseSync(at('source'));
  source.exec(`PRAGMA auto_vacuum = FULL; ${NOTES.migrations[0]}; ${fill}`);
  source.close();
  await members[0]!.copyFrom(at('source'), { key: 'copied', baseline: 1 });
  await members[0]!.of('written', PATIENT).run(fill);
  const undone = 'SAVEPOINT s; UPDATE notes SET text = text || hex(zeroblob(200)); ROLLBACK TO s';
  for (const sql of [fill, 'CREATE TABLE old AS SELECT zeroblob(200000)', 'DROP TABLE old', undone])
    await members[0]!.of('undone', PATIENT).run(sql);
  for (const key of ['copied', 'written', 'undone']) {
    await members[0]!.of(key, PATIENT).run('DELETE FROM notes WHERE id % 2');
    expect(await members[0]!.of(key).read('SELECT * FROM pragma_integrity_check')).toEqual([{ integrity_check: 'ok' }]);
  }
  for (const [kind, options] of ['', ", content=''", ', content=notes, content_rowid=id'].entries()) {
    const [tenant, row] = [members[0]!.of(`words-${kind}`), "1, 'a secretword'"];
    await tenant.run(
      `CREATE VIRTUAL TABLE "my words" USING fts5(text${options}); CREATE VIRTUAL TABLE terms USING fts5vocab("my words", row)`,
    );
    await tenant.run(`INSERT INTO "my words" (rowid, text) VALUES (${row}), (2, 'kept')`);
    await tenant.run(
      kind === 0
        ? 'DELETE FROM "my words" WHERE rowid = 1'
        : `INSERT INTO "my words" ("my words", rowid, text) VALUES ('delete', ${row})`,
    );
  }
  expect(await client.admin.erase()).toEqual({ missed: [] });
  for (const kind of [0, 1, 2])
    expect(await members[0]!.of(`words-${kind}`).read(`SELECT rowid FROM "my words" ('kept')`)).toHaveLength(1);
  // An open WAL has no name.
  const open = globSync('/proc/self/fd/*').filter((path) => existsSync(path) && readlinkSync(path).startsWith(at('0')));
  const files = [...globSync(at('0/**')), ...open].filter((path) => statSync(path).isFile());
  expect(files.filter((path) => / secret |secretword/.test(readFileSync(path, 'latin1')))).toEqual([]);
});

test('vacuum gives back the free pages on all members, and loses no command that comes meanwhile', async () => {
  const { members, filesOf } = await tenantCluster(3);
  const tenant = members[0]!.of('a', { timeoutMs: 60_000 });
  await tenant.fill(6_000);
  await tenant.run('DELETE FROM notes WHERE id % 3 > 0');
  const adding = Promise.all(
    members.map(async (member, at) => {
      for (let count = 0; count < 10; count++) await member.of('a', { timeoutMs: 60_000 }).add(`${at} ${count}`);
    }),
  );
  const { bytesBefore, bytes } = await members[1]!.vacuum('a');
  await adding;
  expect(bytes).toBeLessThan(bytesBefore / 2);
  expect([await tenant.count(), await tenant.read('PRAGMA integrity_check')]).toEqual([
    2_030,
    [{ integrity_check: 'ok' }],
  ]);
  await until('all files have shrunk', () => filesOf('a').every((path) => statSync(path).size < bytesBefore / 2));
  await expect(members[0]!.vacuum('missing')).rejects.toMatchObject(refused('InvalidArgument'));
});
