import { utf8Encode } from '@flotilla/bytes/internal';
import { decodeReply, isStaleRun, type Reply, STALE_REPLY } from '@flotilla/machine-format/internal';
import { ANY_VERSION, type Batch, type Call, encodeBatch, encodeClientCommand } from '@flotilla/protocol/internal';
import type { Caller } from '../data/call.js';
import { keyDestination } from '../data/destination.js';
import type { CallOptions } from '../data/requests.js';
import { ON_UNKNOWN, type Resend } from '../data/resend.js';
import type { CallerParts } from './caller-parts.js';
import { readOptionsOf } from './instance-reader.js';
import type { InstanceOptions } from './instances-api.js';

/** One request to an instance. */
export interface InstanceRequest {
  readonly kind: 'call' | 'query';
  readonly headKey: string;
  /** Names the request in messages. */
  readonly name: string;
  readonly body: Uint8Array;
  /** The node that serves a local query; 0 for any. */
  readonly near: number;
  /** See `Destination.waitMs`. */
  readonly waitMs?: number;
  /** See `Destination.hasSeveralCalls`. */
  readonly hasSeveralCalls?: boolean;
  /** The body that cancels the request if its outcome is unknown. Without it, the request is repeated instead. */
  readonly standIn?: () => Uint8Array;
}

/** The first call without its arguments. A leader logs its refusal, and runs no code for it. */
export function standInFor(calls: readonly Call[]): readonly Call[] {
  return [{ name: (calls[0] as Call).name, args: new Uint8Array(0) }];
}

/** Commands that ran on an outdated state were not applied, so their reply has no outcomes. */
export async function sendCalls(
  caller: Caller,
  { kind, headKey, name, body, near, waitMs, hasSeveralCalls, standIn }: InstanceRequest,
  options: InstanceOptions & CallOptions,
): Promise<Reply> {
  const key = utf8Encode(headKey);
  const { consistency } = readOptionsOf(options);
  const place = consistency === 'stale' ? ('anywhere' as const) : ('leader' as const);
  const runsCode = kind === 'query' && waitMs === undefined ? place : undefined;
  const to = { vshard: keyDestination(0, key).vshard, group: 0, near, waitMs, runsCode, hasSeveralCalls };
  const command = { keyspace: 0, operation: { kind, key, body } };
  const onUnknown = (resend: Resend): void => {
    const other = standIn && encodeClientCommand({ keyspace: 0, operation: { kind, key, body: standIn() } });
    options[ON_UNKNOWN]?.((left) => resend(left, other));
  };
  try {
    return await (kind === 'call'
      ? caller.write(name, command, to, { ...options, [ON_UNKNOWN]: onUnknown }, replyOf)
      : caller.send({ mode: consistency, name, command, to, options }, replyOf));
  } catch (error) {
    if (isStaleRun(error)) return STALE_REPLY;
    throw error;
  }
}

/**
 * Asks a member one of the questions of `Batch`. Resolves to its outcome, if the reply has one.
 *
 * @param near See `InstanceRequest`
 */
export async function askMember(
  { sender }: CallerParts,
  headKey: string,
  batch: Pick<Batch, 'question' | 'seen' | 'within' | 'calls'> & { readonly version?: number },
  options: InstanceOptions,
  near: number = 0,
): Promise<Uint8Array | undefined> {
  const body = encodeBatch({ version: ANY_VERSION, ...batch });
  const name = batch.question === 'migrate' ? 'migrateAll' : 'a listing of instances';
  const reply = await sendCalls(sender, { kind: 'query', headKey, name, body, near }, options);
  return reply.kind === 'bare' ? reply.outcome : undefined;
}

function replyOf({ result }: { readonly result: Uint8Array }): Reply {
  return decodeReply(result);
}
