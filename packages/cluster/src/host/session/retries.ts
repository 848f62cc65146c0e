import { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
import { timedOut } from '@flotilla/errors/internal';
import { delay, type Runtime, withDeadline } from '@flotilla/runtime';
import { backoffMs } from '@flotilla/runtime/internal';
import { abortedByCaller } from '../errors.js';
import type { WaitOptions } from '../group-set/hosted-groups.js';

/** Options for calls that are retried through elections. */
export interface CallOptions extends WaitOptions {
  /** How long to keep trying, in ms (default 10,000). */
  readonly timeoutMs?: number;
}

/** The node that makes a call. */
export interface Caller {
  readonly runtime: Runtime;
  /** The error that ends all its calls, once the node has stopped or failed. */
  failure(): FlotillaError | undefined;
}

const DEFAULT_TIMEOUT_MS = 10_000;
const BACKOFF = { firstMs: 10, maxMs: 200 };

/** Errors that an election, a move, a split or some patience may cure. Those of a node are another node's here. */
const TEMPORARY: ReadonlySet<ErrorCode> = new Set([
  'Aborted',
  'ConfChangeInProgress',
  'ConnectionClosed',
  'GroupNotFound',
  'GroupStopped',
  'NotLeader',
  'NotReady',
  'Overloaded',
  'ProposalDropped',
  'ProposalOutcomeUnknown',
  'Shutdown',
  'StorageFailed',
  'StorageFull',
  'Timeout',
  'Unreachable',
  'VShardNotMapped',
  'WrongOwner',
]);

/** Tracks whether any attempt of a call may have taken effect. */
export class Attempts {
  #undecided = 0;

  /** Whether an attempt is in flight, or has ended with an unknown outcome. */
  get mayHaveApplied(): boolean {
    return this.#undecided > 0;
  }

  /** Counts a request that changes the group until it is definitely refused. */
  async track<T>(request: () => Promise<T>): Promise<T> {
    this.#undecided++;
    try {
      return await request();
    } catch (error) {
      if (isFlotillaError(error) && error.outcome === 'definite') this.#undecided--;
      throw error;
    }
  }
}

/**
 * Repeats `attempt` after each temporary error, also one of unknown outcome: it must be safe to repeat. The outcome of
 * the final error covers all attempts.
 */
export async function withRetries<T>(
  caller: Caller,
  operation: string,
  { timeoutMs: ms = DEFAULT_TIMEOUT_MS, signal: given }: CallOptions,
  attempt: (attempts: Attempts, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { runtime } = caller;
  const attempts = new Attempts();
  let last: FlotillaError | undefined;
  const expired = (): Error => {
    const why = last === undefined ? '' : `. Its last attempt: ${last.message}`;
    return timedOut(operation, ms, { message: `${operation} did not finish within ${ms} ms${why}`, cause: last });
  };
  try {
    return await withDeadline(runtime, { ms, signal: given, expired }, async (signal) => {
      for (let failures = 1; ; failures++) {
        const failure = caller.failure();
        if (failure !== undefined) throw failure;
        try {
          return await attempt(attempts, signal);
        } catch (error) {
          if (!isFlotillaError(error) || !TEMPORARY.has(error.code)) throw error;
          last = error;
        }
        if (caller.failure() === undefined) await delay(runtime, backoffMs(BACKOFF, failures), signal);
      }
    });
  } catch (error) {
    const isAborted = given?.aborted === true && error === given.reason;
    throw withOutcome(isAborted ? abortedByCaller(operation, given) : error, attempts);
  }
}

function withOutcome(error: unknown, attempts: Attempts): unknown {
  const outcome = attempts.mayHaveApplied ? 'unknown' : 'definite';
  if (!isFlotillaError(error) || error.outcome === outcome) return error;
  const { code, details, cause } = error;
  return new FlotillaError(code, { message: error.message.slice(`${code}: `.length), details, outcome, cause });
}
