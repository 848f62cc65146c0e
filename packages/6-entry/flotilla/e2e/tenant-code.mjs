// The code of the tenants in tenants.test.ts.
import { unit } from './tenant-unit.mjs';

export const migrations = [
  'CREATE TABLE calls (number INTEGER PRIMARY KEY, name UNIQUE, chance DEFAULT (randomblob(300)))',
  "ALTER TABLE calls ADD at; UPDATE calls SET at = datetime('subsec'); CREATE INDEX by_time ON calls (at)",
  'CREATE INDEX by_chance ON calls (chance)',
];

const counting = (count) => `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;

export const commands = {
  addAt: (db, atMs, name) => db.schedule(atMs, 'add', name),
  refuseSoon: (db, reason) => db.schedule(0, 'refuse', reason),
  refuse(_db, reason) {
    throw new Error(reason);
  },
  add: (db, name) => db.prepare('INSERT INTO calls (name) VALUES (?) RETURNING number').get(name).number,
  clear: (db) => db.exec('DELETE FROM calls'),
  addByRun: (db, name) => db.prepare('INSERT INTO calls (name) VALUES (?) RETURNING number').run(name).changes,
  /** No interruption reaches the recursion in a view. */
  spin: (db) => db.exec(`CREATE VIEW v AS ${counting(1e18)} SELECT count(*) FROM n; SELECT * FROM v`),
  fill: (db, count) => db.exec(`${counting(count)} INSERT INTO calls (name) SELECT hex(randomblob(16)) FROM n`),
  grow: (db, bytes) => db.prepare('INSERT INTO calls (chance) VALUES (randomblob(?))').run(bytes).changes,
  /** Needs no further space. Returns how often it was called. */
  rewrite: (db, bytes) =>
    db
      .prepare('UPDATE calls SET chance = randomblob(?), name = ifnull(name, 0) + 1 WHERE number = 1 RETURNING name')
      .get(bytes).name,
  /** It could fail halfway, so SQLite keeps the former pages in a temporary file. */
  renew: (db) => db.prepare('UPDATE calls SET name = lower(name), chance = randomblob(300)').run().changes,
};

export const queries = {
  changesOfConnection: (db) => db.prepare('SELECT total_changes() AS count').get().count,
  names: (db) =>
    db
      .prepare('SELECT name FROM calls ORDER BY number')
      .all()
      .map(({ name }) => name),
  count: (db) => db.prepare('SELECT count(*) AS count FROM calls').get().count,
  check: (db) => ({
    indexes: db.prepare("SELECT count(*) AS count FROM sqlite_schema WHERE name LIKE 'by%'").get().count,
    integrity: db.prepare('SELECT * FROM pragma_integrity_check').get().integrity_check,
  }),
  unit: () => unit,
  endless: (db) => db.prepare(`${counting(1e18)} SELECT count(*) FROM n`).get(),
  /** Has the number of rows from before and after a pause. */
  report: (db, ms) => [queries.count(db), queries.slow(db, ms) && queries.count(db)],
  /** Holds its thread, as a long statement does. */
  slow: (_db, ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
};
