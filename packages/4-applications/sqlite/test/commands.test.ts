import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import type { Database } from '../src/sqlite-api.js';
import { openTenant, type Run } from './open-tenant.js';

const allRows: Run = (db) => db.prepare('SELECT * FROM t', { readBigInts: true }).all();
const insert = (value: string) => (db: Database) => db.prepare('INSERT INTO t VALUES (?)').run(value);

test('a tenant stores what the command saw, whatever it took from chance, time and triggers', async () => {
  const schema = `CREATE TABLE t (a, b DEFAULT (hex(randomblob(8))), c DEFAULT (datetime('subsec'))); -- a comment;
    CREATE VIRTUAL TABLE words USING fts5(word);
    CREATE TRIGGER more AFTER INSERT ON t BEGIN INSERT INTO words VALUES (new.b); UPDATE t SET b = b || random(); END;`;
  const { command, query } = await openTenant(schema);
  const seen = command((db) => {
    db.exec("INSERT INTO t (a) VALUES (last_insert_rowid()), (julianday()), (CURRENT_TIMESTAMP), (strftime('%f'))");
    db.prepare('INSERT INTO t (a) VALUES (:a), (julianday(?)) RETURNING b').get({ a: Math.random() }, 'NOW');
    return allRows(db);
  });
  expect(query(allRows)).toEqual(seen);
});

test('every value reaches the table unchanged', async () => {
  const { command, query } = await openTenant('CREATE TABLE t (a); INSERT INTO t VALUES (0)');
  const numbers = fc.double({ noNaN: true });
  const integers = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
  const values = fc.oneof(
    fc.constantFrom(null, '\uFEFFa', '', new Uint8Array(0)),
    numbers,
    integers,
    fc.string({ unit: 'grapheme' }),
    fc.uint8Array(),
  );
  await fc.assert(
    fc.property(values, (a) => {
      command((db) => db.prepare('UPDATE t SET a = ?').run(a));
      expect(query(allRows)).toEqual([{ a }]);
    }),
  );
});

test('a command that throws changes nothing, and one that catches an error of SQL keeps the rest', async () => {
  const { command, rows } = await openTenant('CREATE TABLE t (a UNIQUE)');
  expect(() => command((db) => ['a', 'a'].map((each) => insert(each)(db)))).toThrow('UNIQUE');
  command((db) => expect(() => db.exec("INSERT OR FAIL INTO t VALUES ('b'), ('b')")).toThrow('UNIQUE'));
  expect(rows()).toEqual([{ a: 'b' }]);
});

test("what would leave the command or change Flotilla's own tables is refused, and changes nothing", async () => {
  const { command, query, rows } = await openTenant('CREATE TABLE t (a); CREATE INDEX by_day ON t (date(a))');
  const refused = [
    '/* first */ commit',
    'PRAGMA foreign_keys = OFF',
    'BEGIN',
    'VACUUM',
    'PRAGMA optimize',
    'EXPLAIN PRAGMA foreign_keys = OFF',
    'DROP TABLE main.FLOTILLA_MIGRATIONS',
    'DELETE FROM flotilla_migrations',
    'INSERT INTO flotilla_migrations VALUES (?, ?)',
    'ALTER TABLE flotilla_migrations ADD more',
    'CREATE UNIQUE INDEX once ON flotilla_migrations (sql)',
    'CREATE TEMP VIEW flotilla_migrations AS SELECT 1; DROP VIEW flotilla_migrations',
    'CREATE TRIGGER wipe AFTER INSERT ON t BEGIN DELETE FROM flotilla_migrations; END',
    'INSERT INTO t VALUES (1)\0',
  ];
  for (const sql of refused) expect(() => command((db) => db.exec(sql)), sql).toThrow('InvalidArgument');
  expect(() => command(async (db) => insert('a')(db))).toThrow('must be synchronous');
  expect(() => insert('a')(command((db) => db) as Database)).toThrow('only until');
  expect(() => query(insert('a'))).toThrow('only a command');
  expect(rows()).toEqual([]);
  command((db) => db.exec("INSERT INTO t VALUES ('or rollback; total_changes()')"));
  command((db) => db.exec('CREATE TABLE u AS SELECT sql FROM flotilla_migrations; INSERT INTO t SELECT sql FROM u'));
});

test('ambiguous names of parameters are refused each time', async () => {
  const { command } = await openTenant('CREATE TABLE t (a, b)');
  const run: Run = (db) => db.prepare('INSERT INTO t VALUES (:a, $a)').run({ a: 1 });
  const bySql: Run = (db) => db.sql.exec('INSERT INTO t VALUES (:a, $a)', { a: 1 });
  for (const each of [run, run, bySql])
    expect(() => command(each)).toThrow(expect.objectContaining({ code: 'InvalidArgument' }));
});

test('one command creates and fills a full-text index', async () => {
  const { command, query } = await openTenant('CREATE TABLE t (a)');
  command((db) => db.exec("CREATE VIRTUAL TABLE words USING fts5(a); INSERT INTO words VALUES ('a')"));
  expect(query((db) => db.prepare("SELECT * FROM words('a')").all())).toEqual([{ a: 'a' }]);
});

test('a full-text index that lacks a row of its content fails the command, and not the tenant', async () => {
  const { command, rows } = await openTenant(
    'CREATE TABLE t (a); CREATE VIRTUAL TABLE words USING fts5(a, content = t)',
  );
  expect(() => command((db) => db.exec("INSERT INTO t VALUES ('a'); DELETE FROM words"))).toThrow('malformed');
  command(insert('b'));
  expect(rows()).toEqual([{ a: 'b' }]);
});

test('a command that returns anything with a method then changes nothing', async () => {
  const { command, rows } = await openTenant('CREATE TABLE t (a)');
  // oxlint-disable-next-line unicorn/no-thenable -- Such values are the subject.
  const name: string = 'then';
  const method = { value: () => undefined };
  const getter = { get: () => expect.unreachable('a getter that throws') };
  for (const [target, then] of [
    [{}, method],
    [() => 1, method],
    [{}, getter],
  ] as const) {
    expect(() => command((db) => (insert('a')(db), Object.defineProperty(target, name, then)))).toThrow(
      /synchronous|getter/,
    );
  }
  expect(rows()).toEqual([]);
});

test('a boolean is stored as an integer, on every runtime', async () => {
  const { command, rows } = await openTenant('CREATE TABLE t (a, b)');
  command((db) => db.prepare('INSERT INTO t VALUES (:a, typeof(?))').run({ a: false }, true));
  expect(rows()).toEqual([{ a: 0, b: 'integer' }]);
});

test('an iterator survives a change of the schema, and ends with its function', async () => {
  const { command, query } = await openTenant('CREATE TABLE t (a); INSERT INTO t VALUES (1), (2)');
  command((db) => {
    for (const { a } of db.prepare<{ a: number }>('SELECT a FROM t').iterate())
      db.exec(`CREATE TABLE u${a} (a); DROP TABLE u${a}`);
  });
  const rows = query((db) => {
    const iterator = db.prepare('SELECT a FROM t').iterate();
    iterator.next();
    return iterator;
  });
  expect(() => rows.next()).toThrow('only until');
  command((db) => db.exec('DROP TABLE t'));
});

test('a deferred foreign key is checked at the end of each command', async () => {
  const { exec, rows } = await openTenant(`CREATE TABLE p (id PRIMARY KEY);
    CREATE TABLE t (a REFERENCES p DEFERRABLE INITIALLY DEFERRED); CREATE TABLE u (a REFERENCES p)`);
  const defer = 'PRAGMA defer_foreign_keys = ON';
  exec('INSERT INTO t VALUES (1); INSERT INTO p VALUES (1)');
  exec(`${defer}; INSERT INTO u VALUES (2); INSERT INTO p VALUES (2)`);
  for (const sql of [
    'INSERT INTO t VALUES (3)',
    'DELETE FROM p WHERE id = 1',
    `${defer}; INSERT INTO u VALUES (3)`,
    'INSERT INTO u VALUES (3); INSERT INTO p VALUES (3)',
  ])
    expect(() => exec(sql), sql).toThrow('FOREIGN KEY');
  expect(rows()).toEqual([{ a: 1 }]);
});

test('the present time is refused exactly where an index, a generated column or a CHECK would use it', async () => {
  const { exec, rows } = await openTenant(`CREATE TABLE t (a, b AS (a ->> 'at'), at DEFAULT (strftime('%s', 'now')));
    CREATE INDEX by_year ON t (strftime('%Y', b)); CREATE TABLE u (a CHECK (date(a) > 0), at DEFAULT (date('now')))`);
  exec(`INSERT INTO t (a) VALUES ('{"at": "2020-01-01", "note": "now"}'); INSERT INTO u (a) VALUES ('2020-01-01')`);
  for (const sql of [`INSERT INTO t (a) VALUES ('{"at": "now"}')`, "INSERT INTO u (a) VALUES ('NOW')"])
    expect(() => exec(sql), sql).toThrow('non-deterministic');
  expect(rows('SELECT b FROM t WHERE at > 0')).toEqual([{ b: '2020-01-01' }]);
});

test.for([
  ['a new statement', ''],
  ['a write that is refused', 'DELETE FROM flotilla_migrations'],
  ['a write with wrong parameters', 'INSERT INTO t VALUES (:a || $a)'],
] as const)('%s leaves no trace in the counters that a write sees', async ([, between]) => {
  const { exec, command, rows } = await openTenant('CREATE TABLE t (a); CREATE VIRTUAL TABLE words USING fts4(word)');
  for (const word of ['one', 'two']) exec(`INSERT INTO words VALUES ('${word}')`);
  command((db) => {
    db.exec('INSERT INTO t (rowid) VALUES (5), (6), (7)');
    try {
      db.prepare(between).all(...(between.includes('$') ? [{ a: 1 }] : []));
    } catch {
      // Only the counters matter.
    }
    db.exec("INSERT INTO t SELECT changes() || ' ' || last_insert_rowid()");
    db.exec('DELETE FROM t WHERE FALSE');
    db.exec('INSERT INTO t SELECT changes()');
  });
  expect(rows('SELECT a FROM t WHERE a NOT NULL')).toEqual([{ a: '3 7' }, { a: 0 }]);
});

const nestForEver: Run = (db) => db.transactionSync(() => [insert('new')(db), nestForEver(db)]);

test.for<[string, Run]>([
  ['is asynchronous', (db) => db.transactionSync(async () => void (await insert('new')(db), insert('more')(db)))],
  [
    'has rejected with a promise of another context',
    (db) => db.transactionSync(() => (db.exec('DELETE FROM t'), runInNewContext('Promise.reject(new Error())'))),
  ],
  [
    'has rejected while output has colours',
    (db) => {
      inspect.defaultOptions.colors = true;
      onTestFinished(() => void (inspect.defaultOptions.colors = false));
      return db.transactionSync(async () => db.exec('DELETE FROM t; ?'));
    },
  ],
  ['has rejected', (db) => db.transactionSync(async () => db.exec('DELETE FROM t; ?'))],
])('nothing is stored of a nested transaction that %s, although the command catches its error', async ([, run]) => {
  const { command, rows } = await openTenant("CREATE TABLE t (a); INSERT INTO t VALUES ('old')");
  command((db) => expect(() => run(db)).toThrow(Error));
  expect(rows()).toEqual([{ a: 'old' }]);
});

test.for<[string, Run]>([
  ['overflows the stack', nestForEver],
  [
    'has released its own savepoint',
    (db) => db.transactionSync(() => db.exec('DELETE FROM t; RELEASE flotilla_nested; ?')),
  ],
])('nothing is stored of a nested transaction that %s, whether or not it can be undone alone', async ([, run]) => {
  const { command, rows } = await openTenant("CREATE TABLE t (a); INSERT INTO t VALUES ('old')");
  let hasThrown = false;
  await Promise.allSettled([Promise.try(command, (db) => (expect(() => run(db)).toThrow(Error), (hasThrown = true)))]);
  expect([hasThrown, rows()]).toEqual([true, [{ a: 'old' }]]);
});

test('a nested transaction may return a promise that is fulfilled, or a query that has not run', async () => {
  const { command, rows } = await openTenant('CREATE TABLE t (a)');
  // oxlint-disable-next-line unicorn/no-thenable -- A query of Drizzle is one.
  const query = { then: () => undefined };
  command((db) => {
    void db.transactionSync(async () => (insert('first')(db), '<pending>'));
    db.transactionSync(() => (insert('second')(db), query));
  });
  expect(rows()).toEqual([{ a: 'first' }, { a: 'second' }]);
});

test('an R-tree is updated while its rows are read', async () => {
  const { command, rows } = await openTenant(
    'CREATE VIRTUAL TABLE t USING rtree(id, x0, x1); INSERT INTO t VALUES (1, 0, 1), (2, 0, 1)',
  );
  command((db) => {
    for (const { id } of db.prepare('SELECT id FROM t WHERE x0 < 5').iterate())
      db.prepare('UPDATE t SET x1 = 2 WHERE id = ?').run(id!);
  });
  expect(rows('SELECT x1 FROM t')).toEqual([{ x1: 2 }, { x1: 2 }]);
});
