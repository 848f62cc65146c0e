import type { BytesLike } from '../data/arguments.js';
import type { KeyValueClient } from '../client-api.js';
import { KEY_GONE, leaseLost } from '../lease/held-lease.js';
import type { Leadership, Lock } from './lock-api.js';
import type { QueueEntry } from './lock-queue.js';

/** A lock that this client holds. */
export class HeldLock implements Lock {
  readonly name: string;
  readonly #entry: QueueEntry;

  constructor(name: string, entry: QueueEntry) {
    this.name = name;
    this.#entry = entry;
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
  readonly #key: Uint8Array;
  readonly #keyspace: number;

  constructor(name: string, entry: QueueEntry, client: KeyValueClient, keyspace: number) {
    super(name, entry);
    this.#client = client;
    this.#key = entry.key;
    this.#keyspace = keyspace;
  }

  async proclaim(value: BytesLike): Promise<void> {
    this.signal.throwIfAborted();
    // A plain put would create a deleted key again, at the end of the queue.
    const { succeeded } = await this.#client.txn(
      {
        compares: [{ key: this.#key, target: 'create', relation: '=', operand: this.token }],
        success: [{ kind: 'put', key: this.#key, value, options: { lease: this.lease } }],
      },
      { keyspace: this.#keyspace },
    );
    if (!succeeded) throw leaseLost(this.lease, KEY_GONE);
  }

  resign(): Promise<void> {
    return this.release();
  }
}
