// The database of one team. The members import this module, and so do their threads. The page imports only its type.
import { desc, eq, lt, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import type { Database, DatabaseEffectContext } from 'flotilla/sqlite';
import type { user } from './user.ts';

type Db = Database<{ commands: typeof commands; effects: typeof effects }, { user: typeof user }>;

export const people = sqliteTable('people', { name: text().primaryKey() });
export const issues = sqliteTable('issues', {
  // Without autoIncrement, a new issue could get the id of a closed one, which a page may still show.
  id: integer().primaryKey({ autoIncrement: true }),
  title: text().notNull(),
  timer: text(),
  reminders: integer().notNull().default(0),
});
export const answers = sqliteTable('answers', {
  id: integer().primaryKey(),
  question: text().notNull(),
  text: text().notNull().default(''),
});
const PAGE_ISSUES = 100;
export const migrations = new URL('drizzle', import.meta.url);

// One Drizzle serves all calls, which are synchronous. That is faster than a new one for each statement.
let current: Db;
const kept = drizzle({
  get sql() {
    return current.sql;
  },
  transactionSync: (work: () => unknown) => current.transactionSync(work),
});
function orm(db: Db) {
  current = db;
  return kept;
}

/** Arguments come from a page, whatever their types say. A team without people is open to its founder. */
function check(db: Db, ...texts: string[]): void {
  const names = orm(db).select().from(people).all();
  if (names.length > 0 && !names.some(({ name }) => name === db.caller)) throw new Error('That is not your team.');
  if (texts.some((each) => typeof each !== 'string' || each === '' || each.length > 200))
    throw new Error('Write 1 to 200 characters.');
}

export const commands = {
  invite(db: Db, name: string): void {
    check(db, name);
    orm(db).insert(people).values({ name }).onConflictDoNothing().run();
    db.send('user', name, 'joined');
  },
  add(db: Db, title: string, dueAt?: number): void {
    check(db, title);
    const { id } = orm(db).insert(issues).values({ title }).returning().get();
    if (dueAt !== undefined)
      orm(db)
        .update(issues)
        .set({ timer: db.schedule(dueAt, 'remind', id) })
        .where(eq(issues.id, id))
        .run();
  },
  close(db: Db, id: number): void {
    check(db);
    db.cancel(orm(db).delete(issues).where(eq(issues.id, id)).returning().get()?.timer);
  },
  ask(db: Db, question: string): void {
    check(db, question);
    db.effect('answer', [orm(db).insert(answers).values({ question }).returning().get().id, question]);
  },
  // No token has a grant for these.
  remind: (db: Db, id: number): void =>
    orm(db)
      .update(issues)
      .set({ reminders: sql`reminders + 1` })
      .where(eq(issues.id, id))
      .run(),
  write: (db: Db, id: number, at: number, piece: string): void =>
    orm(db)
      .update(answers)
      .set({ text: sql`substr(text, 1, ${at}) || ${piece}` })
      .where(eq(answers.id, id))
      .run(),
};

export const queries = {
  /** The newest issues whose ids are below `before`. */
  board(db: Db, before: number = Number.MAX_SAFE_INTEGER) {
    check(db);
    const newestFirst = orm(db).select().from(issues).where(lt(issues.id, before)).orderBy(desc(issues.id));
    const rows = newestFirst.limit(PAGE_ISSUES + 1).all();
    return { issues: rows.slice(0, PAGE_ISSUES), hasMore: rows.length > PAGE_ISSUES };
  },
  lastAnswer(db: Db) {
    check(db);
    return orm(db).select().from(answers).orderBy(desc(answers.id)).get()?.text;
  },
};

export const effects = {
  /** Stands for a language model. Another attempt writes over what an interrupted one has left. */
  async answer(this: DatabaseEffectContext<typeof commands>, id: number, question: string): Promise<void> {
    const pieces = [...`Nobody has ever asked me "${question}" before.`];
    for (const [at, piece] of pieces.entries()) {
      await this.instance.write(id, at, piece);
      await new Promise((resolve) => setTimeout(resolve, 30));
    }
  },
};
