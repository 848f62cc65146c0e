// One connection serves many tenants in turn, so a statement must neither read nor change anything that outlasts its
// tenant's turn. Only rows and their transactions qualify. For any other statement the connection fails, and the call
// runs again on a connection of its own.
import { type FlotillaError, internalError } from '@flotilla/errors/internal';
import type { StatementKind } from '../sql/statement-kind.js';
import type { Compiled } from './plain-connection.js';
import { TenantConnection } from './tenant-connection.js';

const SHARED_KINDS: ReadonlySet<StatementKind> = new Set(['read', 'rows', 'savepoint', 'transaction']);
/** The functions and tables that tell of the connection, or of its file. */
const OF_CONNECTION = /total_changes|pragma|\btemp\b|sqlite_(?:temp|stmt|dbpage|memstat)|dbstat|flotilla_reset/i;
const SCHEMA = `SELECT name, sql, type = 'table' AND rootpage = 0 AS isVirtual FROM sqlite_schema`;

/** The failure of a shared connection that has met such a statement. */
export const NEEDS_OWN_CONNECTION: FlotillaError = internalError('the call needs a connection of its own');

export class SharedConnection extends TenantConnection {
  override compile(sql: string): Compiled {
    if (this.knownKindOf(sql) !== undefined) return super.compile(sql);
    const compiled = OF_CONNECTION.test(sql) ? undefined : super.compile(sql);
    if (compiled !== undefined && SHARED_KINDS.has(compiled.kind)) return compiled;
    this.forget(sql);
    throw (this.failure ??= NEEDS_OWN_CONNECTION);
  }

  /**
   * A virtual table and statistics live in the connection, and a view or a trigger may use what a statement must not.
   */
  mayServeSchema(): boolean {
    return this.own<{ name: string; sql: string | null; isVirtual: bigint }>(SCHEMA).every(
      ({ name, sql, isVirtual }) =>
        isVirtual === 0n && !name.startsWith('sqlite_stat') && !OF_CONNECTION.test(sql ?? ''),
    );
  }
}
