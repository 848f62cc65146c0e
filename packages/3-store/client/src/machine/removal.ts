import { utf8Encode } from '@flotilla/bytes/internal';
import { type ErrorCode, isFlotillaError } from '@flotilla/errors';
import { ANY_VERSION, deleteRangeOperation, encodeBatch, prefixRange } from '@flotilla/protocol/internal';
import {
  AWAITED_PREFIX,
  isRefusedForTenants,
  REMOVAL,
  returned,
  throwIfRefused,
  TIMER_PREFIX,
} from '@flotilla/machine-format/internal';
import type { Caller } from '../data/call.js';
import { keyDestination } from '../data/destination.js';
import type { CallOptions } from '../data/requests.js';
import type { Send } from './call-order.js';
import type { CallerParts } from './caller-parts.js';
import { sendCalls } from './send-calls.js';

/** The leader runs no machines, the instance is damaged, or the token may only write its keys. */
const NOT_BY_LEADER: readonly ErrorCode[] = ['InvalidArgument', 'PermissionDenied'];

/**
 * Removes instances. One without timers is a delete of its keys. Timers can be too many for one step, so an instance
 * that has any is left to its leader.
 */
export function removalBy({ client, sender }: CallerParts): Send {
  return async (headKey, _, options) => {
    try {
      const existed = await deleteIfWithoutTimers(sender, headKey, options);
      return existed === undefined ? await askLeader(sender, headKey, options) : [returned(existed)];
    } catch (error) {
      if (isRefusedForTenants(error)) return await askLeader(sender, headKey, options);
      if (!isFlotillaError(error) || error.outcome === 'unknown' || !NOT_BY_LEADER.includes(error.code)) throw error;
      return [returned((await client.delete({ prefix: headKey }, options)).deleted > 0)];
    }
  };
}

/** Resolves to whether the instance existed, or to undefined if it may have timers. */
function deleteIfWithoutTimers(sender: Caller, headKey: string, options: CallOptions): Promise<boolean | undefined> {
  const key = utf8Encode(headKey);
  // A timer that has failed lies in the mailbox, and has only its mark here.
  const timers = [TIMER_PREFIX, AWAITED_PREFIX].map((prefix) => prefixRange(utf8Encode(headKey + prefix)));
  const operation = {
    kind: 'txn',
    compares: timers.map((range) => ({ ...range, target: 'version', relation: 'equal', operand: 0 }) as const),
    success: [deleteRangeOperation(prefixRange(key))],
    failure: [],
  } as const;
  return sender.write('remove', { keyspace: 0, operation }, keyDestination(0, key), options, ({ answers: [answer] }) =>
    answer?.kind === 'deleteRange' ? answer.deleted > 0 : undefined,
  );
}

async function askLeader(sender: Caller, headKey: string, options: CallOptions): Promise<readonly Uint8Array[]> {
  const body = encodeBatch({ version: ANY_VERSION, calls: [REMOVAL] });
  const reply = await sendCalls(sender, { kind: 'call', headKey, name: 'remove', body, near: 0 }, options);
  return reply.kind === 'outcomes' ? reply.outcomes.map(throwIfRefused) : [];
}
