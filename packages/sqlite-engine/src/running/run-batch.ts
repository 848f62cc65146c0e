import type { Runtime } from '@flotilla/runtime';
import { PAGE_BYTES, type RunOrder } from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { boundValues } from './bounded-rows.js';
import { runTogether } from './shared-transaction.js';
import { runCommand, runQuery, type TenantCall, type TenantFunctions } from './tenant-calls.js';

/** A batch takes no further call after this time, in ms, or once its outcomes have this size. */
export const BATCH = { ms: 20, outcomeBytes: 65_536 } as const;

/** The calls of a batch, and where they run. */
export interface Batch {
  readonly order: RunOrder;
  readonly functions: TenantFunctions;
  readonly runtime: Runtime;
  /** It takes at most this many of the first calls. */
  readonly callsMax: number;
  /** Hears the index of each call that begins. The result tells whether that call must stop. */
  readonly begin: (index: number) => () => boolean;
  /** Gets the index of each query that reads `db.caller`. Undefined if nobody asks. */
  readonly callerReaders: Set<number> | undefined;
}

/** Returns the outcomes of the first calls, by request. @throws the failure of the connection */
export function runBatch(connection: PlainConnection, batch: Batch): Uint8Array[][] {
  const { order, functions, runtime, callerReaders } = batch;
  const { kind, key, requests, limit, recursionMs } = order;
  using _ = kind === 'queries' ? boundValues(connection.native, PAGE_BYTES * (order.record?.pages ?? 0)) : undefined;
  const all = requests
    .flatMap(({ caller, calls }) => calls.map((call) => ({ caller, call })))
    .slice(0, batch.callsMax)
    .map(({ caller, call }, index): TenantCall => ({
      key,
      caller,
      call,
      recursionMs,
      begin: () => batch.begin(index),
      readsCaller: callerReaders && (() => void callerReaders.add(index)),
    }));
  const runEach = (isLast = endOfBatch(runtime)): Uint8Array[] => {
    const each = [];
    for (const call of all) {
      const outcome =
        kind === 'commands'
          ? runCommand(connection, functions.commands, call, limit)
          : runQuery(connection, functions.queries, call);
      each.push(outcome);
      if (isLast(outcome)) break;
    }
    return each;
  };
  const together =
    kind === 'commands' && runTogether(connection, functions.commands, all, { limit, isLast: endOfBatch(runtime) });
  const outcomes = together || runEach();
  return requests.map(({ calls }) => outcomes.splice(0, calls.length)).filter(({ length }) => length > 0);
}

/** Tells for each outcome whether a batch that begins now ends with it. */
function endOfBatch(runtime: Runtime): (outcome: Uint8Array) => boolean {
  const until = runtime.now() + BATCH.ms;
  let bytes = 0;
  return ({ length }) => (bytes += length) > BATCH.outcomeBytes || runtime.now() > until;
}
