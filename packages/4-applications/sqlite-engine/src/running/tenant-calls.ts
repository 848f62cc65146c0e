// Runs the functions of a program on the database of one tenant.
import { FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';
import type { CommandOrigin, ActionRecorder } from '@flotilla/machine/internal';
import { decodeValue, failureOutcome, returned, thrownBy } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';
import {
  HAS_FULL_TEXT,
  noSpace,
  PAGE_BYTES,
  publicKeyOf,
  PURGE_FULL_TEXT,
  READ_HISTORY,
  READ_ROWS,
  type RunSpec,
  type SizeLimit,
} from '@flotilla/tenants/internal';
import { NO_KEY } from '@flotilla/machine';
import type { CallTarget } from '../commands/call-statements.js';
import { runFunction } from '../commands/database-handle.js';
import type { NativeStatement } from '../connection/node-sqlite.js';
import type { PlainConnection } from '../connection/plain-connection.js';
import type { Database, SqlFunctions } from '../database-api.js';
import { whileChecking } from '../connection/recursion-check.js';
import { boundedRows } from './bounded-rows.js';
import { CallLimits } from './call-limits.js';
import { hasFullText, purgeFullText } from './full-text-purge.js';
import { aboveLimit, pagesNearLimit } from './size-limit.js';
import { readHistory } from './read-history.js';
import { readRows } from './table-rows.js';
import { TenantWrites } from './tenant-writes.js';

/** The functions that each member has beside those of its program. No caller can name them. */
const OWN_FUNCTIONS: SqlFunctions = {
  [HAS_FULL_TEXT.name]: hasFullText,
  [PURGE_FULL_TEXT.name]: purgeFullText,
  [READ_HISTORY]: readHistory,
  [READ_ROWS]: readRows,
};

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
  /** See `RunSpec`. */
  readonly recursionMs: number;
  /** Called when it begins to run. The result tells whether it must stop. */
  readonly begin?: () => () => boolean;
  /** Called when its function has ended, with what that has thrown. */
  readonly end?: (thrown: unknown) => void;
  /** For a query: `db.now`. */
  readonly nowMs: number;
  /** For a command. Without a recorder, it can have no timers, effects and messages. */
  readonly actions?:
    | { readonly recorder: ActionRecorder; readonly index: number; readonly origin?: CommandOrigin | undefined }
    | undefined;
  /** Called whenever the function reads `db.caller`. */
  readonly readsCaller?: (() => void) | undefined;
}

/** Returns the outcome. A command is a transaction of its own. @throws the failure of the connection */
export function runCommand(
  connection: PlainConnection,
  commands: SqlFunctions,
  given: TenantCall,
  limit: SizeLimit,
): Uint8Array {
  const writes = new TenantWrites(connection, 'own', given.actions?.recorder);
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
    if (connection.failure !== undefined) throw connection.failure;
    if (connection.native.isTransaction) connection.own('ROLLBACK');
    if (writes.hasChangedSchema) connection.forgetSchema();
    writes.undoActions();
    return failureOutcome(error, given.caller);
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
  { key, caller, call, recursionMs, begin, end, readsCaller, nowMs, actions }: TenantCall,
  writes: TenantWrites | undefined,
): unknown {
  const args = decodeValue(call.args);
  if (!Array.isArray(args)) throw invalidArgument('args', 'the arguments of a call must be a list');
  const run = [functions, OWN_FUNCTIONS].find((each) => Object.hasOwn(each, call.name))?.[call.name];
  if (run === undefined) throw invalidArgument('name', `this member has no function ${shown(call.name)}`);
  const limits = new CallLimits(connection, call, { recursionMs, isInterrupted: begin?.(), writes });
  const work = (db: Database): unknown => {
    Object.assign(
      db,
      { key: publicKeyOf(key) ?? NO_KEY, caller, now: nowMs },
      actions?.recorder.begin(actions.index, actions.origin),
    );
    if (readsCaller !== undefined) Object.defineProperty(db, 'caller', { get: () => (readsCaller(), caller) });
    return run.call(functions, db, ...(args as never[]));
  };
  let thrown: unknown;
  try {
    const target = targetOf(connection, limits.checkCall);
    const result = whileChecking(limits.checkRecursion, () => runFunction(target, work, writes));
    if (limits.stop === undefined) return result;
  } catch (error) {
    thrown = error;
    if (limits.stop === undefined) throw error;
  } finally {
    actions?.recorder.end();
    end?.(thrownBy(thrown));
  }
  // The function may have caught it, and Deno passes on only its message.
  throw limits.stop;
}

function targetOf(connection: PlainConnection, checkMayGoOn: () => void): CallTarget {
  return {
    connection,
    checkMayGoOn,
    allRows: (compiled, values, options) => boundedRows(connection, compiled, values, options),
    reader: {
      read: ({ statement }, read) => connection.watched(() => read(statement as NativeStatement)),
      statementOfItsOwn: (compiled) => connection.compileAgain(compiled),
    },
  };
}

/** The outcome of a call for which SQLite has found its database or a disk full. */
export function outcomeWhenFull(kind: RunSpec['kind'], { pages, quota }: SizeLimit, caller?: string): Uint8Array {
  if (kind === 'commands' && quota === 'disk')
    return failureOutcome(noSpace(quota, 2 * pages * PAGE_BYTES, pages * PAGE_BYTES), caller);
  const details = {
    quota: kind === 'queries' ? 'disk' : quota,
    used: 2 * pages * PAGE_BYTES,
    limit: pages * PAGE_BYTES,
  } as const;
  const message =
    kind === 'queries'
      ? 'the temporary files of the query would fill the disk of its member'
      : "the command would make the tenant far larger than tenantBytesMax, take over a third of the free space on its leader's disk, or exhaust an AUTOINCREMENT; nothing was changed";
  return failureOutcome(new FlotillaError('QuotaExceeded', { message, details }), caller);
}
