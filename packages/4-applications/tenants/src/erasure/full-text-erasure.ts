// A full-text index keeps the words of a deleted row until it merges its parts, which may never happen.
import { decodeSessionResult } from '@flotilla/cluster/internal';
import { invariant, notReady, shown, toFlotillaError } from '@flotilla/errors/internal';
import { decodeReply, isReturned, settle } from '@flotilla/machine-format/internal';
import { decodeAnswer } from '@flotilla/protocol/internal';
import { tenantName } from '../format/tenant-errors.js';
import type { TenantAddress } from '../leader/jobs.js';
import type { TenantQueues } from '../leader/tenant-queues.js';
import type { TenantOperations } from '../leader/tenant-operations.js';
import type { DatabaseMember } from '../tenant-member.js';
import { HAS_FULL_TEXT, PURGE_FULL_TEXT } from './full-text-calls.js';

/**
 * Purges the full-text indexes of a database's tenants in a led group, one at a time. Resolves to why words may be
 * left.
 */
export async function eraseFullText(
  { node, replicas, database }: DatabaseMember,
  { queues, operations }: { readonly queues: TenantQueues; readonly operations: TenantOperations },
  group: number,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { directory } = await replicas.caughtUp(node, group, signal);
  const [missed, { splits }] = [[] as string[], directory.store];
  for (const [key] of directory.allOf(database)) {
    signal.throwIfAborted();
    operations.checkLeads(group);
    const reason = await purge(queues, { group, key });
    if (reason !== undefined) missed.push(`${tenantName(key)}: ${reason}`);
  }
  if (directory.store.splits !== splits) throw notReady(`group ${group} is being split`);
  return (
    missed[0] &&
    `deleted words may remain in the full-text indexes of ${missed.length} of its tenants, such as ${missed[0]}`
  );
}

/** Rejects if the leader could not take a call, and resolves to the reason if the tenant has refused it. */
async function purge(queues: TenantQueues, address: TenantAddress): Promise<string | undefined> {
  const found = await new Promise<Uint8Array | undefined>((answer, fail) =>
    queues.read(address, {
      caller: undefined,
      calls: [HAS_FULL_TEXT],
      needsNoSchema: true,
      isWanted: () => true,
      answer,
      fail,
    }),
  );
  if (isReturned(found as Uint8Array) && settle(found as Uint8Array) === false) return undefined;
  const purged = await new Promise<Uint8Array>((answer, fail) =>
    queues.write(address, {
      request: { session: undefined, answer, fail },
      task: { kind: 'calls', caller: undefined, calls: [PURGE_FULL_TEXT] },
    }),
  );
  try {
    const [left] = settle(outcomeIn(purged)) as string[];
    return left && `${shown(left)} has the option secure-delete, and not its own content; run its command rebuild`;
  } catch (error) {
    return toFlotillaError(error).message;
  }
}

/** The reverse of `resultOf`, for one call. */
function outcomeIn(result: Uint8Array): Uint8Array {
  const { answer } = decodeAnswer(decodeSessionResult(result));
  const reply = answer.kind === 'call' ? decodeReply(answer.result) : undefined;
  invariant(reply?.kind === 'outcomes', 'a command is answered with its outcome');
  return reply.outcomes[0] as Uint8Array;
}
