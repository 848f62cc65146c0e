import { type BasicCalls, basicCallsIn, coreOf } from '@flotilla/client/internal';
import { callerPartsOf, ClientCaller } from '@flotilla/client/internal/machine';
import { invalidArgument, isFlotillaError, withOutcome } from '@flotilla/errors/internal';
import type { CallOnce } from '@flotilla/kv/internal/endpoint';
import { isRefusal, throwIfRefused } from '@flotilla/machine-format/internal';
import { digestOfCall } from './digests.js';
import { IdempotencyKeys } from './idempotency-keys.js';
import { KeyedRequest } from './keyed-request.js';

/** Serves the commands of typed machines that clients send with an `idempotencyKey`. @param own The server's client */
export function callsOnce(own: () => BasicCalls | Promise<BasicCalls>): CallOnce {
  let keys: IdempotencyKeys | undefined;
  return async ({ idempotencyKey: key, headKey, call, release }, gate) => {
    const client = await own();
    if (keys?.client !== client) keys = new IdempotencyKeys(client, coreOf(client).services.parts.runtime);
    const digest = digestOfCall(headKey, call);
    const home = keys.homes.ofKeys(0, headKey);
    const request = await KeyedRequest.of({
      keys,
      gate,
      key,
      home,
      digests: { request: digest, call: digest },
      reused,
      stillRunning: reused,
    });
    /** A refusal goes to the caller as an outcome. As an error, it might make the caller try other servers. */
    let last: Uint8Array | undefined;
    try {
      await request.read();
      const outcome = await request.inSession(async (claim) => {
        last = undefined;
        const parts = callerPartsOf(basicCallsIn(client, { principal: { gate, claim } }));
        last = await new ClientCaller(parts, undefined, release).command(headKey, call, {});
        return throwIfRefused(last);
      });
      if (!request.mayBeApplied) request.chargeAnswer(outcome.length);
      return outcome;
    } catch (error) {
      if (last !== undefined && isRefusal(last)) return last;
      const concernsThisAttempt = isFlotillaError(error) && error.code !== 'InvalidArgument' && request.mayBeApplied;
      throw concernsThisAttempt ? withOutcome(error, 'unknown') : error;
    }
  };
}

function reused(): Error {
  return invalidArgument('idempotencyKey', 'this idempotencyKey was used for another call; nothing was done');
}
