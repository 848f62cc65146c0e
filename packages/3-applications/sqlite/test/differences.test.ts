import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { decodeEntry, encodeEntry } from '../src/deprecated-single-database/replica/entry.js';
import { otherRuntimesOf } from '../src/deprecated-single-database/runtimes/other-runtimes.js';
import { type SqliteRuntime, thisRuntime } from '../src/deprecated-single-database/runtimes/sqlite-runtime.js';
import { openReplica, type TestReplica } from './replicas.js';

const SCHEMA = 'CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1); CREATE TABLE u (a)';
const OLDER: SqliteRuntime = {
  name: 'SQLite 3.50.0 of Node 22.17.0',
  floatText: '0.3',
  functions: ['json_object', 'last_insert_rowid'],
};

/** Member 1 computes the entries, and has the given SQLite as far as member 2 knows. */
async function openPair(schema: string, authorsRuntime: SqliteRuntime | null = thisRuntime()) {
  const [author, other] = [await openReplica(schema), await openReplica(schema, { member: 2 })];
  const registration = author.register(new Map(authorsRuntime === null ? [] : [[1, authorsRuntime]]));
  for (const { apply, machine } of [author, other]) {
    apply(registration);
    await machine.checkpoint(Uint8Array.of(1));
  }
  const write = (sql: string): Uint8Array => {
    const { data } = author.propose((db) => db.exec(sql));
    author.apply(data);
    return data;
  };
  return { author, other, write };
}

function stopAt(replica: TestReplica, entry: Uint8Array) {
  expect(() => replica.apply(entry)).toThrow('StorageCorrupt');
  return replica.machine.differences.current!;
}

test('a replica passes an entry that differs only after others agree, and then the author stops', async () => {
  const { author, other, write } = await openPair(SCHEMA);
  author.edit('UPDATE t SET a = 5');
  const entries = ['UPDATE t SET a = a + 1', 'INSERT INTO u VALUES (1)'].map(write);
  const difference = stopAt(other, entries[0]!);
  await other.reopen();
  expect(stopAt(other, entries[0]!)).toEqual({ ...difference, kind: 'plain', author: 1 });
  other.machine.differences.agree(difference);
  await other.reopen();
  for (const data of entries) other.apply(data);
  expect([other.rows(), other.rows('SELECT * FROM u')]).toEqual([[{ a: 2 }], [{ a: 1 }]]);
  stopAt(author, other.propose(() => undefined).data);
});

test.for([
  ['plain', 'only a value differs', 5, 'UPDATE t SET a = a + 1', thisRuntime()],
  ['unsure', 'a statement fails here', 5, 'INSERT INTO t VALUES (1)', thisRuntime()],
  ['unsure', 'the SQLite of the author is not known', 5, 'UPDATE t SET a = a + 1', null],
  ['runtime', 'the author has another SQLite', 5, 'UPDATE t SET a = a + 1', OLDER],
] as const)('a difference is of the kind %s if %s', async ([kind, , value, sql, runtime]) => {
  const { author, other, write } = await openPair(SCHEMA, runtime);
  author.edit(`UPDATE t SET a = ${value}`);
  expect(stopAt(other, write(sql)).kind).toBe(kind);
});

test('a statement that had failed for its caller is not stored without an operator', async () => {
  const { author, other } = await openPair(SCHEMA);
  author.edit('UPDATE t SET a = 5');
  const { data } = author.propose((db) => expect(() => db.exec('INSERT INTO t VALUES (5)')).toThrow('UNIQUE'));
  expect(stopAt(other, data).kind).toBe('unsure');
});

test('a chosen copy passes all entries of the other one, and keeps no half of a command', async () => {
  const { author, other, write } = await openPair(SCHEMA);
  author.edit('UPDATE t SET a = 5');
  const scripts = ["INSERT INTO u VALUES ('debit'); INSERT INTO t VALUES (1)", 'INSERT INTO u SELECT max(a) FROM t'];
  const entries = [
    ...scripts.map(write),
    ...author.migrate(['DROP TABLE u; UPDATE t SET a = 7 WHERE a = 5; INSERT INTO t VALUES (5)']),
  ];
  const { version } = stopAt(other, entries[0]!);
  writeFileSync(other.machine.notes.pathOf('keep-copy', version), '');
  await other.reopen();
  for (const data of entries.slice(0, 2)) other.apply(data);
  expect(other.rows('SELECT * FROM u')).toEqual([{ a: 1 }]);
  other.edit('INSERT INTO t VALUES (5), (7)');
  other.apply(entries[2]!);
  expect(other.rows('SELECT * FROM u')).toEqual([{ a: 1 }]);
});

test('a rehearsal finds the commands that differ, and changes nothing', async () => {
  const { author, other } = await openPair(SCHEMA);
  other.edit('DROP TABLE u');
  const { change } = decodeEntry(author.propose((db) => db.exec('DELETE FROM t; DELETE FROM u')).data);
  expect(other.machine.file.replica.rehearse(change)).toMatchObject([{ command: 0, isFailure: true }]);
  const [migration] = author.migrate(['PRAGMA foreign_keys = OFF; DROP TABLE t']);
  expect(other.machine.file.replica.rehearse(decodeEntry(migration!).change)).toEqual([]);
  expect(other.rows()).toEqual([{ a: 1 }]);
});

test.for(['INSERT INTO u VALUES (abs(1))', 'INSERT INTO t VALUES (2)', 'INSERT INTO u SELECT sum(a) FROM t'])(
  'a write is refused if another member lacks one of its functions: %s',
  async (sql) => {
    const { propose } = await openReplica(`${SCHEMA}; CREATE INDEX i ON t (lower(a))`);
    const others = otherRuntimesOf(new Map([[2, OLDER]]));
    expect(propose((db) => db.exec(sql), others).result).toMatchObject({ reason: { code: 'IncompatibleVersion' } });
    expect(propose((db) => db.exec('INSERT INTO u VALUES (json_object())'), others).result.status).toBe('fulfilled');
  },
);

const AUDIT = `CREATE TABLE t (a); CREATE TABLE audit (id INTEGER PRIMARY KEY, text, note);
  CREATE TRIGGER noted AFTER INSERT ON t BEGIN INSERT INTO audit (text, note) VALUES ('price ' || new.a, 'v1.5'); END`;

/** The author stores `theirs`, and the other replica computes `own`, as if they had two versions of SQLite. */
async function withOtherDigits(schema: string, theirs: string, own: string) {
  const { author, other } = await openPair(schema, OLDER);
  const scriptOf = (text: string): string[] => [
    `INSERT INTO t VALUES ('${text}')`,
    'INSERT INTO t SELECT changes() || last_insert_rowid()',
  ];
  const others = { ...otherRuntimesOf(new Map([[2, OLDER]])), checkFunctions: () => undefined };
  const entry = decodeEntry(author.propose((db) => db.exec(scriptOf(theirs).join(';')), others).data);
  const commands = entry.change.kind === 'commands' ? entry.change.commands : [];
  const change = {
    kind: 'commands',
    commands: commands.map((each) => ({ ...each, statements: scriptOf(own) })),
  } as const;
  return { other, data: encodeEntry({ ...entry, change }) };
}

test.for([
  ['0.3', '0.30000000000000004'],
  ['-1.2345678901234568e+17 or 1000000000000000.0', '-1.23456789012346e+17 or 1.0e+15'],
] as const)("a replica stores the author's %s, where its own SQLite writes %s", async ([theirs, own]) => {
  const { other, data } = await withOtherDigits(AUDIT, theirs, own);
  other.apply(data);
  expect(other.rows('SELECT a, text FROM t, audit WHERE t.rowid = 1 AND id = 1')).toEqual([
    { a: theirs, text: `price ${theirs}` },
  ]);
});

test.for([
  ['in more than its last digits', AUDIT, '0.3001'],
  ['beside the number', AUDIT, '0.30000000000000004 €'],
  [
    'and a trigger would notice the correction',
    `${AUDIT}; CREATE TRIGGER again AFTER UPDATE ON t BEGIN DELETE FROM audit; END`,
    '0.30000000000000004',
  ],
] as const)('a replica stops if a text differs %s', async ([, schema, own]) => {
  const { other, data } = await withOtherDigits(schema, '0.3', own);
  stopAt(other, data);
});

test.for(['fts5', 'fts4'])('a replica notices other digits in a table of %s', async (module) => {
  const schema = `CREATE VIRTUAL TABLE t USING ${module}(a)`;
  const alike = await withOtherDigits(schema, '0.3', '0.3');
  alike.other.apply(alike.data);
  expect(alike.other.rows('SELECT a FROM t WHERE rowid = 1')).toEqual([{ a: '0.3' }]);
  const { other, data } = await withOtherDigits(schema, '0.3', '0.30000000000000004');
  stopAt(other, data);
});

test('a replica notices that it changes a full-text row which the author has left as it was', async () => {
  const { author, other } = await openPair("CREATE VIRTUAL TABLE t USING fts5(a); INSERT INTO t VALUES ('0.3')", OLDER);
  other.edit("UPDATE t SET a = '0.30000000000000004'");
  const others = otherRuntimesOf(new Map([[2, OLDER]]));
  stopAt(other, author.propose((db) => db.exec("UPDATE t SET a = '0.3'"), others).data);
});

test('comparing full-text tables changes no counter, and lets a command drop one', async () => {
  const { author, other } = await openPair('CREATE VIRTUAL TABLE t USING fts4(a)', OLDER);
  const others = { ...otherRuntimesOf(new Map([[2, OLDER]])), checkFunctions: () => undefined };
  const seen: unknown[] = [];
  const { data } = author.propose((db) => {
    db.exec("INSERT INTO t VALUES ('a'), ('b'), ('c')");
    seen.push(db.prepare('SELECT changes() AS count, last_insert_rowid() AS id').get());
    db.exec('DROP TABLE t; CREATE TABLE t (a)');
  }, others);
  other.apply(data);
  expect([seen, other.rows("SELECT name FROM sqlite_schema WHERE name GLOB 't*'")]).toEqual([
    [{ count: 3, id: 3 }],
    [{ name: 't' }],
  ]);
});

test('entries have no texts while a member may run release 0.7', () => {
  const runtimes = new Map<number, SqliteRuntime | undefined>([[2, OLDER]]);
  expect([otherRuntimesOf(runtimes), otherRuntimesOf(runtimes.set(3, undefined))]).toMatchObject([
    { needFloatTexts: true },
    { needFloatTexts: false },
  ]);
});

test('a replica that was outvoted does not open again until it has a new copy', async () => {
  const { author, other } = await openPair(SCHEMA);
  author.machine.differences.outvoted(author.machine.position, 3);
  author.machine.differences.current = undefined;
  await expect(author.reopen()).rejects.toThrow('StorageCorrupt');
  expect([author.machine.differences.current, author.machine.isDamaged]).toMatchObject([{ version: 3 }, false]);
  await author.machine.restore(other.machine.snapshot().read());
  await author.reopen();
});

test.for([
  ['runtime', 3_050_000],
  ['plain', undefined],
] as const)(
  'an entry of release 0.7 gives the kind %s, by the SQLite that last wrote the file',
  async ([kind, number]) => {
    const { author, other, write } = await openPair(SCHEMA, null);
    await other.machine.close();
    other.machine.notes.remove('former-sqlite');
    const file = readFileSync(other.machine.file.path);
    if (number !== undefined) file.writeUInt32BE(number, 96);
    writeFileSync(other.machine.file.path, file);
    await other.reopen();
    await other.machine.checkpoint(Uint8Array.of(2));
    await other.reopen();
    author.edit('UPDATE t SET a = 5');
    expect(stopAt(other, write('UPDATE t SET a = a + 1')).kind).toBe(kind);
  },
);
