import { crc32c, equals } from '@flotilla/bytes';
import type { Batch } from '@flotilla/protocol/internal';
import { deltaBetween, encodeReply, isReturned, TAKES_DELTAS } from '@flotilla/machine-format/internal';
import { BoundedCache } from '@flotilla/runtime/internal';
import type { InstanceAddress } from '../instance/instance-address.js';

/** The results that a member keeps, for all instances. A follower whose last one has left gets the next one whole. */
const KEPT_BYTES_MAX = 16 * 1_048_576;
/** Results that all their callers have left behind. Kept apart, those of busy instances do not push out the others. */
const SUPERSEDED_BYTES_MAX = 4 * 1_048_576;
/** What a kept result takes beside its bytes and its key, roughly. */
const ENTRY_BYTES = 400;
/** What each of its callers takes beside the name, roughly. */
const CALLER_BYTES = 100;
/** A shorter result is sent whole. */
const DELTA_FROM_BYTES = 64;
/** Stands for the callers of a query that has not looked at its caller. */
const ANYBODY = '';
const NO_OUTCOME = new Uint8Array(0);

/** A run of a followed query. */
export interface Run {
  readonly stamp: string;
  readonly reply: Uint8Array;
  readonly digest: string;
  /** The query has not looked at its caller. */
  readonly isForAll: boolean;
  /** From earlier results to this one, by their digests. Most followers have the same. */
  readonly deltas: Map<string, Uint8Array>;
}

/** Equal results are kept once, however many callers have got them. */
interface KeptResult {
  readonly reply: Uint8Array;
  /** A delta from it would tell any other holder of a token about a result that was not meant for that holder. */
  readonly callers: Set<string>;
  /** The callers that have not asked for a later result yet. */
  readonly remaining: Set<string>;
  readonly bytes: number;
}

/** Keeps the results that followers have got, so that each gets only what differs from its last one. */
export class FollowedResults {
  readonly #kept = new BoundedCache(KEPT_BYTES_MAX, bytesOf);
  readonly #superseded = new BoundedCache(SUPERSEDED_BYTES_MAX, bytesOf);

  /** @param last The digest of the follower's result */
  replyOf({ stored }: InstanceAddress, batch: Batch, run: Run, last: string | undefined): Uint8Array {
    const { stamp, reply, digest, isForAll, deltas } = run;
    // A failure is answered as that of any query.
    if (!isReturned(reply)) return reply;
    const seen = `${stamp} ${digest}`;
    const query = JSON.stringify([stored, batch.calls[0]?.name]);
    const caller = isForAll ? ANYBODY : JSON.stringify([batch.caller]);
    const kept =
      last !== digest && batch.seen?.endsWith(TAKES_DELTAS) ? this.#supersede(query + last, caller) : undefined;
    const earlier = kept?.callers.has(caller) === true ? kept.reply : undefined;
    if (reply.length >= DELTA_FROM_BYTES) this.#keep(query + digest, reply, caller);
    if (last === digest) return encodeReply({ kind: 'change', seen, outcome: NO_OUTCOME });
    if (earlier !== undefined && last !== undefined) {
      const delta = deltas.get(last) ?? deltaBetween(earlier, reply);
      deltas.set(last, delta);
      if (delta.length < reply.length) return encodeReply({ kind: 'delta', seen, delta });
    }
    return encodeReply({ kind: 'change', seen, outcome: reply });
  }

  clear(): void {
    this.#kept.clear();
    this.#superseded.clear();
  }

  #keep(key: string, reply: Uint8Array, caller: string): void {
    const known = this.#kept.get(key) ?? this.#superseded.get(key);
    // A caller can make a result with the digest of another.
    const isEqual = known !== undefined && equals(known.reply, reply);
    const result = isEqual
      ? known
      : { reply, callers: new Set<string>(), remaining: new Set<string>(), bytes: ENTRY_BYTES + reply.length };
    const bytes = result.bytes + (result.callers.has(caller) ? 0 : CALLER_BYTES + caller.length);
    result.callers.add(caller);
    result.remaining.add(caller);
    this.#kept.set(key, { ...result, bytes });
  }

  #supersede(key: string, caller: string): KeptResult | undefined {
    const result = this.#kept.get(key);
    if (result === undefined) return this.#superseded.get(key);
    result.remaining.delete(caller);
    if (result.remaining.size > 0) return result;
    this.#kept.delete(key);
    this.#superseded.set(key, result);
    return result;
  }
}

function bytesOf(key: string, result: KeptResult): number {
  return key.length + result.bytes;
}

/** CRC-32C and FNV-1a. With only one of them, one change in four billion would be missed. */
export function digestOf(bytes: Uint8Array): string {
  let hash = 0x811c_9dc5;
  for (let at = 0; at < bytes.length; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x100_0193);
  return `${crc32c(bytes).toString(36)}.${(hash >>> 0).toString(36)}`;
}
