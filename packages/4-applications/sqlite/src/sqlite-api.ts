import type { CommandOptions } from '@flotilla/client';
import type { SqlCalls, SqlFunctions } from '@flotilla/sqlite-engine/internal';
import type { InstanceKey } from '@flotilla/machine';

export type {
  Database,
  RawRows,
  SqlCalls,
  SqlColumn,
  SqlCursor,
  SqlFunctions,
  SqlInput,
  SqliteDefinition,
  SqlParameters,
  SqlValue,
  Statement,
  StatementOptions,
} from '@flotilla/sqlite-engine/internal';

/** The tenants of a database in memory, for tests. */
export interface SqliteInMemory<Commands extends SqlFunctions, Queries extends SqlFunctions> extends AsyncDisposable {
  /** The commands and queries of a tenant, as a member has them. It ignores all options but `idempotencyKey`. */
  of(key?: InstanceKey, options?: CommandOptions): SqlCalls<Commands> & SqlCalls<Queries>;
  stop(): Promise<void>;
}
