// Runs the functions of a program on the database of one tenant.
import { FlotillaError } from '@flotilla/errors';
import { invalidArgument, shown } from '@flotilla/errors/internal';
import { decodeValue, failureOutcome, returned } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import { NO_KEY, PAGE_BYTES, type SizeLimit } from '@flotilla/tenants/internal';
import type { CommandWrites, RunTarget } from '../commands/function-run.js';
import { runFunction } from '../commands/run-function.js';
import type { NativeStatement } from '../connection/node-sqlite.js';
import type { PlainConnection } from '../connection/plain-connection.js';
import type { SqlFunctions } from '../database-api.js';
import { boundedRows } from './bounded-rows.js';
import { aboveLimit, isFull, pagesNearLimit } from './size-limit.js';
import { TenantWrites } from './tenant-writes.js';

/** The functions of a program. */
export interface TenantFunctions {
  readonly commands: SqlFunctions;
  readonly queries: SqlFunctions;
}

/** One call, and who makes it. */
export interface TenantCall {
  readonly key: string;
  readonly caller: string | undefined;
  readonly call: Call;
}

/** Returns the outcome. A command is a transaction of its own. @throws the failure of the connection */
export function runCommand(
  connection: PlainConnection,
  commands: SqlFunctions,
  given: TenantCall,
  limit: SizeLimit,
): Uint8Array {
  const writes = new TenantWrites(connection, 'own');
  connection.own('BEGIN');
  try {
    const before = pagesNearLimit(connection, limit);
    // A result that cannot travel fails the command.
    const outcome = returned(runFunctionOf(connection, commands, given, writes));
    const after = pagesNearLimit(connection, limit);
    const allowed = writes.mayHaveAdded ? limit.pages : limit.pagesAfterDelete;
    if (after > Math.max(before, allowed)) throw aboveLimit(after, limit);
    connection.watched(() => connection.compile('COMMIT').statement?.run());
    return outcome;
  } catch (error) {
    const isOutOfRoom = connection.failure !== undefined && isFull(connection.failure);
    if (isOutOfRoom) connection.failure = undefined;
    if (connection.failure !== undefined) throw connection.failure;
    if (connection.native.isTransaction) connection.own('ROLLBACK');
    if (writes.hasChangedSchema) connection.forgetSchema();
    return failureOutcome(isOutOfRoom ? outOfRoom(limit) : error, given.caller);
  }
}

/** Returns the outcome. @throws the failure of the connection */
export function runQuery(connection: PlainConnection, queries: SqlFunctions, given: TenantCall): Uint8Array {
  try {
    return returned(runFunctionOf(connection, queries, given, undefined));
  } catch (error) {
    if (connection.failure !== undefined) throw connection.failure;
    return failureOutcome(error, given.caller);
  }
}

/** Returns its result. Without `writes`, it is a query. */
export function runFunctionOf(
  connection: PlainConnection,
  functions: SqlFunctions,
  { key, caller, call }: TenantCall,
  writes: CommandWrites | undefined,
): unknown {
  const args = decodeValue(call.args);
  if (!Array.isArray(args)) throw invalidArgument('args', 'the arguments of a call must be a list');
  const about = { key: key === NO_KEY ? undefined : key, caller };
  const run = Object.hasOwn(functions, call.name) ? functions[call.name] : undefined;
  if (run === undefined) throw invalidArgument('name', `this member has no function ${shown(call.name)}`);
  return runFunction(
    targetOf(connection),
    (db) => run.call(functions, Object.assign(db, about), ...(args as never[])),
    writes,
  );
}

function targetOf(connection: PlainConnection): RunTarget {
  return {
    connection,
    allRows: boundedRows,
    reader: {
      read: ({ statement }, read) => connection.watched(() => read(statement as NativeStatement)),
      statementOfItsOwn: ({ sql }) => connection.watched(() => connection.native.prepare(sql)),
    },
  };
}

function outOfRoom({ pages, quota }: SizeLimit): Error {
  const details = { quota, used: 2 * pages * PAGE_BYTES, limit: pages * PAGE_BYTES };
  const message =
    "the command would make the tenant far larger than tenantBytesMax, fill its leader's disk, or exhaust an AUTOINCREMENT; nothing was changed";
  return new FlotillaError('QuotaExceeded', { message, details });
}
