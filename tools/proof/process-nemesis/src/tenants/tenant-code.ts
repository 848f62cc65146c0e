// The code of the tenants. The threads of each member import this file.
import type { Database } from '@flotilla/sqlite';

/** Nothing in the schema refuses a second row with the same name, so a command that is applied twice shows. */
export const migrations: readonly string[] = [
  `CREATE TABLE calls (number INTEGER PRIMARY KEY, name TEXT NOT NULL, chance DEFAULT (randomblob(100)));
   CREATE INDEX by_chance ON calls (chance);
   CREATE TABLE bulk (place INTEGER PRIMARY KEY, bytes BLOB NOT NULL)`,
];

const COUNT = 'SELECT count(*) AS count FROM calls';

export const commands = {
  /** Returns the number of calls so far. It first replaces `pages` pages of other data, which may grow or shrink. */
  add(db: Database, name: string, pages: number): number {
    if (pages > 0) {
      db.exec('DELETE FROM bulk');
      const insert = db.prepare('INSERT INTO bulk (bytes) VALUES (randomblob(4000))');
      for (let page = 0; page < pages; page++) insert.run();
    }
    db.prepare('INSERT INTO calls (name) VALUES (?)').run(name);
    return countOf(db);
  },
};

export const queries = {
  count: (db: Database): number => countOf(db),
  names: (db: Database): string[] =>
    db
      .prepare<{ name: string }>('SELECT name FROM calls ORDER BY number')
      .all()
      .map(({ name }) => name),
};

function countOf(db: Database): number {
  return db.prepare<{ count: number }>(COUNT).get()?.count ?? 0;
}
