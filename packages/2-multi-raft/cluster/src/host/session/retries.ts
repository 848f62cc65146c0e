import { type ErrorCode, type FlotillaError, isFlotillaError, timedOut, withOutcome } from '@flotilla/errors/internal';
import { backoffMs, type Deadline, delay, type Runtime, withDeadline } from '@flotilla/runtime/internal';
import { abortedByCaller } from '../errors.js';
import type { WaitOptions } from '../group-set/hosted-groups.js';
import { AttemptSlots } from './attempt-slots.js';

/** Options for calls that are retried through elections. */
export interface CallOptions extends WaitOptions {
  /** How long to keep trying, in ms (default 10,000). */
  readonly timeoutMs?: number;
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

/** Says when a call is tried again. */
export interface RetryRule {
  isTemporary(error: FlotillaError): boolean;
  pause(error: FlotillaError, failures: number, signal: AbortSignal): Promise<void>;
  /** Admits an attempt together with the pause after it. */
  inTurn?<T>(signal: AbortSignal, turn: () => Promise<T>): Promise<T>;
}

/** Repeats `attempt` after each temporary error, until the deadline. */
export function repeat<T>(
  runtime: Runtime,
  deadline: Deadline,
  rule: RetryRule,
  attempt: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return withDeadline(runtime, deadline, async (signal) => {
    let failures = 0;
    const turn = async (): Promise<{ readonly result: T } | undefined> => {
      try {
        return { result: await attempt(signal) };
      } catch (error) {
        if (!isFlotillaError(error) || !rule.isTemporary(error)) throw error;
        await rule.pause(error, ++failures, signal);
        return undefined;
      }
    };
    for (;;) {
      const answer = await (rule.inTurn?.(signal, turn) ?? turn());
      if (answer !== undefined) return answer.result;
    }
  });
}

/** One try of a call. The signal aborts when the call has ended. */
type Attempt<T> = (attempts: Attempts, signal: AbortSignal) => Promise<T>;

/** Runs the calls of one node, and repeats them. */
export class Retries {
  readonly runtime: Runtime;
  readonly #failure: () => FlotillaError | undefined;
  readonly #groupOf: ((vshard: number) => number | undefined) | undefined;
  readonly #slots = new AttemptSlots();

  /** @param failure The error that ends all calls, once the node has stopped or failed */
  constructor(
    runtime: Runtime,
    failure: () => FlotillaError | undefined,
    groupOf?: (vshard: number) => number | undefined,
  ) {
    this.#groupOf = groupOf;
    this.runtime = runtime;
    this.#failure = failure;
  }

  /**
   * Repeats `attempt` after each temporary error, also one of unknown outcome: it must be safe to repeat. The outcome
   * of the final error covers all attempts.
   */
  async run<T>(operation: string, options: CallOptions, attempt: Attempt<T>, vshard: number = 0): Promise<T> {
    const { timeoutMs: ms = DEFAULT_TIMEOUT_MS, signal: given } = options;
    const attempts = new Attempts();
    let last: FlotillaError | undefined;
    const expired = (): Error => {
      const why = last === undefined ? '' : `. Its last attempt: ${last.message}`;
      return timedOut(operation, ms, { message: `${operation} did not finish within ${ms} ms${why}`, cause: last });
    };
    const rule: RetryRule = {
      isTemporary: (error) => TEMPORARY.has(error.code),
      pause: async (error, failures, signal) => {
        last = error;
        if (this.#failure() === undefined) await delay(this.runtime, backoffMs(BACKOFF, failures), signal);
      },
      // The pause keeps its slot, so that many waiting calls cannot take the processor during an election.
      inTurn: (signal, turn) =>
        this.#slots.run(this.#groupOf?.(vshard) ?? 0, () => {
          signal.throwIfAborted();
          const failure = this.#failure();
          if (failure !== undefined) throw failure;
          return turn();
        }),
    };
    try {
      return await repeat(this.runtime, { ms, signal: given, expired }, rule, (signal) => attempt(attempts, signal));
    } catch (error) {
      const isAborted = given?.aborted === true && error === given.reason;
      const failure = isAborted ? abortedByCaller(operation, given) : error;
      const outcome = attempts.mayHaveApplied ? 'unknown' : 'definite';
      throw isFlotillaError(failure) && failure.outcome !== outcome ? withOutcome(failure, outcome) : failure;
    }
  }
}
