import { equals } from '@flotilla/bytes';
import { isFlotillaError } from '@flotilla/errors';
import { type Batch, type Call, encodeBatch } from '@flotilla/protocol/internal';
import { applyDelta, LONG_POLL_MS, TAKES_DELTAS } from '@flotilla/machine-format/internal';
import { onAbort } from '@flotilla/runtime/internal';
import { callAborted, clientClosed } from '../client-errors.js';
import { backoffMs, WATCH_BACKOFF } from '../connection/backoff.js';
import { connectionReports } from '../live/connection-reports.js';
import type { FollowOptions } from '../live/live-api.js';
import { DONE, linkedAbort, pause } from '../request/long-calls.js';
import { exceedsWatches, failureKind, isPassing, limitWaitMs } from '../request/retry-rules.js';
import { WatchRefusals } from '../watch/watch-refusals.js';
import type { CallerParts } from './caller-parts.js';
import type { InstanceOptions } from './instances-api.js';
import { sendCalls } from './send-calls.js';

const OPERATION = 'following the query';
/** A leader that cannot wait for a change is asked this often, in ms. */
const FALLBACK_MS = 1_000;
/** Without long polls, only a late answer shows an outage (ms). */
const OUTAGE_MS = 5_000;
/** A long result on a slow link must not time out, and each attempt has a limit of its own (ms). */
const TIMEOUT_MS = 3_600_000;

/** A member or a client, as far as a follower needs it. */
export interface QueryCaller {
  /** See `Batch.version`. */
  readonly version: number;
  /** Resolves to the outcome of a query. It runs no command, whatever the name. */
  query(headKey: string, call: Call, options: InstanceOptions): Promise<Uint8Array>;
}

/** An outcome, which is empty if it is the last one. Without `seen`, the leader cannot wait for the next. */
interface Answer {
  readonly outcome: Uint8Array;
  readonly seen?: string;
}

/**
 * Yields the outcome of a query whenever it differs, by long polls of the instance's leader. So only results leave the
 * servers, and a slow reader or link gets fewer of them. The first one has every command that was answered before.
 *
 * @param within The entries of a search. It ends once the instance has none of them
 */
export async function* followQuery(
  parts: CallerParts,
  caller: QueryCaller,
  headKey: string,
  call: Call,
  { signal: given, onConnection }: FollowOptions,
  within?: Batch['within'],
): AsyncGenerator<Uint8Array, void, undefined> {
  const { runtime } = parts;
  if (parts.closing().aborted) throw clientClosed(OPERATION, 'definite');
  const end = linkedAbort(given, parts.closing());
  const { signal } = end;
  const report = connectionReports(onConnection);
  onAbort(signal, () => report(false));
  const refusals = new WatchRefusals(runtime);
  let isConnected = false;
  let seen: string | undefined;
  let last: Uint8Array | undefined;
  try {
    for (let failures = 0; !signal.aborted;) {
      let answer: Answer | undefined;
      try {
        const timeoutMs = isConnected && seen === undefined ? OUTAGE_MS : TIMEOUT_MS;
        answer = await ask(parts, caller, headKey, call, { seen, within }, last, { signal, timeoutMs });
      } catch (error) {
        if (signal.aborted) break;
        if (!isFlotillaError(error)) throw error;
        // A follower that resumes may still be counted on its former connection, so only a new one is one too many.
        if ((last === undefined && exceedsWatches(error)) || refusals.isFinal(error)) throw error;
        // After a lost poll, a question that does not wait finds out whether the failure lasts.
        if (seen === undefined && !isPassing(error)) throw error;
        if (failureKind(error) !== 'busy') report((isConnected = false));
        seen = undefined;
        await pause(runtime, limitWaitMs(error) || backoffMs(runtime, WATCH_BACKOFF, ++failures), signal);
        if (parts.msUntilDial() > 0) await pause(runtime, parts.msUntilDial(), signal);
        continue;
      }
      if (signal.aborted || answer === undefined) break;
      if (seen !== undefined) {
        failures = 0;
        refusals.reset();
      }
      const { outcome } = answer;
      seen = answer.seen;
      report((isConnected = true));
      if (outcome.length > 0 && (last === undefined || !equals(last, outcome))) {
        // A copy: the outcome is a view of a whole frame, and the reader may edit the bytes in a result.
        last = new Uint8Array(outcome);
        yield outcome;
      }
      if (seen === undefined) await pause(runtime, FALLBACK_MS, signal);
    }
    if (given?.aborted === true) throw callAborted(OPERATION, given.reason, 'definite');
  } finally {
    end.abort(DONE);
  }
}

async function ask(
  { sender }: CallerParts,
  caller: QueryCaller,
  headKey: string,
  call: Call,
  { seen, within }: Pick<Batch, 'seen' | 'within'>,
  last: Uint8Array | undefined,
  options: InstanceOptions,
): Promise<Answer | undefined> {
  const body = encodeBatch({
    version: caller.version,
    question: 'change',
    seen: seen && seen + TAKES_DELTAS,
    within,
    calls: [call],
  });
  // The leader may be late, since it spreads the answers to many followers.
  const waitMs = seen === undefined ? 0 : 1.5 * LONG_POLL_MS;
  const request = { kind: 'query', headKey, name: call.name, body, near: 0, waitMs } as const;
  const reply = await sendCalls(sender, request, options);
  if (reply.kind === 'change' || reply.kind === 'bare') return reply;
  if (reply.kind === 'delta' && last) return { seen: reply.seen, outcome: applyDelta(last, reply.delta) };
  if (within !== undefined) return undefined;
  // The server lacks a query that this member has.
  return { outcome: await caller.query(headKey, call, options) };
}
