import { isError } from '@flotilla/errors/internal';
import {
  argumentsOf,
  type Compiled,
  configure,
  hasVirtualTables,
  INDEX_OUT_OF_STEP,
  isOn,
  nameOf,
  pragmaOf,
  quoted,
  resultCodeOf,
  type RowFormat,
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
  readonly rows: unknown[];
  /** Of the changed rows, their count, the last rowid, and whether it failed. The same on every replica. */
  readonly digest: number;
  /** Set if SQLite has refused it. With `OR FAIL`, it may still have changed rows. */
  readonly error?: Error;
}

const NO_COUNTS: Counts = { changes: 0n, lastInsertRowid: 0n };
/** SQLITE_RANGE */
const WRONG_PARAMETER = 25;
const BINDING_ERRORS: ReadonlySet<unknown> = new Set([
  'ERR_INVALID_STATE',
  'ERR_INVALID_ARG_VALUE',
  'ERR_INVALID_ARG_TYPE',
]);

/** Whether a statement did not run at all, because of its parameters. Node and Deno report that in different ways. */
export function isBindingError(error: unknown): boolean {
  return (
    resultCodeOf(error) === WRONG_PARAMETER || (isError(error) && 'code' in error && BINDING_ERRORS.has(error.code))
  );
}

/**
 * Runs writes, in the same way for their command and for each replica. Nothing that lives only in this connection may
 * steer a write, so each command finds the connection as if it had just been opened.
 */
export class SqlWriter {
  /** Set by each change of the schema, also by one that is undone. It keeps other connections out until the commit. */
  hasLockedSchema = false;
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

  get hasDigests(): boolean {
    return this.#digest !== undefined;
  }

  /** Of the last write. Without digests, that is not known. */
  get mayHaveUsedLargestRowid(): boolean {
    return this.#digest?.sawLargestRowid ?? true;
  }

  /** From now on, the digest of a write covers its rows. Call it outside of commands. */
  startDigests(): void {
    this.#digest = new RowDigest(this.#connection, this.counters);
    this.#settleSchema();
  }

  /** Runs commands, and undoes them all. */
  asTrial<T>(run: () => T): T {
    const schemaChanges = this.#schemaChanges;
    this.#connection.own('SAVEPOINT flotilla_trial');
    try {
      return run();
    } finally {
      this.#connection.own('ROLLBACK TO flotilla_trial');
      this.#connection.own('RELEASE flotilla_trial');
      if (this.#schemaChanges !== schemaChanges) this.#reloadSchema();
    }
  }

  /** Runs the statements of one command, and undoes them if it throws. */
  asCommand<T>(run: () => T): T {
    const connection = this.#connection;
    const schemaChanges = this.#schemaChanges;
    // A savepoint makes a full-text index write the pending rows of the last command, which changes the counters.
    connection.own('SAVEPOINT flotilla_command');
    this.counters.reset();
    try {
      return run();
    } catch (error) {
      connection.own('ROLLBACK TO flotilla_command');
      throw error;
    } finally {
      connection.own('RELEASE flotilla_command');
      for (const name of this.#settings) {
        this.#set(name, false);
        this.#settings.delete(name);
      }
      if (this.#schemaChanges !== schemaChanges) this.#settleSchema();
    }
  }

  /**
   * Like `asCommand`, for a recorded command, which is never undone. It spares the savepoint if these statements only
   * change the rows of ordinary tables, as most do.
   */
  asRepeatedCommand(statements: readonly string[], run: () => void): void {
    const connection = this.#connection;
    const isPlain = statements.every((sql) => connection.knownKindOf(sql) === 'rows');
    if (!isPlain || connection.ofSchema(hasVirtualTables)) return this.asCommand(run);
    this.counters.reset();
    run();
  }

  /** @throws what keeps a statement from running, and what replicas would not all meet in the same way */
  write(write: Write, surroundings: Surroundings, format: RowFormat, listener?: RowListener): Written {
    const connection = this.#connection;
    const compiled = connection.compile(write.sql);
    const runOne = (): Counts & { rows: unknown[] } => this.#run(compiled, write, surroundings, format);
    const run =
      compiled.kind === 'schema' ? (): ReturnType<typeof runOne> => this.#changeSchema(compiled, runOne) : runOne;
    // A full-text index may write its pending rows when the statement begins, unless a read of the trial has made it do
    // so.
    if (compiled.tokens.includes('changes') && connection.ofSchema(hasVirtualTables)) {
      this.counters.remember();
      this.#flushVirtualTables();
    }
    this.counters.restore();
    try {
      const { rows, changes, lastInsertRowid } = this.#digest?.during(run, listener) ?? run();
      // It may have undone a change of the schema.
      if (compiled.tokens[0] === 'rollback' && this.hasLockedSchema) connection.forgetSchema();
      const sum = this.#digest?.sum ?? 0;
      const digest = digestOf(compiled.kind === 'rows' ? [sum, changes, lastInsertRowid] : [sum]);
      return { rows, changes, lastInsertRowid, digest };
    } catch (error) {
      const digest = digestOf([this.#digest?.sum ?? 0, null]);
      const code = resultCodeOf(error);
      if (code !== undefined && code !== INDEX_OUT_OF_STEP && !isBindingError(error))
        return { rows: [], ...NO_COUNTS, digest, error: error as Error };
      // Node checks the names of parameters only in a statement's first run.
      connection.forget(write.sql);
      throw error;
    }
  }

  /** Runs a recorded write on a replica. It throws only a failure: any other error is a result that may differ. */
  repeat(write: Write, surroundings: Surroundings, listener?: RowListener): Written {
    try {
      return this.write(write, surroundings, UNREAD_ROWS, listener);
    } catch (error) {
      if (this.#connection.failure !== undefined) throw error;
      return { rows: [], ...NO_COUNTS, digest: 0, error: error as Error };
    }
  }

  #run(compiled: Compiled, write: Write, surroundings: Surroundings, format: RowFormat): Counts & { rows: unknown[] } {
    const connection = this.#connection;
    const { statement, tokens, hasReturning } = compiled;
    if (statement === undefined) {
      const { name, argument = '' } = pragmaOf(tokens);
      this.#settings.add(name);
      this.#set(name, isOn(argument));
      return { rows: [], ...NO_COUNTS };
    }
    if (hasReturning) {
      configure(statement, write, format);
      const read = (): unknown[] => {
        if (format !== UNREAD_ROWS) return statement.all(...argumentsOf(write));
        // SQLite makes all changes before the first row (sqlite.org/lang_returning.html, section 2.1).
        statement.run(...argumentsOf(write));
        return [];
      };
      return { rows: connection.watched(read, surroundings), ...this.counters.read() };
    }
    configure(statement, write, UNREAD_ROWS);
    const { changes, lastInsertRowid } = connection.watched(
      () => statement.run(...argumentsOf(write)),
      surroundings,
    ) as Counts;
    return { rows: [], changes, lastInsertRowid };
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
    this.hasLockedSchema = true;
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
   * dropped index, for example. This also keeps SQLite from reading it again after each rollback until the commit.
   */
  #reloadSchema(): void {
    this.#connection.setWritableSchema(false);
  }
}
