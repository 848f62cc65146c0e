// Serves what clients send with an `idempotencyKey`: commands of machines, and writes of keys.
import { type BasicCalls, basicCallsIn, coreOf, destinationOf, requireNotDropped } from '@flotilla/client/internal';
import { callerPartsOf, ClientCaller } from '@flotilla/client/internal/machine';
import { invalidArgument, isFlotillaError, withOutcome } from '@flotilla/errors/internal';
import type { KeyedRequests, TokenGate } from '@flotilla/kv/internal/endpoint';
import { isRefusal, throwIfRefused } from '@flotilla/machine-format/internal';
import {
  encodeKeyedAnswer,
  isNamedKeyspace,
  type KeyedAnswer,
  type KeyedCall,
  type KeyedWrite,
} from '@flotilla/protocol/internal';
import { digestOfCall, digestOfWrite } from './digests.js';
import { IdempotencyKeys } from './idempotency-keys.js';
import { KeyedRequest } from './keyed-request.js';

/** @param own The server's client */
export function keyedRequests(own: () => BasicCalls | Promise<BasicCalls>): KeyedRequests {
  let keys: IdempotencyKeys | undefined;
  const keysOfServer = async (): Promise<IdempotencyKeys> => {
    const client = await own();
    if (keys?.client !== client) keys = new IdempotencyKeys(client, coreOf(client).services.parts.runtime);
    return keys;
  };
  return {
    call: async (call, gate) => callOnce(await keysOfServer(), call, gate),
    write: async (write, gate) => writeOnce(await keysOfServer(), write, gate),
  };
}

async function callOnce(
  keys: IdempotencyKeys,
  { idempotencyKey: key, headKey, call, release }: KeyedCall,
  gate: TokenGate | undefined,
): Promise<Uint8Array> {
  const digest = digestOfCall(headKey, call);
  const [home, digests] = [keys.homes.ofKeys(0, headKey), { request: digest, call: digest }];
  const request = await KeyedRequest.of({ keys, gate, key, home, digests, reused, stillRunning: reused });
  /** A refusal goes to the caller as an outcome. As an error, it might make the caller try other servers. */
  let last: Uint8Array | undefined;
  try {
    await request.read();
    const outcome = await request.inSession(async (claim) => {
      last = undefined;
      const parts = callerPartsOf(basicCallsIn(keys.client, { principal: { gate, claim } }));
      last = await new ClientCaller(parts, undefined, release).command(headKey, call, {});
      return throwIfRefused(last);
    });
    if (!request.mayBeApplied) request.chargeAnswer(outcome.length);
    return outcome;
  } catch (error) {
    if (last !== undefined && isRefusal(last)) return last;
    throw withOutcomeOf(request, error);
  }
}

async function writeOnce(keys: IdempotencyKeys, write: KeyedWrite, gate: TokenGate | undefined): Promise<KeyedAnswer> {
  const { idempotencyKey: key, command, isUpdate } = write;
  const { keyspace, operation } = command;
  const to = destinationOf(command);
  // The visitor pays before anything is recorded.
  coreOf(basicCallsIn(keys.client, { principal: { gate } })).prepare(operation, { keyspace });
  // A recorded session cannot follow its command to a new keyspace of the same name, so a drop must show now.
  if (isNamedKeyspace(keyspace)) await requireNotDropped(keys.client, keyspace);
  const [home, digests] = [keys.homes.ofVShard(keyspace, to.vshard), { request: digestOfWrite(write) }];
  const request = await KeyedRequest.of({ keys, gate, key, home, digests, reused, stillRunning: reused });
  try {
    await request.read();
    const keyed = await request.inSession<KeyedAnswer>(
      (claim) => {
        const { caller } = coreOf(basicCallsIn(keys.client, { principal: { gate, claim } }));
        return caller.write(operation.kind, command, to, undefined, (answer, revision, group) => ({
          answer,
          revision,
          group,
        }));
      },
      ({ answer }) => isUpdate && answer.kind === 'txn' && !answer.succeeded,
    );
    if (!request.mayBeApplied || isUpdate) request.chargeAnswer(encodeKeyedAnswer(keyed).length);
    return keyed;
  } catch (error) {
    throw withOutcomeOf(request, error);
  }
}

/** The failure of a repeat says nothing about the request that it repeats. */
function withOutcomeOf(request: KeyedRequest, error: unknown): unknown {
  const concernsThisAttempt = isFlotillaError(error) && error.code !== 'InvalidArgument' && request.mayBeApplied;
  return concernsThisAttempt ? withOutcome(error, 'unknown') : error;
}

function reused(): Error {
  return invalidArgument('idempotencyKey', 'this idempotencyKey was used for another call; nothing was done');
}
