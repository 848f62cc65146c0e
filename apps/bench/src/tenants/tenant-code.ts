// The code of the benchmark's tenants. Threads import it too.
import type { Database } from 'flotilla/sqlite';
import { INSERT, LAST_ROW, SCHEMA } from '../sqlite/rows.js';

export const migrations: string[] = [SCHEMA];

export const commands = {
  insert: (db: Database, value: Uint8Array): void => void db.prepare(INSERT).run(value),
  /** Four rows take a page. */
  fill: (db: Database, rows: number): void =>
    db.exec(`WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows})
             INSERT INTO rows (value) SELECT randomblob(1000) FROM n`),
  remind: (db: Database): void => void db.schedule(db.now + 86_400_000, 'run', ''),
  run: (db: Database, sql: string): void => db.exec(sql),
};

export const queries = {
  last: (db: Database): unknown => db.prepare(LAST_ROW).get(),
  /** A list of 20 rows, which each insert changes. */
  page: (db: Database, offset: number): number[] =>
    db
      .prepare<{ id: number }>('SELECT rowid AS id FROM rows ORDER BY rowid DESC LIMIT 20 OFFSET ?')
      .all(offset)
      .map(({ id }) => id),
};
