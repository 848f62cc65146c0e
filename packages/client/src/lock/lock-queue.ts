import { isFlotillaError } from '@flotilla/errors';
import { type KeyValue, type Operation, putOperation, rangeOperation } from '@flotilla/kv/protocol';
import { onAbort } from '@flotilla/runtime';
import type { KeyValueClient } from '../client-face.js';
import { aborted, timedOut } from '../client-errors.js';
import { type HeldLease, momentOf } from '../lease/held-lease.js';
import type { KeptLeases } from '../lease/kept-leases.js';
import type { LeaseCalls } from '../lease/lease-calls.js';
import type { LockKeys } from './lock-keys.js';

export interface LockQueueOptions {
  readonly client: KeyValueClient;
  readonly calls: LeaseCalls;
  readonly kept: KeptLeases;
}

export interface LockRequest {
  readonly keys: LockKeys;
  readonly keyspace: number;
  readonly shared: boolean;
  readonly ttlMs: number;
  readonly value: Uint8Array;
}

/** A place in a queue. */
export interface Place {
  readonly lease: HeldLease;
  readonly key: Uint8Array;
  /** Create revision of the key: the order of the queue, and the fencing token. */
  readonly revision: number;
  /** The key to wait for. Undefined if the lock is held. */
  readonly before: KeyValue | undefined;
}

/** The key to wait for, and the revision at which it was read. */
type Predecessor = Pick<Place, 'before' | 'revision'>;

/**
 * Grants locks in order of arrival. Each waiter watches only its predecessor, so a release wakes one waiter. Entering
 * the queue with a new lease is one write, and leaving it by ending the lease is another.
 */
export class LockQueue {
  readonly #options: LockQueueOptions;

  constructor(options: LockQueueOptions) {
    this.#options = options;
  }

  /** Takes the lock if nobody must leave first. */
  async tryOnce(request: LockRequest, options: CallRules): Promise<Place | undefined> {
    const { keys, shared } = request;
    const free = { ...keys.before(shared), target: 'version', relation: 'equal', operand: 0 } as const;
    return this.#enter(request, [free], options);
  }

  /** Waits until the lock is held. Rejects with Timeout or Aborted, and then leaves the queue. */
  async wait(request: LockRequest, timeoutMs: number, signal: AbortSignal | undefined): Promise<Place> {
    const { runtime } = this.#options.kept;
    const end = new AbortController();
    const timer =
      timeoutMs === Infinity
        ? undefined
        : runtime.setTimer(timeoutMs, () => end.abort(timedOut('waiting for the lock', timeoutMs, 'definite')));
    const forget =
      signal && onAbort(signal, () => end.abort(aborted('waiting for the lock', signal.reason, 'definite')));
    try {
      if (signal?.aborted === true) throw aborted('waiting for the lock', signal.reason, 'definite');
      for (;;) {
        const place = await this.#enter(request, [], { signal: end.signal });
        if (place !== undefined && (await this.#comesFirst(request, place, end.signal))) return place;
      }
    } catch (error) {
      throw end.signal.aborted ? end.signal.reason : error;
    } finally {
      timer?.cancel();
      forget?.();
    }
  }

  /** One write: a lease, and a key in the queue that is attached to it. Undefined: a condition does not hold. */
  async #enter(
    { keys, keyspace, shared, ttlMs, value }: LockRequest,
    compares: Extract<Operation, { readonly kind: 'txn' }>['compares'],
    options: CallRules,
  ): Promise<Place | undefined> {
    const { calls, kept } = this.#options;
    const id = calls.newId(keyspace, keys.writers.key);
    const key = keys.own(shared, id);
    const success: Operation[] = [
      { kind: 'leaseGrant', lease: id, ttlMs },
      keys.last(shared, 1, 0),
      putOperation(key, value, { lease: id }),
    ];
    const sent = momentOf(kept.runtime);
    try {
      const { revision, answer } = await calls.txn(
        { kind: 'txn', compares, success, failure: [] },
        keyspace,
        id,
        options,
      );
      const [granted, last] = answer.answers;
      if (granted?.kind !== 'leaseGrant' || last?.kind !== 'range') return undefined;
      return { lease: kept.keep(keyspace, id, granted.ttlMs, sent), key, revision, before: last.kvs[0] };
    } catch (error) {
      if (isFlotillaError(error) && error.outcome === 'unknown') void kept.abandon(keyspace, id);
      throw error;
    }
  }

  /** Waits until this place is first. Resolves to false if its lease was lost. */
  async #comesFirst(request: LockRequest, place: Place, signal: AbortSignal): Promise<boolean> {
    const { lease } = place;
    if (lease.isLost) return false;
    if (place.before === undefined) return true;
    const end = new AbortController();
    const forget = [onAbort(signal, () => end.abort(signal.reason)), onAbort(lease.signal, () => end.abort())];
    try {
      let seen: Predecessor = place;
      while (seen.before !== undefined) {
        const leftAt = await this.#leaves(request.keyspace, seen.before.key, seen.revision, end.signal);
        seen = await this.#lastBefore(request, place, leftAt, end.signal);
      }
      return !lease.isLost;
    } catch (error) {
      if (lease.isLost) return false;
      void lease.release();
      throw error;
    } finally {
      for (const each of forget) each();
    }
  }

  /**
   * Nobody can enter ahead of a place, so an old answer never grants the lock too early. Also checks the own key: a
   * waiter whose lease was revoked must not take the lock along with the next one.
   */
  async #lastBefore(
    { keys, shared }: LockRequest,
    place: Place,
    since: number,
    signal: AbortSignal,
  ): Promise<Predecessor> {
    const { calls } = this.#options;
    const { lease, key } = place;
    const { kvs, revision } = await calls.range(keys.last(shared, 2, place.revision), lease, since, { signal });
    // A reader's key is outside the range of the writers that it waits for.
    const [own] = shared
      ? (await calls.range(rangeOperation({ key, end: undefined }), lease, revision, { signal })).kvs
      : kvs;
    if (own?.createRevision !== place.revision) lease.lose('the cluster has ended it');
    return { before: kvs[shared ? 0 : 1], revision };
  }

  /** Waits until a key that existed at `revision` is gone. Resolves to the revision of that, or Infinity if unknown. */
  async #leaves(keyspace: number, key: Uint8Array, revision: number, signal: AbortSignal): Promise<number> {
    const options = { keyspace, startRevision: revision + 1, filters: ['put'], signal } as const;
    const watch = this.#options.client.watch(key, options);
    try {
      for await (const batch of watch) if (batch.events.length > 0) return batch.revision;
    } catch (error) {
      // The deletion may have been compacted. The next read tells.
      if (!isFlotillaError(error, 'Compacted')) throw error;
    }
    if (signal.aborted) throw signal.reason;
    return Infinity;
  }
}

export interface CallRules {
  readonly signal?: AbortSignal;
  readonly timeoutMs?: number;
}
