import { check, invalidArgument, shown, TEXT } from '@flotilla/errors/internal';
import { bytecodeOf } from '../connection/bytecode.js';
import { configure, type NativeStatement, resultCodeOf } from '../connection/node-sqlite.js';
import { type Compiled, hasVirtualTables, type PlainConnection } from '../connection/plain-connection.js';
import { checkBindings, flawOfSql } from '../sql/exact-values.js';
import {
  argumentsOf,
  type Bindings,
  DEFAULT_NAME_RULES,
  type NameRules,
  type RowFormat,
  UNREAD_ROWS,
  type Write,
} from '../sql/parameters.js';
import { refused } from '../sql/refusals.js';
import { isOn, pragmaOf } from '../sql/statement-kind.js';
import type { SqlValue } from '../database-api.js';
import { checkFinished } from './synchronous.js';

/** What a statement has returned and changed. */
export interface Executed {
  readonly rows: readonly unknown[];
  readonly changes: number | bigint;
  readonly lastInsertRowid: number | bigint;
}

/** The database on which a function runs. */
export interface CallTarget {
  readonly connection: PlainConnection;
  readonly reader: {
    read<T>(compiled: Compiled, run: (statement: NativeStatement) => T): T;
    /** A statement that no other read shares, for rows that are read one by one. */
    statementOfItsOwn(compiled: Compiled): NativeStatement;
  };
  /** In place of the statement's `all`. */
  readonly allRows?: (compiled: Compiled, values: readonly SqlValue[], options: RunOptions) => readonly unknown[];
  /** Called before each statement, and each row of an iterator. @throws if the function must stop */
  readonly checkMayGoOn?: () => void;
}

/** Runs the writes of one command. */
export interface CommandWrites {
  /** An error with which the command fails, even if it has caught it. */
  refusal: Error | undefined;
  write(write: Write, format: RowFormat): Executed;
  writesVirtualTable(compiled: Compiled): boolean;
  /** Call it when the command has returned. @throws if its writes must not count */
  finish(): void;
}

/** The method of a statement that was called. */
export type Method = 'run' | 'get' | 'all';
export type RunOptions = NameRules & RowFormat;

/** Rows that are still being read from the database. */
interface Cursor {
  rows: IterableIterator<unknown>;
  /** What has ended the rows when they were read ahead. */
  error?: Error;
  readonly readsVirtualTable: boolean;
}

const NOTHING: Executed = { rows: [], changes: 0, lastInsertRowid: 0 };
const NO_BINDINGS: Bindings = { named: undefined, values: [] };
const PLAIN: RunOptions = { ...DEFAULT_NAME_RULES, ...UNREAD_ROWS };
/** A transaction within a command is a savepoint. */
const BEGUN = 'flotilla_begun';
const NESTED = 'flotilla_nested';

/** Runs the statements of one call of a command or a query. Without `writes` it is a query, and may not write. */
export class CallStatements {
  readonly #database: CallTarget;
  readonly #writes: CommandWrites | undefined;
  readonly #cursors = new Set<Cursor>();
  #isInTransaction = false;
  /** Nested transactions that have begun, and that were neither kept nor undone. */
  #unsettled = 0;
  /** The last error that kept a savepoint from being undone or released. */
  #unsettledBy: Error | undefined;
  #hasEnded = false;

  constructor(database: CallTarget, writes: CommandWrites | undefined) {
    this.#database = database;
    this.#writes = writes;
  }

  /** @throws {FlotillaError} InvalidArgument */
  checkSql(sql: string): void {
    check('sql', sql, TEXT);
    const flaw = flawOfSql(sql);
    if (flaw !== undefined) throw invalidArgument('sql', `${shown(sql)} ${flaw}`);
    this.#checkRunning();
  }

  /** @throws {FlotillaError} InvalidArgument; the errors of SQLite */
  compile(sql: string): Compiled {
    this.#checkRunning();
    return this.#database.connection.compile(sql);
  }

  /** Runs a statement without parameters, and drops its rows. */
  runPlain(sql: string): void {
    this.execute(sql, 'run', NO_BINDINGS, PLAIN);
  }

  execute(sql: string, method: Method, bindings: Bindings, options: RunOptions): Executed {
    const compiled = this.compile(sql);
    const { kind, tokens } = compiled;
    checkBindings(compiled, bindings, options);
    if (kind === 'read') return this.#read(compiled, method, bindings, options);
    if (kind === 'transaction') return this.#asSavepoint(sql, tokens[0]);
    if (kind === 'file') {
      const advice = tokens.includes('optimize') ? '. ANALYZE renews the statistics' : '';
      throw refused(sql, `it works on one file, and not on the data${advice}`);
    }
    if (kind === 'setting') {
      const { name, argument = '' } = pragmaOf(tokens);
      // They are always on.
      if (name === 'foreign_keys' && isOn(argument)) return NOTHING;
      if (name !== 'defer_foreign_keys')
        throw refused(sql, 'it would change only one connection. A migration may have it');
    }
    if (this.#writes === undefined) {
      // A query has nothing to undo.
      if (kind === 'savepoint') return NOTHING;
      throw invalidArgument('sql', `${shown(sql)} writes, which only a command may do`);
    }
    // While rows are being read, SQLite changes neither the schema nor an R-tree that they come from.
    for (const cursor of this.#cursors)
      if (kind !== 'rows' || (cursor.readsVirtualTable && this.#writes.writesVirtualTable(compiled)))
        this.#readAhead(cursor);
    const { allowBareNamedParameters, allowUnknownNamedParameters } = options;
    const write = {
      sql,
      named: bindings.named,
      values: bindings.values,
      allowBareNamedParameters,
      allowUnknownNamedParameters,
    };
    const endsSavepoint = kind === 'savepoint' && tokens[0] !== 'savepoint';
    try {
      return this.#writes.write(write, method === 'run' ? UNREAD_ROWS : options);
    } catch (error) {
      // SQLite itself refuses only a savepoint that does not exist.
      if (endsSavepoint && resultCodeOf(error) === undefined) this.#writes.refusal ??= error as Error;
      throw error;
    }
  }

  /** Calls `work`, and undoes its writes if it throws. If that fails too, so does the command, whatever it catches. */
  nested<Result>(work: () => Result): Result {
    this.runPlain(`SAVEPOINT ${NESTED}`);
    this.#unsettled++;
    let result: Result;
    try {
      result = checkFinished(work());
    } catch (error) {
      this.#settle(`ROLLBACK TO ${NESTED}`, `RELEASE ${NESTED}`);
      throw error;
    }
    this.#settle(`RELEASE ${NESTED}`);
    return result;
  }

  #settle(...statements: string[]): void {
    try {
      for (const sql of statements) this.runPlain(sql);
      this.#unsettled--;
    } catch (error) {
      this.#unsettledBy = error as Error;
      throw error;
    }
  }

  iterate(sql: string, bindings: Bindings, options: RunOptions): IterableIterator<unknown> {
    const { connection, reader } = this.#database;
    const compiled = this.compile(sql);
    if (compiled.kind !== 'read') return this.execute(sql, 'all', bindings, options).rows.values();
    checkBindings(compiled, bindings, options);
    const statement = configure(reader.statementOfItsOwn(compiled), options, options);
    const readsVirtualTable =
      this.#writes !== undefined && connection.ofSchema(hasVirtualTables) && this.#readsVirtualTable(compiled);
    const rows = connection.watched(() => statement.iterate(...argumentsOf(bindings)));
    const cursor = { rows, readsVirtualTable };
    this.#cursors.add(cursor);
    return this.#rowsOf(cursor);
  }

  /** Call it when the function has returned. @throws if its writes must not count */
  finish(): void {
    if (this.#isInTransaction) throw refused('BEGIN', 'its transaction has no COMMIT');
    const { failure } = this.#database.connection;
    if (failure !== undefined) throw failure;
    // A table that is still being read cannot be dropped.
    this.end();
    this.#writes?.finish();
    if (this.#writes !== undefined && this.#unsettled > 0)
      throw this.#unsettledBy ?? invalidArgument('function', 'a nested transaction could not be undone');
  }

  /** Call it in any case. */
  end(): void {
    this.#hasEnded = true;
    for (const cursor of this.#cursors) this.#close(cursor);
  }

  #checkRunning(): void {
    if (this.#hasEnded)
      throw invalidArgument('db', 'db and its statements can be used only until its command or query returns');
    this.#database.checkMayGoOn?.();
  }

  #read(compiled: Compiled, method: Method, bindings: Bindings, options: RunOptions): Executed {
    const values = argumentsOf(bindings);
    return this.#database.reader.read(compiled, (statement) => {
      configure(statement, options, method === 'run' ? UNREAD_ROWS : options);
      if (method === 'run') return { rows: [], ...statement.run(...values) };
      const rows =
        method === 'get'
          ? [statement.get(...values)]
          : (this.#database.allRows?.(compiled, values, options) ?? statement.all(...values));
      return { rows, changes: 0, lastInsertRowid: 0 };
    });
  }

  #readsVirtualTable({ sql, tokens }: Compiled): boolean {
    const isQuery = tokens[0] !== 'explain' && tokens[0] !== 'pragma';
    return isQuery && bytecodeOf(this.#database.connection, sql).virtualTables.size > 0;
  }

  #asSavepoint(sql: string, keyword: string | undefined): Executed {
    const begins = keyword === 'begin';
    if (begins === this.#isInTransaction)
      throw refused(sql, begins ? 'a transaction has begun already' : 'this function has begun no transaction');
    if (keyword === 'rollback') this.runPlain(`ROLLBACK TO ${BEGUN}`);
    this.runPlain(`${begins ? 'SAVEPOINT' : 'RELEASE'} ${BEGUN}`);
    this.#isInTransaction = begins;
    return NOTHING;
  }

  #readAhead(cursor: Cursor): void {
    const rows: unknown[] = [];
    try {
      this.#database.connection.watched(() => {
        for (const row of cursor.rows) rows.push(row);
      });
    } catch (error) {
      // The write that needs this is not at fault, and its caller may catch the error and read on.
      cursor.error = error as Error;
    }
    this.#close(cursor);
    cursor.rows = rows.values();
  }

  *#rowsOf(cursor: Cursor): Generator<unknown, void, undefined> {
    try {
      for (;;) {
        this.#checkRunning();
        const next = this.#database.connection.watched(() => cursor.rows.next());
        if (next.done === true && cursor.error !== undefined) throw cursor.error;
        if (next.done === true) return;
        yield next.value;
      }
    } finally {
      this.#close(cursor);
    }
  }

  #close(cursor: Cursor): void {
    if (this.#cursors.delete(cursor)) cursor.rows.return?.();
  }
}
