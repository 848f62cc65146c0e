import { FlotillaError } from '@flotilla/errors';
import type { KeyValue } from '@flotilla/protocol';
import type { KeyAccess } from '../client-api.js';
import type { BytesLike } from '../data/arguments.js';
import { type HeldLease, KEY_GONE, leaseLost } from '../lease/held-lease.js';
import type { Leadership } from './lock-api.js';
import type { LockGuard } from './lock-guard.js';
import type { Lock } from './lock.js';

/** A holder's or waiter's entry in a queue. */
export interface QueueEntry {
  readonly name: string;
  readonly lease: HeldLease;
  readonly key: Uint8Array;
  readonly guard: LockGuard;
  /** Create revision of the key: the order of the queue, and the fencing token. */
  readonly revision: number;
  /** The key to wait for. Undefined if the lock is held. */
  readonly before: KeyValue | undefined;
}

/** A lock that this client holds. */
export class HeldLock implements Lock {
  readonly name: string;
  readonly #entry: QueueEntry;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'Lock';
  }

  constructor(entry: QueueEntry) {
    this.name = entry.name;
    this.#entry = entry;
  }

  get guard(): LockGuard {
    return this.#entry.guard;
  }

  get token(): number {
    return this.#entry.revision;
  }

  get lease(): number {
    return this.#entry.lease.id;
  }

  get signal(): AbortSignal {
    return this.#entry.lease.signal;
  }

  get remainingMs(): number {
    return this.signal.aborted || this.#entry.lease.isReleased ? 0 : this.#entry.lease.remainingMs;
  }

  release(): Promise<void> {
    const { lease } = this.#entry;
    // A lost lease releases itself. `isLost` reads the clock, or a release after a long pause would hide the loss.
    return lease.isLost ? Promise.resolve() : lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** The outcome is unknown, so that nobody repeats the callback as if it had not run. */
export function lostDuringCallback({ name, lease, signal }: Lock): FlotillaError<'LeaseExpired'> {
  const message =
    `the lock ${JSON.stringify(name)} was lost while its callback ran, so others may have held it too. ` +
    'Check what the callback has done; if it blocks the process, raise ttlMs';
  return new FlotillaError('LeaseExpired', { message, details: { lease }, cause: signal.reason, outcome: 'unknown' });
}

/** The leadership that this client won in an election. */
export class HeldLeadership extends HeldLock implements Leadership {
  readonly #client: KeyAccess;
  readonly #entry: QueueEntry;

  constructor(entry: QueueEntry, client: KeyAccess) {
    super(entry);
    this.#entry = entry;
    this.#client = client;
  }

  async proclaim(value: BytesLike): Promise<void> {
    const { key, lease } = this.#entry;
    this.signal.throwIfAborted();
    // A plain put would create a deleted key again, at the end of the queue.
    const { succeeded } = await this.#client.txn(
      {
        compares: [{ key, target: 'create', relation: '=', operand: this.token }],
        success: [{ kind: 'put', key, value, options: { lease: this.lease } }],
      },
      { keyspace: lease.keyspace },
    );
    if (!succeeded) throw leaseLost(this.lease, KEY_GONE);
  }

  resign(): Promise<void> {
    return this.release();
  }
}
