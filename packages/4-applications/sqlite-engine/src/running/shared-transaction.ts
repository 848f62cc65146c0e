// A commit costs more than a small command. So the commands of a batch first try to share one, without savepoints,
// which would copy each page that a command changes.
import { failureOutcome, returned } from '@flotilla/machine-format/internal';
import type { SizeLimit } from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import type { SqlFunctions } from '../database-api.js';
import { pagesNearLimit } from './size-limit.js';
import { runFunctionOf, type TenantCall } from './tenant-calls.js';
import { TenantWrites } from './tenant-writes.js';

/**
 * Runs commands in one transaction, until `isLast` says so. Returns their outcomes. If they might not be those of
 * separate transactions, it undoes all, and returns undefined.
 *
 * @throws the failure of the connection
 */
export function runTogether(
  connection: PlainConnection,
  commands: SqlFunctions,
  calls: readonly TenantCall[],
  {
    limit,
    isLast,
  }: { readonly limit: SizeLimit; readonly isLast: (outcome: Uint8Array, next: TenantCall | undefined) => boolean },
): Uint8Array[] | undefined {
  // One command could otherwise mend the broken reference of another.
  if (calls.length < 2 || connection.ofSchema(mayDeferKeys) || pagesNearLimit(connection, limit) > 0) return undefined;
  connection.own('BEGIN');
  try {
    const outcomes = [];
    for (const [at, call] of calls.entries()) {
      const outcome = outcomeOf(connection, commands, call);
      outcomes.push(outcome);
      if (isLast(outcome, calls[at + 1])) break;
    }
    if (pagesNearLimit(connection, limit) === 0) {
      connection.watched(() => connection.compile('COMMIT').statement?.run());
      return outcomes;
    }
  } catch {
    // Run alone, each command gets its own error.
  }
  if (connection.failure !== undefined) throw connection.failure;
  if (connection.native.isTransaction) connection.own('ROLLBACK');
  return undefined;
}

/** @throws what the command throws, unless there is nothing to undo */
function outcomeOf(connection: PlainConnection, commands: SqlFunctions, call: TenantCall): Uint8Array {
  const writes = new TenantWrites(connection, 'shared', call.actions?.recorder);
  try {
    return returned(runFunctionOf(connection, commands, call, writes));
  } catch (error) {
    if (writes.hasTried || connection.failure !== undefined) throw error;
    writes.undoActions();
    return failureOutcome(error, call.caller);
  }
}

function mayDeferKeys(connection: PlainConnection): boolean {
  return connection.own("SELECT 1 FROM sqlite_schema WHERE sql LIKE '%deferred%' LIMIT 1").length > 0;
}
