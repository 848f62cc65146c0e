import { ActionRecorder } from '@flotilla/machine/internal';
import type { Runtime } from '@flotilla/runtime';
import { type CallNote, PAGE_BYTES, type Run, type RunSpec } from '@flotilla/tenants/internal';
import type { PlainConnection } from '../connection/plain-connection.js';
import { boundValues } from './bounded-rows.js';
import { sqliteMessageOf } from './call-notes.js';
import { runTogether } from './shared-transaction.js';
import { runCommand, runQuery, type TenantCall, type TenantFunctions } from './tenant-calls.js';

/** A batch takes no further call after this time, in ms, or once its outcomes have this size. */
export const BATCH = { ms: 20, outcomeBytes: 65_536 } as const;

/** The calls of a batch, and where they run. */
export interface Batch {
  readonly spec: RunSpec;
  readonly functions: TenantFunctions;
  readonly runtime: Runtime;
  /** It takes at most this many of the first calls. */
  readonly callsMax: number;
  /** Hears the index of each call that begins. The result tells whether that call must stop. */
  readonly begin: (index: number) => () => boolean;
  /** Gets the index of each query that reads `db.caller`. Undefined if nobody asks. */
  readonly callerReaders: Set<number> | undefined;
}

/** What the first calls of a batch have done beside their writes. The outcomes are by request. */
export type BatchResult = Pick<Run, 'outcomes' | 'recorded' | 'calls'>;

/** @throws the failure of the connection */
export function runBatch(connection: PlainConnection, batch: Batch): BatchResult {
  const { spec, functions, runtime } = batch;
  const { kind, requests, limit, facts } = spec;
  using _ = kind === 'queries' ? boundValues(connection.native, PAGE_BYTES * (spec.record?.pages ?? 0)) : undefined;
  const newRecorder = (): ActionRecorder | undefined => facts && new ActionRecorder(facts, functions.commands, runtime);
  let recorder = newRecorder();
  const notes: CallNote[] = [];
  let calls = callsOf(batch, recorder, notes);
  let outcomes =
    kind === 'commands'
      ? runTogether(connection, functions.commands, calls, { limit, isLast: endOfBatch(runtime) })
      : undefined;
  if (outcomes === undefined) {
    // The shared transaction was undone, and so are its actions.
    if (recorder !== undefined && calls.length > 1) calls = callsOf(batch, (recorder = newRecorder()), notes);
    outcomes = runEach(connection, batch, calls);
  }
  const left = outcomes;
  const recorded =
    recorder !== undefined && recorder.actions.length + recorder.guesses.size + recorder.cancelledAfterRun.size > 0
      ? { actions: recorder.actions, guesses: recorder.guesses, cancelledAfterRun: recorder.cancelledAfterRun }
      : undefined;
  return {
    outcomes: requests.map((request) => left.splice(0, request.calls.length)).filter(({ length }) => length > 0),
    recorded,
    calls: notes,
  };
}

/** @param notes Gets one for each call that ends, in the place of that of an earlier run */
function callsOf(batch: Batch, recorder: ActionRecorder | undefined, notes: CallNote[]): TenantCall[] {
  let begunAt = 0;
  const { spec, runtime, callerReaders } = batch;
  const [{ key, requests, recursionMs }, nowMs] = [spec, Math.floor(runtime.wallClock())];
  return requests
    .flatMap(({ caller, origin, calls }) => calls.map((call) => ({ caller, origin, call })))
    .slice(0, batch.callsMax)
    .map(({ caller, origin, call }, index) => ({
      key,
      caller,
      call,
      recursionMs,
      nowMs,
      actions: recorder && { recorder, index, origin },
      begin() {
        begunAt = runtime.now();
        return batch.begin(index);
      },
      end(thrown) {
        notes[index] = { ms: runtime.now() - begunAt, sqlError: sqliteMessageOf(thrown, call.args) };
      },
      readsCaller: callerReaders && (() => void callerReaders.add(index)),
    }));
}

function runEach(
  connection: PlainConnection,
  { spec, functions, runtime }: Batch,
  calls: readonly TenantCall[],
): Uint8Array[] {
  const [outcomes, isLast] = [[] as Uint8Array[], endOfBatch(runtime)];
  for (const [at, call] of calls.entries()) {
    const outcome =
      spec.kind === 'commands'
        ? runCommand(connection, functions.commands, call, spec.limit)
        : runQuery(connection, functions.queries, call);
    outcomes.push(outcome);
    if (isLast(outcome, calls[at + 1])) break;
  }
  return outcomes;
}

/** Tells for each outcome whether a batch that begins now ends with it. */
function endOfBatch(runtime: Runtime): (outcome: Uint8Array, next: TenantCall | undefined) => boolean {
  const until = runtime.now() + BATCH.ms;
  let bytes = 0;
  return ({ length }, next) =>
    (bytes += length) > BATCH.outcomeBytes ||
    runtime.now() > until ||
    next?.actions?.recorder.takes(next.actions.origin) === false;
}
