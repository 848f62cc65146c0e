import {
  argumentsOf,
  type Compiled,
  configure,
  hasVirtualTables,
  isOn,
  nameOf,
  pragmaOf,
  quoted,
  splitAtTable,
  UNREAD_ROWS,
  type Write,
} from '@flotilla/sqlite-engine/internal';
import { Counters, type Counts } from './counters.js';
import { digestOf, RowDigest, type RowListener } from './row-digest.js';
import type { SqlConnection } from './sql-connection.js';
import type { Surroundings } from './sql-functions.js';

/** What a write has done. */
export interface Written extends Counts {
  /** Of the changed rows, their count, the last rowid, and whether it failed. The same on every replica. */
  readonly digest: number;
  /** Set if SQLite has refused it. With `OR FAIL`, it may still have changed rows. */
  readonly error?: Error;
}

const NO_COUNTS: Counts = { changes: 0n, lastInsertRowid: 0n };

/**
 * Runs recorded writes in the same way as the members did. Nothing that lived only in a connection steered a write, so
 * each command finds this one as if it had just been opened.
 */
export class SqlWriter {
  readonly counters: Counters;
  readonly #connection: SqlConnection;
  #digest: RowDigest | undefined;
  #schemaChanges = 0;
  /** The pragmas that the running command has set. */
  readonly #settings = new Set<string>();

  constructor(connection: SqlConnection) {
    this.#connection = connection;
    this.counters = new Counters(connection);
  }

  /** From now on, the digest of a write covers its rows. Call it outside of commands. */
  startDigests(): void {
    this.#digest ??= new RowDigest(this.#connection, this.counters);
    this.#settleSchema();
  }

  /** Runs the statements of one command or migration. */
  asCommand(run: () => void): void {
    const schemaChanges = this.#schemaChanges;
    // A savepoint makes a full-text index write the pending rows of the last command, which changes the counters.
    this.#connection.own('SAVEPOINT flotilla_command');
    this.counters.reset();
    run();
    this.#connection.own('RELEASE flotilla_command');
    for (const name of this.#settings) this.#set(name, false);
    this.#settings.clear();
    if (this.#schemaChanges !== schemaChanges) this.#settleSchema();
  }

  /** Throws only a failure of the file or the disk. Any other error is a result, which the command may have caught. */
  repeat(write: Write, surroundings: Surroundings, listener?: RowListener): Written {
    const connection = this.#connection;
    let hasBegun = false;
    try {
      const compiled = connection.compile(write.sql);
      const runOne = (): Counts => this.#run(compiled, write, surroundings);
      const run = compiled.kind === 'schema' ? (): Counts => this.#changeSchema(compiled, runOne) : runOne;
      // A full-text index may write its pending rows when the statement begins, which would change the count.
      if (compiled.tokens.includes('changes') && connection.ofSchema(hasVirtualTables)) {
        this.counters.remember();
        this.#flushVirtualTables();
      }
      this.counters.restore();
      hasBegun = true;
      const { changes, lastInsertRowid } = this.#digest?.during(run, listener) ?? run();
      // It may have undone a change of the schema.
      if (compiled.tokens[0] === 'rollback' && this.#schemaChanges > 0) connection.forgetSchema();
      const sum = this.#digest?.sum ?? 0;
      const digest = digestOf(compiled.kind === 'rows' ? [sum, changes, lastInsertRowid] : [sum]);
      return { changes, lastInsertRowid, digest };
    } catch (error) {
      if (connection.failure !== undefined) throw error;
      // The log has no write that could not be compiled.
      const digest = hasBegun ? digestOf([this.#digest?.sum ?? 0, null]) : 0;
      return { ...NO_COUNTS, digest, error: error as Error };
    }
  }

  #run({ statement, tokens, hasReturning }: Compiled, write: Write, surroundings: Surroundings): Counts {
    if (statement === undefined) {
      const { name, argument = '' } = pragmaOf(tokens);
      this.#settings.add(name);
      this.#set(name, isOn(argument));
      return NO_COUNTS;
    }
    configure(statement, write, UNREAD_ROWS);
    // SQLite makes all changes before the first row (sqlite.org/lang_returning.html, section 2.1).
    const counts = this.#connection.watched(() => statement.run(...argumentsOf(write)), surroundings) as Counts;
    return hasReturning ? this.counters.read() : counts;
  }

  #set(pragma: string, isSet: boolean): void {
    if (pragma !== 'writable_schema') return this.#connection.ownScript(`PRAGMA ${quoted(pragma)} = ${Number(isSet)}`);
    // The output of `.dump` writes to the schema for its virtual tables. Their parts must not keep their triggers.
    this.#noteSchemaChange();
    if (isSet) return this.#connection.setWritableSchema(true);
    this.#digest?.unwatchAll();
    this.#settleSchema();
  }

  #changeSchema<T>({ tokens }: Compiled, run: () => T): T {
    const [keyword] = tokens;
    const { table, rest = [] } = splitAtTable(tokens) ?? {};
    this.#noteSchemaChange();
    if (table !== undefined && keyword === 'alter') this.#digest?.unwatch(table);
    const isNew = table !== undefined && rest[0] === 'as' && !this.#hasTable(table);
    try {
      const result = run();
      if (isNew) this.#digest?.addRowsOf(table);
      return result;
    } finally {
      // Only Deno's SQLite writes and reads these statistics, so it would visit rows in another order than Node's.
      if (keyword === 'analyze') this.#connection.ownScript('DROP TABLE IF EXISTS sqlite_stat4');
      this.#flushVirtualTables();
      if (keyword === 'analyze') this.#reloadStatistics();
      if (table !== undefined && (keyword === 'create' || keyword === 'alter')) this.#digest?.watch(table);
      if (keyword === 'alter' && rest[0] === 'rename' && rest[1] === 'to') this.#digest?.watch(nameOf(rest[2]));
    }
  }

  #reloadStatistics(): void {
    const isWritable = this.#connection.own('SELECT 1 FROM pragma_writable_schema WHERE writable_schema').length > 0;
    this.#reloadSchema();
    if (isWritable) this.#connection.setWritableSchema(true);
  }

  #hasTable(name: string): boolean {
    return this.#connection.own("SELECT 1 FROM pragma_table_list(?) WHERE schema = 'main'", name).length > 0;
  }

  #noteSchemaChange(): void {
    this.#schemaChanges++;
    this.#connection.forgetSchema();
  }

  /**
   * A savepoint makes a full-text index write its pending rows. And SQLite tells a new virtual table of a rollback only
   * if a savepoint has begun since it was created, so it would later write those rows to tables that are gone.
   */
  #flushVirtualTables(): void {
    this.#connection.own('SAVEPOINT flotilla_created');
    this.#connection.own('RELEASE flotilla_created');
  }

  #settleSchema(): void {
    this.#flushVirtualTables();
    this.#reloadSchema();
    this.#digest?.watchAll();
  }

  /**
   * A schema that was changed in memory is not quite the one that is read from the file: it keeps the estimates of a
   * dropped index, for example.
   */
  #reloadSchema(): void {
    this.#connection.setWritableSchema(false);
  }
}
