// The code of the members' databases. Their threads import it too, and the floors run it on plain SQLite.
import type { Database } from 'flotilla/sqlite';

export interface Issue {
  readonly owner: number;
  readonly title: string;
  readonly body: string;
}

/** What a tenant's database has in common with one of `node:sqlite`. */
interface Sql {
  exec(text: string): unknown;
  prepare(text: string): { run(...values: (number | string)[]): unknown; all(...values: number[]): unknown[] };
}

const OTHER_TABLES = 19;

function tableOf(name: string): string {
  return `CREATE TABLE ${name} (id INTEGER PRIMARY KEY, owner INTEGER, title TEXT, body TEXT);
    CREATE INDEX ${name}_owner ON ${name} (owner);`;
}

/** Each of the first 20 migrations makes a table and an index, and each later one adds a column. */
export function migrationsOf(count: number): string[] {
  const later = Array.from({ length: count - 1 }, (_, at) =>
    at < OTHER_TABLES ? tableOf(`t${at}`) : `ALTER TABLE t${at % OTHER_TABLES} ADD COLUMN c${at} TEXT`,
  );
  return [tableOf('issues'), ...later];
}

export const commands = {
  add(db: Sql): void {
    db.prepare("INSERT INTO issues (owner, title) VALUES (1, 'A new issue')").run();
  },
  insert(db: Sql, issues: readonly Issue[]): void {
    const insert = db.prepare('INSERT INTO issues (owner, title, body) VALUES (?, ?, ?)');
    for (const { owner, title, body } of issues) insert.run(owner, title, body);
  },
  fill(db: Sql, count: number, bytes: number): void {
    db.exec(`WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
      INSERT INTO issues (owner, title, body) SELECT i % 50, 'Title ' || i, hex(randomblob(${bytes / 2})) FROM n`);
  },
  setTimers(db: Database, count: number): void {
    for (let done = 0; done < count; done++) db.schedule(db.now, 'add');
  },
  sendMessages(db: Database, count: number, to: string): void {
    for (let done = 0; done < count; done++) db.send('team', to, 'add');
  },
};

export const queries = {
  count(db: Sql): number {
    const [{ count }] = db.prepare('SELECT coalesce(max(id), 0) AS count FROM issues').all() as [{ count: number }];
    return count;
  },
  last: (db: Sql, count: number): unknown[] => db.prepare('SELECT * FROM issues ORDER BY id DESC LIMIT ?').all(count),
};
