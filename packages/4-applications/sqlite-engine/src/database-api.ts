// What the commands and queries of a program see. `flotilla/sqlite` exports these types.

import type { CommandContext, EffectOptions } from '@flotilla/machine';
import type { EffectCall, Linked, MessageTo, TimerCall } from '@flotilla/machine/internal';

/** What a column can hold. */
export type SqlValue = null | number | bigint | string | Uint8Array;

/**
 * What a parameter can be. A boolean is stored as 1 or 0, and any view of bytes as a blob. `undefined`, NaN and text
 * with half of a surrogate pair are refused.
 */
export type SqlInput = SqlValue | boolean | ArrayBufferView | ArrayBuffer;

/** The values for the `?` of a statement. An object before them has those for its named parameters. */
export type SqlParameters = SqlInput[] | [named: Readonly<Record<string, SqlInput>>, ...SqlInput[]];

/** A column of a result. All but its name are null if it is an expression. */
export interface SqlColumn {
  readonly name: string;
  readonly column: string | null;
  readonly table: string | null;
  readonly database: string | null;
  readonly type: string | null;
}

/** The options of a statement, as in `node:sqlite`. */
export interface StatementOptions {
  /** Reads integers as `bigint` (default false). */
  readonly readBigInts?: boolean;
  /** Returns each row as an array (default false). */
  readonly returnArrays?: boolean;
  /** Lets `{ a }` stand for `:a`, `@a` or `$a` (default true). */
  readonly allowBareNamedParameters?: boolean;
  /** Ignores names that the statement does not have (default false). */
  readonly allowUnknownNamedParameters?: boolean;
}

/** A statement, with the methods of that in `node:sqlite`. */
export interface Statement<Row> {
  readonly sourceSQL: string;
  run(...parameters: SqlParameters): { readonly changes: number; readonly lastInsertRowid: number | bigint };
  /** The first row, if there is one. */
  get(...parameters: SqlParameters): Row | undefined;
  all(...parameters: SqlParameters): Row[];
  /** Reads the rows one by one, until the command or query returns. */
  iterate(...parameters: SqlParameters): IterableIterator<Row>;
  columns(): SqlColumn[];
  setReadBigInts(isOn: boolean): void;
  setReturnArrays(isOn: boolean): void;
  setAllowBareNamedParameters(isOn: boolean): void;
  setAllowUnknownNamedParameters(isOn: boolean): void;
}

/** The result of `raw` of a cursor. */
export interface RawRows<Values> extends IterableIterator<Values, undefined> {
  toArray(): Values[];
}

/** The rows of a statement, as the cursor of a Durable Object has them. All ways to read them share one position. */
export interface SqlCursor<Row = Record<string, unknown>> extends IterableIterator<Row, undefined> {
  /** The rows that are left. */
  toArray(): Row[];
  /** The only row that is left. Throws InvalidArgument if there is none, or more than one. */
  one(): Row;
  /** The rows that are left, as arrays of values. */
  raw<Values = unknown[]>(): RawRows<Values>;
  readonly columnNames: string[];
  /** The rows that the statement has inserted, updated or deleted, without those of indexes and triggers. */
  readonly rowsWritten: number;
  /** Throws InvalidArgument, since `node:sqlite` does not tell how many rows a statement has scanned. */
  readonly rowsRead: never;
}

/**
 * The database, as a command or a query sees it. It can be used only until that function returns.
 *
 * With `Code`, the type of its own module, the names and arguments of timers and effects are checked. With `Receivers`,
 * the types of other modules and machines by name, so are those of messages.
 */
export interface Database<Code = unknown, Receivers = unknown> {
  /** The key of the tenant; `NO_KEY` for the tenant without one. */
  readonly key: CommandContext['key'];
  /** For a tenant: the subject of the caller's token. Undefined for a caller without one, who has all rights. */
  readonly caller?: string | undefined;
  /** The time in ms since 1970. In the command of a timer, it is not before the timer's. */
  readonly now: number;
  /** The tenant or instance whose message runs this command; otherwise undefined. */
  readonly sender?: CommandContext['sender'];
  /**
   * True in a `done` that runs without its effect's result, which was too large or could not be stored. A `done` that
   * reads its result runs so only if it mentions this field, and the effect has no `failed`.
   */
  readonly resultLost?: boolean;
  /**
   * Sets a timer, which runs a command of this tenant once, and not before a time: a Date, ms since 1970, or 0 for at
   * once. Returns an id for `cancel`. Like an effect or a message, it takes effect with the command's rows, or not at
   * all.
   */
  schedule(
    at: number | Date,
    ...call: Code extends Linked ? TimerCall<Code> : [command: string, ...args: unknown[]]
  ): string;
  /** Cancels a timer or an effect of this tenant. Returns whether it had not ended yet. */
  cancel(id: string | null | undefined): boolean;
  /** Runs one of the `effects` at least once, after this command has committed. Returns its id, also for `cancel`. */
  effect(...call: Code extends Linked ? EffectCall<Code, EffectOptions> : Parameters<CommandContext['effect']>): string;
  /**
   * Runs a command of another tenant or instance exactly once, after this command has committed, and after this
   * tenant's earlier messages to it. Returns an id.
   */
  send(...message: MessageTo<Receivers, Code>): string;
  /**
   * Deletes the tenant with its timers when this command returns. Its effects and messages still run, without `done`
   * and `failed`.
   */
  remove(): void;
  /** Takes one statement. Compiled statements are cached. */
  prepare<Row = Record<string, SqlValue>>(sql: string, options?: StatementOptions): Statement<Row>;
  /** Runs any number of statements without parameters. */
  exec(sql: string): void;
  /** Calls `work`, and undoes its writes if it throws. Calls may be nested. */
  transactionSync<Result>(work: () => Result): Result;
  /** As `ctx.storage.sql` of a Durable Object, and so also for `drizzle(db)` of `drizzle-orm/durable-sqlite`. */
  readonly sql: {
    /**
     * Runs one or several statements. The parameters and the cursor belong to the last one. A blob in a row is an
     * ArrayBuffer.
     */
    exec<Row = Record<string, unknown>>(sql: string, ...parameters: SqlParameters): SqlCursor<Row>;
    /** In bytes. */
    readonly databaseSize: number;
  };
}

/** Synchronous functions of the database, by name. */
export type SqlFunctions = Readonly<Record<string, (db: Database, ...args: never[]) => unknown>>;

/** Those functions as a program calls them. */
export type SqlCalls<Functions extends object> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (db: never, ...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result>
    : never;
};

/** The migrations, commands and queries of a database. */
export interface SqliteDefinition<
  Commands extends SqlFunctions = SqlFunctions,
  Queries extends SqlFunctions = SqlFunctions,
> {
  /**
   * SQL scripts that make the schema, or a folder with them: that of Drizzle Kit, that of Prisma, or one with files
   * `*.sql`. Each runs once in the cluster, in order. Add to them, and never edit one.
   */
  readonly migrations: readonly string[] | string | URL;
  /** Each is a transaction. It may run more than once, and exactly one run counts. One that throws changes nothing. */
  readonly commands: Commands;
  /** They only read, and see every command that was answered before. */
  readonly queries?: Queries;
}
