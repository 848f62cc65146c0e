import type { CallOptions } from '@flotilla/cluster';
import type { GroupServer, ReplicateOptions } from '@flotilla/node';
import type { SqlCalls, SqlFunctions } from '@flotilla/sqlite-engine/internal';

export type {
  Database,
  // oxlint-disable-next-line typescript/no-deprecated -- programs of earlier releases import it
  DrizzleCursor,
  RawRows,
  SqlCalls,
  SqlColumn,
  SqlCursor,
  SqlFunctions,
  SqlInput,
  SqlParameters,
  SqlValue,
  Statement,
  StatementOptions,
} from '@flotilla/sqlite-engine/internal';

/** The code of a database. */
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
  /**
   * A database file with which a new cluster begins, such as one of `copyTo`. All founders need the same file. A member
   * that has data, or that joins, ignores it.
   */
  readonly startFrom?: string;
  /**
   * How many of the first migrations `startFrom` has already, if neither Flotilla, Drizzle nor Prisma has noted that in
   * it.
   */
  readonly baseline?: number;
}

/** Options for `replicateSqlite`: those of `replicate` for one group, and the code of the database. */
export interface SqliteOptions<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends Omit<ReplicateOptions, 'machine' | 'exactlyOnce' | 'runtime'>, SqliteDefinition<Commands, Queries> {}

/** Options for `replicateSqlite` with `listen` and `seeds`, in place of `id` and `members`. */
export interface SqliteSeedOptions<Commands extends SqlFunctions, Queries extends SqlFunctions> extends Omit<
  SqliteOptions<Commands, Queries>,
  'id' | 'members' | 'join'
> {
  /** The address of this member, such as `ws://127.0.0.1:7101`. */
  readonly listen: string;
  /**
   * The addresses of all first members, the same on each (default: this one alone). Their ids are 1, 2, 3… in sorted
   * order.
   */
  readonly seeds?: string | readonly string[];
}

/** Options for the calls of a member. */
export interface SqliteCallOptions extends CallOptions {
  /**
   * With `stale`, a query reads this member's copy as it is. It needs no majority, and may be behind. `local` means the
   * same.
   */
  readonly consistency?: 'linearizable' | 'stale' | 'local';
}

/** The calls of a replicated database. */
export interface SqliteCalls<Commands extends SqlFunctions, Queries extends SqlFunctions> {
  readonly commands: SqlCalls<Commands>;
  readonly queries: SqlCalls<Queries>;
}

/** A database in memory, for tests. */
export interface SqliteInMemory<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends SqliteCalls<Commands, Queries>, AsyncDisposable {
  /** The commands and queries, as a member has them. It ignores the options. */
  of(options?: SqliteCallOptions): SqlCalls<Commands> & SqlCalls<Queries>;
  /** Those of a tenant, as a member with `numGroups` has them. */
  of(key: string | undefined, options?: SqliteCallOptions): SqlCalls<Commands> & SqlCalls<Queries>;
  stop(): Promise<void>;
}

/** A member of a replicated SQLite database. */
export interface SqliteMember<Commands extends SqlFunctions, Queries extends SqlFunctions>
  extends SqliteCalls<Commands, Queries>, Pick<GroupServer, 'readiness' | 'stop'>, AsyncDisposable {
  /** The node itself: its status, its certificates, and changes of members. */
  readonly node: Omit<GroupServer, 'start' | 'call' | 'propose' | 'submit' | 'query'>;
  /** The commands and queries. The options give them another timeout than 10 seconds, a signal, or stale reads. */
  of(options?: SqliteCallOptions): SqlCalls<Commands> & SqlCalls<Queries>;
  /** As `of`, with `commands` and `queries` apart. */
  with(options: SqliteCallOptions): SqliteCalls<Commands, Queries>;
  /** Resolves once this member has caught up, and its migrations have run. Calls wait for that by themselves. */
  ready(options?: CallOptions): Promise<void>;
  /**
   * Writes a consistent copy to a new file, while commands go on. It has every command that was answered before.
   * Rejects with InvalidArgument if the file exists. With `consistency: 'stale'` it needs no majority, and may be
   * behind.
   */
  copyTo(path: string, options?: Pick<SqliteCallOptions, 'consistency'>): Promise<void>;
}
