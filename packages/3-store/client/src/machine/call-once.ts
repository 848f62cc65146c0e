import { type FlotillaError, isFlotillaError, toFlotillaError, withOutcome } from '@flotilla/errors/internal';
import { decodeReply, encodeCallOnceRequest, type KeyedCall } from '@flotilla/protocol/internal';
import { delay, withDeadline } from '@flotilla/runtime';
import { callAborted, callTimedOut } from '../client-errors.js';
import { failureKind } from '../request/retry-rules.js';
import type { CallerParts } from './caller-parts.js';
import type { CallOptions } from '../data/requests.js';
import { ON_UNKNOWN } from '../data/resend.js';

/** The pause before the next attempt (ms). */
const PAUSE_MS = 100;

/** Sends a command with an idempotency key to any server, which applies it once. So each attempt is safe to repeat. */
export async function callOnce(parts: CallerParts, keyed: KeyedCall, options: CallOptions): Promise<Uint8Array> {
  const { runtime, settings, askAny, closing } = parts;
  const { timeoutMs: ms = settings.requestTimeoutMs, signal } = options;
  const [{ call }, body] = [keyed, encodeCallOnceRequest(keyed)];
  let lastError: FlotillaError | undefined;
  const attempts = async (ended: AbortSignal): Promise<Uint8Array> => {
    for (let isRepeat = false; ; isRepeat = true) {
      try {
        return await askAny(body, decodeReply);
      } catch (thrown) {
        const error = (lastError = toFlotillaError(thrown));
        const isFinal = failureKind(error) === 'refused' || error.code === 'MalformedFrame' || closing().aborted;
        if (isFinal) throw isRepeat || closing().aborted ? withOutcome(error, 'unknown') : error;
      }
      await delay(runtime, PAUSE_MS, ended);
    }
  };
  const expired = (): Error => callTimedOut(call.name, ms, 'unknown', lastError);
  return withDeadline(runtime, { ms, signal, expired }, attempts).catch((thrown: unknown) => {
    const error = signal?.aborted === true ? callAborted(call.name, signal.reason, 'unknown') : thrown;
    // A server may still be working on it, in a session of its own. Only the answer to a repeat shows its end.
    if (isFlotillaError(error) && error.outcome === 'unknown')
      options[ON_UNKNOWN]?.((left) => callOnce(parts, keyed, left));
    throw error;
  });
}
