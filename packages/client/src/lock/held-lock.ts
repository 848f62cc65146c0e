import type { BytesLike } from '../data/arguments.js';
import type { KeyValueClient } from '../client-api.js';
import { WRITE_GUARDS } from '../data/call.js';
import { KEY_GONE, leaseLost } from '../lease/held-lease.js';
import type { Leadership, Lock } from './lock-api.js';
import type { QueueEntry } from './lock-queue.js';

/** A lock that this client holds. */
export class HeldLock implements Lock {
  readonly name: string;
  readonly #entry: QueueEntry;

  constructor(entry: QueueEntry) {
    this.name = entry.name;
    this.#entry = entry;
    WRITE_GUARDS.set(this, entry.guard);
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
    return this.#entry.lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** The leadership that this client won in an election. */
export class HeldLeadership extends HeldLock implements Leadership {
  readonly #client: KeyValueClient;
  readonly #entry: QueueEntry;

  constructor(entry: QueueEntry, client: KeyValueClient) {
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
