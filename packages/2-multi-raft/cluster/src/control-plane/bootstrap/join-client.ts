import { type ErrorCode, FlotillaError, isFlotillaError, notReady, toFlotillaError } from '@flotilla/errors/internal';
import { canonicalAddress, sortedAddresses } from '@flotilla/routing/internal';
import { backoffMs, delay, type Runtime } from '@flotilla/runtime/internal';
import type { JoinRetryConfig } from '../config/cluster-config.js';
import type { ClusterEventListener } from '../events/cluster-event.js';
import { joinRejected } from '../metadata/cluster-errors.js';
import type { JoinAnswer } from './join-request.js';

/** Options for `join`. */
export interface JoinClientOptions {
  readonly runtime: Runtime;
  readonly schedule: JoinRetryConfig;
  /** Canonical addresses, without this node's. */
  readonly seeds: readonly string[];
  /** Whether there is a transport for an address. Pages support only some schemes. */
  readonly canDial: (address: string) => boolean;
  /** Sends the join request to one address. Rejects with the refusal or the connection error. */
  readonly ask: (address: string, signal: AbortSignal) => Promise<JoinAnswer>;
  /** Asks a member to forward the request to the leader of group 0. Rejects as `ask` does. */
  readonly askToForward: (address: string, signal: AbortSignal) => Promise<JoinAnswer>;
  /** Called before each attempt's delay, with a zero-based count. */
  readonly attempt: (attempt: number) => void;
  /** Asked after each attempt that has failed. True ends the attempts (default: never). */
  readonly isObsolete?: (() => Promise<boolean>) | undefined;
  readonly onEvent: ClusterEventListener;
  readonly signal: AbortSignal;
}

/** Redirects that are followed in one attempt. */
const REDIRECTS_MAX = 3;

/** Refusals that no retry can change. */
const PERMANENT: ReadonlySet<ErrorCode> = new Set([
  'NodeIdCollision',
  'WrongCluster',
  'IncompatibleVersion',
  'Unauthorized',
  'UnknownIncarnation',
  'InvalidArgument',
  'InvalidConfig',
  'JoinRejected',
  'LimitExceeded',
]);

/** Errors that may affect only this node's connections: a member may still reach the address. */
const NOT_REACHED: ReadonlySet<ErrorCode> = new Set(['Unreachable', 'Timeout', 'ConnectionClosed']);

/**
 * Asks the seeds to join, with exponential backoff. Resolves to undefined if `isObsolete` has ended that.
 *
 * @throws JoinNoSeeds without seeds; UnknownIncarnation or JoinRejected if a retry cannot help; JoinExhausted with the
 * last error; Aborted
 */
export async function join(options: JoinClientOptions): Promise<JoinAnswer | undefined> {
  const { runtime, schedule, signal, onEvent } = options;
  const seeds = sortedAddresses(options.seeds);
  if (seeds.length === 0) throw noSeeds();
  onEvent({ name: 'join.started', seeds });
  let last: FlotillaError | undefined;
  for (let attempt = 0; attempt <= schedule.maxAttempts; attempt++) {
    options.attempt(attempt);
    const delayMs = joinDelayMs(attempt, schedule);
    if (delayMs > 0) {
      onEvent({ name: 'join.backoff', attempt, delayMs });
      await delay(runtime, delayMs, signal);
    }
    signal.throwIfAborted();
    const outcome = await attemptJoin(seeds, options);
    if (!(outcome instanceof FlotillaError)) return outcome;
    last = outcome;
    onEvent({ name: 'join.attempt_failed', attempt, error: outcome.message });
    if ((await options.isObsolete?.()) === true) return undefined;
  }
  throw new FlotillaError('JoinExhausted', {
    message: `could not join after ${schedule.maxAttempts + 1} attempts at ${seeds.join(', ')}; the last error was: ${last?.message ?? ''}`,
    details: { attempts: schedule.maxAttempts + 1 },
    cause: last,
  });
}

/**
 * One attempt. It asks each seed once, and follows redirects first. Then it asks the members that named an unreachable
 * leader to forward the request. Returns the answer, or the last error.
 *
 * @throws a permanent refusal
 */
async function attemptJoin(seeds: readonly string[], options: JoinClientOptions): Promise<JoinAnswer | FlotillaError> {
  const { onEvent, signal } = options;
  const queue = [...seeds];
  const visited = new Set<string>();
  const notReached = new Set<string>();
  const redirected = new Map<string, string | undefined>();
  let redirects = 0;
  let last: FlotillaError = notReady('no address', { message: 'no seed was asked' });
  for (let address = queue.shift(); address !== undefined; address = queue.shift()) {
    if (visited.has(address)) continue;
    visited.add(address);
    try {
      return await options.ask(address, signal);
    } catch (cause) {
      const error = retryable(address, cause, signal);
      if (error.code === 'Unreachable') onEvent({ name: 'join.seed_unreachable', address });
      if (NOT_REACHED.has(error.code)) notReached.add(address);
      last = error;
      const to = redirectOf(error);
      if (error.code === 'NotLeader') redirected.set(address, to);
      if (to === undefined || visited.has(to) || !options.canDial(to)) continue;
      if (redirects === REDIRECTS_MAX) {
        onEvent({ name: 'join.redirect_refused', redirects });
        continue;
      }
      redirects += 1;
      onEvent({ name: 'join.redirect', from: address, to });
      queue.unshift(to);
    }
  }
  for (const [address, to] of redirected) {
    if (to !== undefined && options.canDial(to) && !notReached.has(to)) continue;
    onEvent({ name: 'join.forward_asked', by: address });
    try {
      return await options.askToForward(address, signal);
    } catch (cause) {
      last = retryable(address, cause, signal);
    }
  }
  return last;
}

/** The canonical address in a redirect. Undefined for other errors and invalid addresses. */
export function redirectOf(error: unknown): string | undefined {
  if (!isFlotillaError(error, 'NotLeader') || error.details.address === undefined) return undefined;
  try {
    return canonicalAddress(error.details.address);
  } catch (cause) {
    if (isFlotillaError(cause, 'InvalidArgument')) return undefined;
    throw cause;
  }
}

/** Returns the error of a join request if a retry may help, and throws otherwise. */
function retryable(address: string, cause: unknown, signal: AbortSignal): FlotillaError {
  signal.throwIfAborted();
  const error = toFlotillaError(cause);
  if (!PERMANENT.has(error.code)) return error;
  if (error.code === 'UnknownIncarnation' || error.code === 'JoinRejected') throw error;
  throw joinRejected(address, error, `${address} refused this node permanently: ${error.message}`);
}

/** The error for a node that has no seeds and may not found a cluster. */
export function noSeeds(): FlotillaError {
  return new FlotillaError('JoinNoSeeds', {
    message:
      'no seeds are set. Set seeds to the addresses of the servers of the cluster. For a new cluster of one server, give its own address, and set founders to 1',
    details: {},
  });
}

/**
 * The delay before an attempt (ms). The first attempt has none, the last has the maximum, and each earlier one has half
 * of the next, at least 1 ms. With 8 retries and 32 s: 250 ms, 500 ms, 1, 2, 4, 8, 16, 32 s.
 */
export function joinDelayMs(attempt: number, schedule: JoinRetryConfig): number {
  if (attempt <= 0 || attempt > schedule.maxAttempts) return 0;
  const { maxAttempts, maxBackoffMs } = schedule;
  const backoff = { firstMs: maxBackoffMs / 2 ** (maxAttempts - 1), maxMs: maxBackoffMs };
  return Math.max(1, Math.floor(backoffMs(backoff, attempt)));
}
