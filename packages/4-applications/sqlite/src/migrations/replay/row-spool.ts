import { resultCodeOf } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';
import type { Counters } from './counters.js';
import type { SqlConnection } from './sql-connection.js';

/** A statement hands over this much directly, in bytes. Each value counts as `VALUE_BYTES` more than its length. */
const DIRECT_BYTES = 4 * 1_048_576;
const VALUE_BYTES = 64;
/** A spool is emptied when it has this many rows. */
const SPOOL_ROWS = 512;

/**
 * Hands rows from triggers to JavaScript, in memory that does not grow with their number.
 *
 * Node keeps the arguments of all calls of a function until the statement ends. So only the first rows of a statement
 * are arguments. The others go to a temporary table, a spool, which nested statements read and empty.
 */
export class RowSpool {
  readonly #connection: SqlConnection;
  readonly #counters: Counters;
  readonly #take: (values: readonly SqlValue[]) => void;
  /** Undefined between two writes. */
  #directBytes: number | undefined;
  /**
   * How often the running write has begun to spool or has emptied a spool, and from which time on it hands over each
   * row.
   */
  #steps = 0;
  #lastStep = Infinity;

  constructor(connection: SqlConnection, counters: Counters, take: (values: readonly SqlValue[]) => void) {
    this.#connection = connection;
    this.#counters = counters;
    this.#take = take;
    // While the running statement uses the spools, it has one row, with the size at which they are emptied.
    connection.ownScript('CREATE TEMP TABLE flotilla_spooling (size)');
    connection.native.function('flotilla_digest', { varargs: true, useBigIntArguments: true }, (...values) => {
      this.#takeDirectly(values);
      return null;
    });
    connection.native.function('flotilla_drain', {}, (width) => {
      if (this.#isInUse) this.#drain(spoolOf(Number(width)));
      this.#countStep();
      return null;
    });
  }

  /** The statements with which a trigger hands over the values of these expressions. */
  statementsFor(values: readonly string[]): string {
    const spool = spoolOf(values.length);
    this.#connection.ownScript(`CREATE TEMP TABLE IF NOT EXISTS ${spool} (${values.map((_, at) => `c${at}`).join()})`);
    return `INSERT INTO ${spool} SELECT ${values.join()} FROM flotilla_spooling;
      SELECT CASE WHEN NOT EXISTS (SELECT 1 FROM flotilla_spooling) THEN flotilla_digest(${values.join()})
        WHEN last_insert_rowid() >= (SELECT size FROM flotilla_spooling) THEN flotilla_drain(${values.length}) END;`;
  }

  /**
   * Runs a write. When it has ended, also with an error, all rows that it has changed are handed over.
   *
   * An error that undoes the write takes the last rows out of the spools too. But they are part of its digest, so the
   * write runs once more, and hands those over one by one.
   *
   * @param begin Called before each run
   */
  during<T>(write: () => T, begin: () => void): T {
    for (this.#lastStep = Infinity; ; this.#lastStep = this.#steps) {
      begin();
      this.#directBytes = this.#steps = 0;
      try {
        return write();
      } catch (error) {
        if (this.#lastStep !== Infinity || resultCodeOf(error) === undefined || !this.#wasUndone()) throw error;
      } finally {
        this.#end();
      }
    }
  }

  /** Hands over the rows of a query. */
  takeAll(sql: string): void {
    for (const values of this.#connection.ownArrays(sql)) this.#take(values);
  }

  get #isInUse(): boolean {
    return (this.#directBytes ?? 0) >= DIRECT_BYTES;
  }

  #wasUndone(): boolean {
    return this.#isInUse && this.#connection.own('SELECT 1 FROM flotilla_spooling').length === 0;
  }

  #end(): void {
    const wasInUse = this.#isInUse;
    this.#directBytes = undefined;
    if (!wasInUse) return;
    this.#counters.remember();
    this.#drainAll();
    this.#connection.own('DELETE FROM flotilla_spooling');
    this.#counters.restore();
  }

  #countStep(): void {
    if (!this.#isInUse || ++this.#steps !== this.#lastStep) return;
    this.#drainAll();
    this.#connection.own('UPDATE flotilla_spooling SET size = 1');
  }

  #drainAll(): void {
    const sql = "SELECT name FROM temp.sqlite_schema WHERE name GLOB 'flotilla_spool_*'";
    for (const { name } of this.#connection.own<{ name: string }>(sql)) this.#drain(name);
  }

  #takeDirectly(values: readonly SqlValue[]): void {
    if (this.#directBytes === undefined) return;
    this.#take(values);
    for (const value of values)
      this.#directBytes += VALUE_BYTES + (typeof value === 'string' || value instanceof Uint8Array ? value.length : 0);
    if (this.#isInUse) this.#connection.own(`INSERT INTO flotilla_spooling VALUES (${SPOOL_ROWS})`);
    this.#countStep();
  }

  #drain(spool: string): void {
    this.takeAll(`SELECT * FROM ${spool}`);
    this.#connection.own(`DELETE FROM ${spool}`);
  }
}

function spoolOf(width: number): string {
  return `flotilla_spool_${width}`;
}
