// An application as the guide writes it: 20 tables with an index each, and one Drizzle. Threads and workerd import it
// too.
import { desc, eq, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import type { Database } from 'flotilla/sqlite';

const TABLES = ['people', 'issues', ...Array.from({ length: 18 }, (_, number) => `other${number}`)];
const BODY = 'Some words. '.repeat(12);
/** What the empty tables and their indexes take, with the people and the first issues. */
const BASE_KIB = 190;
export const PEOPLE = 10;

const columns = () => ({
  id: integer().primaryKey(),
  owner: integer(),
  title: text().notNull(),
  state: text().notNull().default('open'),
  total: integer().notNull().default(0),
  body: text(),
  at: integer(),
});
const [people, issues] = [sqliteTable('people', columns()), sqliteTable('issues', columns())];

export const migrations: string[] = [
  TABLES.map(
    (name) => `CREATE TABLE ${name} (id INTEGER PRIMARY KEY, owner INTEGER REFERENCES people (id), title TEXT NOT NULL,
      state TEXT NOT NULL DEFAULT 'open', total INTEGER NOT NULL DEFAULT 0, body TEXT, at INTEGER);
      CREATE INDEX ${name}_owner ON ${name} (owner, at)`,
  ).join(';'),
];

let current: Database;
const kept = drizzle({
  get sql() {
    return current.sql;
  },
});

function orm(db: Database): typeof kept {
  current = db;
  return kept;
}

function insertRows(db: Database, table: string, count: number, bytes: number): void {
  db.sql.exec(`WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${count})
    INSERT INTO ${table} (owner, title, body, at) SELECT 1, 'Title ' || i, hex(randomblob(${bytes / 2})), i FROM n`);
}

function checkPerson(db: Database, id: number): void {
  if (orm(db).select().from(people).where(eq(people.id, id)).get() === undefined) throw new Error('no such person');
}

export const commands = {
  /** The last index comes after the rows, as from a later migration. */
  fill(db: Database, kib: number): void {
    insertRows(db, 'people', PEOPLE, 20);
    insertRows(db, 'issues', 60, 140);
    insertRows(db, 'other0', Math.max(1, kib - BASE_KIB), 960);
    db.sql.exec('CREATE INDEX people_title ON people (title)');
  },
  add(db: Database, owner: number): number {
    checkPerson(db, owner);
    orm(db)
      .update(people)
      .set({ total: sql`total + 1` })
      .where(eq(people.id, owner))
      .run();
    return orm(db).insert(issues).values({ owner, title: 'A new issue', body: BODY, at: db.now }).returning().get().id;
  },
};

export const queries = {
  list(db: Database, person: number): object[] {
    checkPerson(db, person);
    const { id, title, state, owner, at } = issues;
    return orm(db).select({ id, title, state, owner, at }).from(issues).orderBy(desc(id)).limit(50).all();
  },
};

/** The sizes of tenants differ by up to 32 KiB from their mean. */
export function kibOf(tenant: number, meanKib: number): number {
  return meanKib + 4 * (tenant % 17) - 32;
}
