import type { Database } from '../src/index.js';

export const NOTES = {
  migrations: ['CREATE TABLE notes (id INTEGER PRIMARY KEY, text UNIQUE)'],
  commands: {
    add: (db: Database, text: unknown) =>
      Number(db.prepare('INSERT INTO notes (text) VALUES (?)').run(text as string).lastInsertRowid),
    run: (db: Database, sql: string) => db.exec(sql),
    addAndFail(db: Database) {
      db.exec("INSERT INTO notes (text) VALUES ('undone')");
      throw new RangeError('refused');
    },
    /** Each row takes about a page. */
    fill: (db: Database, rows: number) =>
      db.exec(`WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
               INSERT INTO notes (text) SELECT randomblob(900) FROM n`),
  },
  queries: {
    texts: (db: Database) =>
      db
        .prepare<{ text: unknown }>('SELECT text FROM notes ORDER BY id')
        .all()
        .map(({ text }) => text),
    count: (db: Database) => db.prepare<{ count: number }>('SELECT count(*) AS count FROM notes').get()!.count,
    read: (db: Database, sql: string) => db.prepare(sql).all(),
    who: (db: Database) => [db.key, db.caller],
  },
};
