import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import { rangeOperation, vshardOfLease } from '@flotilla/protocol/internal';
import type { Coordination } from '../coordination.js';
import type { Destination } from '../data/destination.js';
import type { Guard, WriteGuard } from '../data/write-guard.js';
import type { CallOptions } from '../data/requests.js';
import { type HeldLease, KEY_GONE, KEYSPACE_DROPPED } from '../lease/held-lease.js';
import type { Grant } from '../lease/kept-leases.js';
import { untilAborted } from '../request/long-calls.js';
import { deleteRecord, type Holder, recordOf } from './permit-records.js';

/**
 * Guards the writes of one holder: each is applied before the next holder starts, or never.
 *
 * A group can only check its own leases. For data outside the lock's vShard or pinned keyspace, the holder therefore
 * takes a permit: a lease beside the data. It records the permit beside the queue before it uses it, and the next
 * holder revokes all recorded permits before it starts.
 */
export class LockGuard implements WriteGuard {
  readonly holder: Holder;
  readonly #parts: Coordination;
  readonly #own: HeldLease | undefined;
  /** By keyspace and vShard. */
  readonly #permits = new Map<string, Promise<HeldLease>>();

  /** @param own The holder's lease, unless another process keeps it */
  constructor(parts: Coordination, holder: Holder, own?: HeldLease) {
    this.#parts = parts;
    this.holder = holder;
    this.#own = own;
  }

  /** See `HeldLease.handOver`. */
  handOver(): void {
    this.#own?.handOver();
  }

  run<T>(keyspace: number, to: Destination, call: CallOptions, send: (guard: Guard) => Promise<T>): Promise<T> {
    return this.#run(keyspace, to, call, send).catch((error: unknown) => {
      const isDropped = isFlotillaError(error, 'KeyspaceDropped') && error.outcome === 'definite';
      throw isDropped && error.details.keyspace === this.holder.lease.keyspace
        ? this.#notHeld(KEYSPACE_DROPPED)
        : error;
    });
  }

  async #run<T>(keyspace: number, to: Destination, call: CallOptions, send: (guard: Guard) => Promise<T>): Promise<T> {
    const { calls, long, outage } = this.#parts;
    const { lease, keys } = this.holder;
    const vshard = keyspace === 0 ? calls.vshardAt(to) : 0;
    const isBesideLock = keyspace === lease.keyspace && vshard === vshardOfLease(lease.id);
    for (let isRetry = false; ; isRetry = true) {
      this.checkLocally();
      const permit = isBesideLock
        ? undefined
        : await long.wait(
            'checking the lock',
            call,
            (signal) => this.#checkedPermit(keyspace, vshard, signal),
            () => outage(lease.keyspace, keys.prefix) ?? outage(keyspace),
          );
      const { id } = permit ?? lease;
      try {
        return await send({ lease: id, needsKey: isBesideLock });
      } catch (error) {
        if (!isFlotillaError(error, 'LeaseExpired') || error.details.lease !== id || error.outcome === 'unknown') {
          throw error;
        }
        if (permit === undefined || isRetry) throw this.#notHeld(KEY_GONE);
        // A permit can end while the lock is still held. Recording another one shows whether it is.
        permit.lose('it has ended');
      }
    }
  }

  /** Resolves after the lock was found held, at some moment since this call began. */
  async #checkedPermit(keyspace: number, vshard: number, signal: AbortSignal): Promise<HeldLease> {
    const place = `${keyspace} ${vshard}`;
    const known = this.#permits.get(place);
    const permit = known ?? this.#take(keyspace, vshard, () => this.#permits.delete(place));
    this.#permits.set(place, permit);
    const checked = known === undefined ? undefined : this.#checkKey(signal);
    try {
      return (await untilAborted(Promise.all([permit, checked]), signal))[0];
    } finally {
      this.checkLocally();
    }
  }

  /** Concurrent writes share the result, so only the end of the lock aborts it. */
  async #take(keyspace: number, vshard: number, forget: () => void): Promise<HeldLease> {
    const { calls, kept, long } = this.#parts;
    const { keys, shared, lease, token } = this.holder;
    const signal = this.#own?.ended ?? long.closing;
    if (this.#own !== undefined) this.#own.beforeEnd = () => this.#releasePermits();
    const granting = long.retry(keyspace, signal, () =>
      kept.grant({ keyspace, key: vshard, ttlMs: lease.ttlMs }, { signal }, (grant) => ({
        compares: [],
        success: [{ ...grant, isPermit: true }],
        failure: [],
      })),
    );
    const { lease: permit } = (await granting.catch((error: unknown) => (forget(), Promise.reject(error)))) as Grant;
    permit.ended.addEventListener('abort', forget);
    permit.afterEnd = (call) => deleteRecord(calls, this.holder, permit.id, call);
    const own = { key: keys.own(shared, lease.id), end: undefined };
    const isHeld = { ...own, target: 'create', relation: 'equal', operand: token } as const;
    const txn = { kind: 'txn', compares: [isHeld], success: [recordOf(this.holder, permit)], failure: [] } as const;
    try {
      const { answer } = await long.retry(lease.keyspace, signal, () =>
        calls.txn(txn, lease.keyspace, lease.id, { signal }),
      );
      if (answer.succeeded) return permit;
      throw this.#notHeld(KEY_GONE);
    } catch (error) {
      void permit.release();
      throw error;
    }
  }

  async #releasePermits(): Promise<void> {
    await Promise.allSettled([...this.#permits.values()].map(async (permit) => (await permit).release()));
  }

  /** A permit outlives a revoked lock until its holder, or the next one, hears of that. */
  async #checkKey(signal: AbortSignal): Promise<void> {
    const { calls, long } = this.#parts;
    const { keys, shared, lease, token } = this.holder;
    const read = rangeOperation({ key: keys.own(shared, lease.id), end: undefined }, { keysOnly: true });
    const { answer } = await long.retry(lease.keyspace, signal, () => calls.range(read, lease, Infinity, { signal }));
    if (answer.kvs[0]?.createRevision !== token) throw this.#notHeld(KEY_GONE);
  }

  checkLocally(): void {
    if (this.#own?.isLost === true) throw this.#notHeld('it was lost', this.#own.signal.reason);
    if (this.#own?.isReleased === true) throw this.#notHeld('it was released');
  }

  #notHeld(why: string, cause?: unknown): FlotillaError<'LeaseExpired'> {
    const { keys, lease } = this.holder;
    const what = `${keys.kind === 'lock' ? 'lock' : 'leadership'} ${JSON.stringify(keys.name)}`;
    const message = `the ${what} is no longer held: ${why}; nothing was written`;
    return new FlotillaError('LeaseExpired', { message, details: { lease: lease.id }, cause });
  }
}
