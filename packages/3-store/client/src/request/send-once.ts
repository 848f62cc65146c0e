import { type FlotillaError, isFlotillaError, toFlotillaError, withOutcome } from '@flotilla/errors/internal';
import { decodeReply } from '@flotilla/protocol/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { callAborted, callTimedOut } from '../client-errors.js';
import type { Coordination } from '../coordination.js';
import type { CallOptions } from '../data/requests.js';
import { ON_UNKNOWN } from '../data/resend.js';
import { failureKind } from './retry-rules.js';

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
  const attempts = async (ended: AbortSignal): Promise<Uint8Array> => {
    for (let isRepeat = false; ; isRepeat = true) {
      try {
        return await view.askAny(body, decodeReply);
      } catch (thrown) {
        const error = (lastError = toFlotillaError(thrown));
        const isFinal = failureKind(error) === 'refused' || error.code === 'MalformedFrame' || long.closing.aborted;
        if (isFinal) throw isRepeat || long.closing.aborted ? withOutcome(error, 'unknown') : error;
      }
      await delay(runtime, PAUSE_MS, ended);
    }
  };
  const expired = (): Error => callTimedOut(name, ms, 'unknown', lastError);
  return withDeadline(runtime, { ms, signal, expired }, attempts).catch((thrown: unknown) => {
    const error = signal?.aborted === true ? callAborted(name, signal.reason, 'unknown') : thrown;
    // A server may still be working on it, in a session of its own. Only the answer to a repeat shows its end.
    if (isFlotillaError(error) && error.outcome === 'unknown')
      options[ON_UNKNOWN]?.((left) => sendOnce(parts, name, body, left));
    throw error;
  });
}
