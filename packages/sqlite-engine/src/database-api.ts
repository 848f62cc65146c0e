// What the commands and queries of a program see. `flotilla/sqlite` exports these types.

/** What a column can hold. */
export type SqlValue = null | number | bigint | string | Uint8Array;

/** What a parameter can be. A boolean is stored as 1 or 0, and any view of bytes as a blob. */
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

/** The rows of a statement, as the driver `drizzle-orm/durable-sqlite` reads them. */
export interface DrizzleCursor {
  toArray(): Record<string, unknown>[];
  next(): IteratorResult<Record<string, unknown>>;
  raw(): { toArray(): unknown[][] };
}

/** The database, as a command or a query sees it. It can be used only until that function returns. */
export interface Database {
  /** The key of the tenant, if it has one. */
  readonly key?: string | undefined;
  /** For a tenant: the subject of the caller's token. Undefined for a caller without one, who has all rights. */
  readonly caller?: string | undefined;
  /** Takes one statement. Compiled statements are cached. */
  prepare<Row = Record<string, SqlValue>>(sql: string, options?: StatementOptions): Statement<Row>;
  /** Runs any number of statements without parameters. */
  exec(sql: string): void;
  /** Calls `work`, and undoes its writes if it throws. Calls may be nested. */
  transactionSync<Result>(work: () => Result): Result;
  /** For `drizzle(db)` of `drizzle-orm/durable-sqlite`. */
  readonly sql: { exec(sql: string, ...parameters: SqlParameters): DrizzleCursor };
}

/** Synchronous functions of the database, by name. */
export type SqlFunctions = Readonly<Record<string, (db: Database, ...args: never[]) => unknown>>;

/** Those functions as a program calls them. */
export type SqlCalls<Functions extends SqlFunctions> = {
  readonly [Name in keyof Functions]: Functions[Name] extends (db: Database, ...args: infer Args) => infer Result
    ? (...args: Args) => Promise<Result>
    : never;
};

/** The migrations, commands and queries of a database. */
export interface DatabaseCode<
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
