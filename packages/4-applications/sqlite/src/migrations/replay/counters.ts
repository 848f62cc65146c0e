import type { SqlConnection } from './sql-connection.js';

/** What `changes()` and `last_insert_rowid()` return. */
export interface Counts {
  readonly changes: bigint;
  readonly lastInsertRowid: bigint;
}

/** Keeps those two functions as a write saw them, although a replay runs statements of its own between two writes. */
export class Counters {
  readonly #connection: SqlConnection;
  #remembered: Counts | undefined;

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    connection.ownScript('CREATE TEMP TABLE flotilla_reset (id INTEGER PRIMARY KEY)');
  }

  read(): Counts {
    return this.#connection.own<Counts>(
      'SELECT changes() AS changes, last_insert_rowid() AS lastInsertRowid',
    )[0] as Counts;
  }

  /** Call it before each command, which must not see what this connection did before. */
  reset(): void {
    this.#remembered = undefined;
    this.#connection.own('REPLACE INTO flotilla_reset VALUES (0)');
  }

  /** Call it before a statement that the command did not run, if that may change the counters. */
  remember(): void {
    this.#remembered ??= this.read();
  }

  /** Call it before each write. SQLite cannot set the counters, so this writes one row as often as they say. */
  restore(): void {
    const wanted = this.#remembered;
    if (wanted === undefined) return;
    this.#remembered = undefined;
    const { changes, lastInsertRowid } = this.read();
    if (changes === wanted.changes && lastInsertRowid === wanted.lastInsertRowid) return;
    this.#connection.own(
      `WITH RECURSIVE times(n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM times WHERE n < ?)
       REPLACE INTO flotilla_reset SELECT ? FROM times`,
      wanted.changes,
      wanted.lastInsertRowid,
    );
    if (wanted.changes === 0n) this.#connection.own('DELETE FROM flotilla_reset WHERE FALSE');
  }
}
