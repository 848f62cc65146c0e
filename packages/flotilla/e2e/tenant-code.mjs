// The code of the tenants in tenants.test.ts.
export const migrations = [
  'CREATE TABLE calls (number INTEGER PRIMARY KEY, name UNIQUE, chance DEFAULT (randomblob(300)))',
  "ALTER TABLE calls ADD at; UPDATE calls SET at = datetime('subsec'); CREATE INDEX by_time ON calls (at)",
];

const counting = (count) => `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${count})`;

export const commands = {
  add: (db, name) => db.prepare('INSERT INTO calls (name) VALUES (?) RETURNING number').get(name).number,
  addByRun: (db, name) => db.prepare('INSERT INTO calls (name) VALUES (?) RETURNING number').run(name).changes,
  fill: (db, count) => db.exec(`${counting(count)} INSERT INTO calls (name) SELECT hex(randomblob(16)) FROM n`),
};

export const queries = {
  names: (db) =>
    db
      .prepare('SELECT name FROM calls ORDER BY number')
      .all()
      .map(({ name }) => name),
  count: (db) => db.prepare('SELECT count(*) AS count FROM calls').get().count,
  /** Holds its thread, as a long statement does. */
  slow: (_db, ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
};
