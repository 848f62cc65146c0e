import {
  type FlotillaError,
  isFlotillaError,
  type Outcome,
  toFlotillaError,
  withOutcome,
} from '@flotilla/errors/internal';
import { decodeReply } from '@flotilla/protocol/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { callAborted, callTimedOut } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import type { CallOptions } from '../data/requests.js';
import { ON_UNKNOWN } from '../data/resend.js';
import { failureKind, limitWaitMs } from './retry-rules.js';

/** The pause before the next attempt (ms). */
const PAUSE_MS = 100;

/**
 * Sends a request with an idempotency key to any server, which applies it once. So each attempt is safe to repeat.
 *
 * @param name Names the call in messages
 */
export function sendOnce(
  parts: Coordination,
  name: string,
  body: Uint8Array,
  options: CallOptions,
): Promise<Uint8Array> {
  const { runtime, settings, view, long } = parts;
  const { timeoutMs: ms = settings.requestTimeoutMs, signal } = options;
  let lastError: FlotillaError | undefined;
  /** What the caller learns if the call ends now. */
  let outcome: Outcome = 'definite';
  const attempts = async (ended: AbortSignal): Promise<Uint8Array> => {
    for (;;) {
      const before = outcome;
      outcome = 'unknown';
      try {
        return await view.askAny(body, decodeReply);
      } catch (thrown) {
        lastError = toFlotillaError(thrown);
      }
      // `askAny` is made for reads, so it calls a timeout definite.
      if (lastError.outcome === 'definite' && lastError.code !== 'Timeout') outcome = before;
      const limitMs = limitWaitMs(lastError) ?? 0;
      const isFinal = failureKind(lastError) === 'refused' || limitMs > ms || long.closing.aborted;
      const refusal = isFinal ? lastError : view.refusal();
      if (refusal !== undefined) throw withOutcome(refusal, outcome);
      await delay(runtime, limitMs + PAUSE_MS, ended);
    }
  };
  const expired = (): Error => callTimedOut(name, ms, outcome, lastError);
  return withDeadline(runtime, { ms, signal, expired }, attempts).catch((thrown: unknown) => {
    const error = signal?.aborted === true ? callAborted(name, signal.reason, outcome) : thrown;
    // A server may still be working on it, in a session of its own. Only the answer to a repeat shows its end.
    if (isFlotillaError(error) && error.outcome === 'unknown')
      options[ON_UNKNOWN]?.((left) => sendOnce(parts, name, body, left));
    throw error;
  });
}
