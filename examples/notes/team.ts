// The database of one team. The members import this module, and so do their threads. The page imports only its type.
import { and, desc, eq } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import type { Database } from 'flotilla/sqlite';

const notes = sqliteTable('notes', { id: integer().primaryKey(), author: text().notNull(), text: text().notNull() });

export const migrations = new URL('drizzle', import.meta.url);

export const commands = {
  add(db: Database, note: string): void {
    // The argument comes from a page, whatever its type says.
    if (typeof note !== 'string' || note.trim() === '') throw new Error('A note needs some text.');
    if (note.length > 2_000) throw new Error('A note may have 2,000 characters.');
    drizzle(db)
      .insert(notes)
      .values({ author: db.caller ?? 'the server', text: note })
      .run();
  },
  erase(db: Database, id: number): void {
    const own = and(eq(notes.id, id), eq(notes.author, db.caller ?? ''));
    if (drizzle(db).delete(notes).where(own).returning().get() === undefined) throw new Error('That is not your note.');
  },
};

export const queries = {
  latest: (db: Database) => drizzle(db).select().from(notes).orderBy(desc(notes.id)).limit(100).all(),
};
