import { isFlotillaError } from '@flotilla/errors';
import { putOperation } from '@flotilla/kv/protocol';
import { delay, onAbort } from '@flotilla/runtime';
import { type BytesLike, bytesOf } from '../data/arguments.js';
import type { CallOptions } from '../data/requests.js';
import { type HeldLease, momentOf } from '../lease/held-lease.js';
import type { KeptLeases } from '../lease/kept-leases.js';
import type { LeaseCalls } from '../lease/lease-calls.js';
import type { Registration } from './presence-face.js';

/** Until a key that was lost is written again after a failure, in ms. */
const RETRY_MS = 1_000;

/** What a registration is made of. */
export interface RegistrationOptions {
  readonly calls: LeaseCalls;
  readonly kept: KeptLeases;
  readonly keyspace: number;
  readonly key: Uint8Array;
  readonly ttlMs: number;
}

/** A key on a lease of its own, which is written again whenever the lease was lost. */
export class KeptRegistration implements Registration {
  readonly #options: RegistrationOptions;
  readonly #end = new AbortController();
  #value: Uint8Array;
  #lease: HeldLease | undefined;

  private constructor(options: RegistrationOptions, value: Uint8Array) {
    this.#options = options;
    this.#value = value;
  }

  /** Writes the key for the first time. Rejects as `put` does. */
  static async start(options: RegistrationOptions, value: Uint8Array, rules?: CallOptions): Promise<KeptRegistration> {
    const registration = new KeptRegistration(options, value);
    await registration.#write(rules);
    return registration;
  }

  /** One write: a new lease, and the key on it. */
  async #write(rules?: CallOptions): Promise<void> {
    const { calls, kept, keyspace, key, ttlMs } = this.#options;
    const id = calls.newId(keyspace, key);
    const sent = momentOf(kept.runtime);
    const success = [{ kind: 'leaseGrant', lease: id, ttlMs }, putOperation(key, this.#value, { lease: id })] as const;
    const { answer } = await calls.txn({ kind: 'txn', compares: [], success, failure: [] }, keyspace, id, rules);
    const [granted] = answer.answers;
    const lease = kept.keep(keyspace, id, granted?.kind === 'leaseGrant' ? granted.ttlMs : ttlMs, sent);
    if (this.#end.signal.aborted) return lease.release();
    this.#lease = lease;
    // After a late answer, the lease may be about to expire.
    if (lease.signal.aborted) void this.#writeAgain();
    else onAbort(lease.signal, () => void this.#writeAgain());
  }

  async #writeAgain(): Promise<void> {
    const { kept } = this.#options;
    const { signal } = this.#end;
    while (!signal.aborted && !kept.isClosing) {
      try {
        return await this.#write({ signal });
      } catch (error) {
        if (!isFlotillaError(error) || error.code === 'Shutdown') return;
        await delay(kept.runtime, RETRY_MS, signal).catch(() => undefined);
      }
    }
  }

  async update(value: BytesLike): Promise<void> {
    this.#value = bytesOf(value, 'value').slice();
    const lease = this.#lease;
    if (lease === undefined || lease.signal.aborted) return;
    const { calls, keyspace, key } = this.#options;
    const put = putOperation(key, this.#value, { lease: lease.id });
    try {
      await calls.txn({ kind: 'txn', compares: [], success: [put], failure: [] }, keyspace, lease.id);
    } catch (error) {
      // The key is written again as soon as the loss is noticed, with this value.
      if (!isFlotillaError(error, 'LeaseExpired')) throw error;
    }
  }

  async release(): Promise<void> {
    this.#end.abort();
    await this.#lease?.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
