import { FlotillaError, invalidArgument, isError, shown } from '@flotilla/errors/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import { limitRefusal } from '../sql/limited-writes.js';
import { kindOf, type StatementKind } from '../sql/statement-kind.js';
import { firstToken, parameterNamesOf, tokensOf } from '../sql/tokens.js';
import type { SqlValue } from '../database-api.js';
import {
  damaged,
  hasExternalContent,
  INDEX_OUT_OF_STEP,
  isDamage,
  isIndexError,
  type NativeDatabase,
  type NativeStatement,
  resultCodeOf,
  UNREADABLE_INDEX,
} from './node-sqlite.js';
import { withRecursionCheck } from './recursion-check.js';

/** A statement of the program. */
export interface Compiled {
  readonly sql: string;
  readonly kind: StatementKind;
  /** Empty for a plain SELECT. */
  readonly tokens: readonly string[];
  /** Undefined for those kinds that would take effect when they are compiled, or that never run. */
  readonly statement: NativeStatement | undefined;
  readonly hasReturning: boolean;
  /** In the order of their numbers. A plain `?` has no name. */
  readonly parameters: readonly (string | undefined)[];
}

/** The cache holds this much SQL, where each statement counts as a little longer than it is. */
const CACHED_CHARACTERS_MAX = 1_000_000;
const STATEMENT_CHARACTERS = 2_000;
/**
 * The primary result codes that follow from a statement and the data alone: ERROR, TOOBIG, CONSTRAINT, MISMATCH and
 * RANGE (sqlite.org/rescode.html). Any other depends on this computer.
 */
const STATEMENT_ERRORS: ReadonlySet<number> = new Set([1, 18, 19, 20, 25]);

/** A cache of what is known about statements, by their SQL. */
function statementCache<T>(): BoundedCache<string, T> {
  return new BoundedCache(CACHED_CHARACTERS_MAX, (sql) => STATEMENT_CHARACTERS + sql.length);
}

/** A connection that caches its statements. After an error of the disk it refuses everything. */
export class PlainConnection {
  /** Such an error may have rolled back all commands since the last checkpoint. */
  failure: FlotillaError | undefined;
  readonly native: NativeDatabase;
  /** For a tenant: whether a statement or a savepoint may have been rolled back since its last change was taken. */
  hasUndoneWrites: boolean = false;
  /** For a tenant: whether the recursive statements of the program can be stopped. See `whileChecking`. */
  checksRecursion: boolean = false;
  /** Counts the calls of `compile`, of which each run of a statement makes one. */
  statementCount: number = 0;
  readonly #path: string;
  readonly #own = statementCache<NativeStatement>();
  readonly #compiled = statementCache<Compiled>();
  readonly #ofSchema = new Map<unknown, unknown>();

  /** @param path For messages */
  constructor(path: string, native: NativeDatabase) {
    this.#path = path;
    this.native = native;
  }

  /** Runs a statement of the adapter itself, and returns its rows. Any error is a failure. */
  own<Row>(sql: string, ...values: SqlValue[]): Row[] {
    if (this.failure !== undefined) throw this.failure;
    try {
      return this.#ownStatement(sql).all(...values) as Row[];
    } catch (error) {
      throw this.failed(error);
    }
  }

  /** The same for many rows, which it reads one by one. */
  *ownArrays(sql: string): Generator<SqlValue[], void, undefined> {
    if (this.failure !== undefined) throw this.failure;
    try {
      const statement = this.#ownStatement(sql);
      statement.setReturnArrays(true);
      yield* statement.iterate() as IterableIterator<SqlValue[]>;
    } catch (error) {
      throw this.failed(error);
    }
  }

  #ownStatement(sql: string): NativeStatement {
    let statement = this.#own.get(sql);
    if (statement === undefined) {
      this.#own.set(sql, (statement = this.native.prepare(sql)));
      statement.setReadBigInts(true);
    }
    return statement;
  }

  /** The same for a script that is not worth caching, or that has pragmas, which act when they are compiled. */
  ownScript(sql: string): void {
    if (this.failure !== undefined) throw this.failure;
    try {
      this.native.exec(sql);
    } catch (error) {
      throw this.failed(error);
    }
  }

  /** Allows or forbids writes to `sqlite_schema`. Forbidding them also reads the schema again. */
  setWritableSchema(isWritable: boolean): void {
    this.native.enableDefensive?.(!isWritable);
    this.ownScript(`PRAGMA writable_schema = ${isWritable ? 'ON' : 'RESET'}`);
    this.forgetSchema();
  }

  /** Runs a call of SQLite for the program. An error of the disk stays, even if the program catches it. */
  watched<T>(call: () => T): T {
    if (this.failure !== undefined) throw this.failure;
    try {
      return call();
    } catch (error) {
      const code = resultCodeOf(error);
      if (code !== undefined && isIndexError(code, (error as Error).message)) throw this.#indexError(error as Error);
      throw code === undefined || STATEMENT_ERRORS.has(code & 0xff) ? error : this.failed(error);
    }
  }

  /** @throws {FlotillaError} InvalidArgument unless it is one statement; the errors of SQLite */
  compile(sql: string): Compiled {
    this.statementCount++;
    const known = this.#compiled.get(sql);
    if (known !== undefined) return known;
    const first = firstToken(sql);
    if (first === undefined) throw invalidArgument('sql', `${shown(sql)} has no statement`);
    const tokens = first === 'select' ? [] : tokensOf(sql);
    const kind = kindOf(tokens);
    const isCompiled = kind !== 'setting' && kind !== 'file';
    const statement = isCompiled ? this.#prepare(sql) : undefined;
    const hasMore =
      statement === undefined
        ? tokens.some((token, at) => tokens[at - 1] === ';' && token !== ';')
        : firstToken(sql.slice(statement.sourceSQL.length)) !== undefined;
    if (hasMore)
      throw invalidArgument('sql', `${shown(sql)} has several statements; use db.exec or db.sql.exec for those`);
    const compiled = {
      sql,
      kind,
      tokens,
      statement: statement && this.#checked(statement),
      hasReturning: tokens.includes('returning'),
      parameters: parameterNamesOf(sql),
    };
    // A pragma may compute its answer when it is compiled.
    if (first !== 'pragma') this.#compiled.set(sql, compiled);
    return compiled;
  }

  /** Compiles a statement of the program once more, past the cache. */
  compileAgain({ sql }: Compiled): NativeStatement {
    return this.#checked(this.watched(() => this.native.prepare(sql)));
  }

  #prepare(sql: string): NativeStatement {
    try {
      return this.watched(() => this.native.prepare(sql));
    } catch (error) {
      throw limitRefusal(sql, error) ?? error;
    }
  }

  #checked(statement: NativeStatement): NativeStatement {
    return this.checksRecursion ? withRecursionCheck(this.native, statement) : statement;
  }

  /** Undefined unless the statement is compiled. */
  knownKindOf(sql: string): StatementKind | undefined {
    return this.#compiled.get(sql)?.kind;
  }

  /** The next run of this statement compiles it again. */
  forget(sql: string): void {
    this.#compiled.delete(sql);
  }

  /** Computes a value once for each schema. */
  ofSchema<T>(compute: (connection: this) => T): T {
    if (!this.#ofSchema.has(compute)) this.#ofSchema.set(compute, compute(this));
    return this.#ofSchema.get(compute) as T;
  }

  /** On Deno, a compiled `SELECT *` would keep its old columns, and return values under the wrong names. */
  forgetSchema(): void {
    for (const cache of [this.#compiled, this.#own, this.#ofSchema]) cache.clear();
  }

  /** Makes the failure for something in the file that cannot have been written that way. */
  damage(reason: string, cause?: unknown): FlotillaError {
    return (this.failure ??= damaged(this.#path, reason, cause));
  }

  /** Rolls back what is not committed. */
  close(): void {
    this.native.close();
  }

  #indexError(error: Error): Error {
    if (UNREADABLE_INDEX.test(error.message) && !this.ofSchema(mayBeOutOfStep))
      return this.damage(error.message, error);
    return error;
  }

  /** Makes the failure for an error of the disk or of the file. */
  protected failed(cause: unknown): FlotillaError {
    // A full-text index also meets its damage when a savepoint makes it write its pending rows.
    if (isDamage(cause) || resultCodeOf(cause) === INDEX_OUT_OF_STEP)
      return this.damage((cause as Error).message, cause);
    return (this.failure ??= new FlotillaError('StorageFailed', {
      message: `SQLite failed on ${this.#path}: ${isError(cause) ? cause.message : shown(cause)}. Check the disk`,
      details: { operation: 'sqlite', path: this.#path },
      outcome: 'definite',
      cause,
    }));
  }
}

/** For `ofSchema`. */
export function hasVirtualTables(connection: PlainConnection): boolean {
  return connection.own("SELECT 1 FROM sqlite_schema WHERE type = 'table' AND rootpage = 0 LIMIT 1").length > 0;
}

function mayBeOutOfStep(connection: PlainConnection): boolean {
  const sql =
    "SELECT sql FROM sqlite_schema WHERE rootpage = 0 UNION ALL SELECT sql FROM temp.sqlite_schema WHERE type = 'table'";
  return connection.own<{ sql: string }>(sql).some((table) => hasExternalContent(table.sql));
}
