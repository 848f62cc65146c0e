import { addExactMath, type NativeDatabase, openNative, quoted, refused } from '@flotilla/sqlite-engine/internal';
import type { RowListener, WrittenRow } from '../connection/row-digest.js';
import type { SqlConnection } from '../connection/sql-connection.js';
import { TIME_FUNCTIONS } from '../connection/sql-functions.js';
import type { CheckedWrite } from './write-checks.js';

/**
 * Keeps the present time out of indexes, generated columns and CHECK constraints, as SQLite's own functions do
 * (sqlite.org/deterministic.html). Ours cannot see who calls them. If one write calls a function both there and
 * elsewhere, such as in a default, its rows are tried on empty tables with SQLite's own functions.
 */
export class PresentTime {
  readonly #sql: string;
  readonly #checked: CheckedWrite;
  readonly #copies: EmptyTables | undefined;
  /** The function that has met 'now', perhaps in one of those places. */
  #suspect: string | undefined;

  /** @param hearsOfRows Whether `listener` will be called */
  constructor(connection: SqlConnection, sql: string, checked: CheckedWrite, hearsOfRows: boolean) {
    const { functions, pureFunctions } = checked.bytecode;
    this.#sql = sql;
    this.#checked = checked;
    const isInBoth = (name: string): boolean => pureFunctions.has(name) && functions.has(name);
    if (!hearsOfRows || pureFunctions.size === 0 || !TIME_FUNCTIONS.some(isInBoth)) return;
    this.#copies = connection.ofSchema(emptyTables);
    for (const table of checked.tables) this.#copies.add(table);
  }

  /** A function has met the text 'now'. @throws {FlotillaError} InvalidArgument */
  usedBy(name: string): void {
    const { functions, pureFunctions } = this.#checked.bytecode;
    if (!pureFunctions.has(name)) return;
    if (this.#copies === undefined || !functions.has(name)) throw this.#refusal(name);
    this.#suspect = name;
  }

  get listener(): RowListener | undefined {
    const copies = this.#copies;
    if (copies === undefined) return undefined;
    return (row) => {
      if (this.#suspect !== undefined && copies.usesPresentTime(row)) throw this.#refusal(this.#suspect);
      return undefined;
    };
  }

  #refusal(name: string): Error {
    return refused(this.#sql, `non-deterministic use of ${name}() in an index, a generated column or a CHECK`);
  }
}

const emptyTables = (connection: SqlConnection): EmptyTables => new EmptyTables(connection);

/** Copies of tables with their indexes, in memory. */
class EmptyTables {
  readonly #connection: SqlConnection;
  readonly #database: NativeDatabase = openNative(':memory:');
  readonly #tables = new Set<string>();

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    addExactMath(this.#database);
    this.#database.exec('PRAGMA foreign_keys = OFF');
  }

  add(table: string): void {
    if (this.#tables.has(table) || table.startsWith('sqlite_')) return;
    this.#tables.add(table);
    const definitions = this.#connection.own<{ sql: string }>(
      `SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND type IN ('table', 'index') AND sql NOT NULL
       ORDER BY type DESC`,
      table,
    );
    for (const { sql } of definitions) this.#database.exec(sql);
  }

  usesPresentTime({ table, columns, values }: WrittenRow): boolean {
    const sql = `INSERT INTO ${quoted(table)} (${columns.map(quoted).join()}) VALUES (${columns.map(() => '?').join()})`;
    this.#database.exec('BEGIN');
    try {
      this.#database.prepare(sql).run(...values);
      return false;
    } catch (error) {
      return (error as Error).message.includes('non-deterministic');
    } finally {
      this.#database.exec('ROLLBACK');
    }
  }
}
