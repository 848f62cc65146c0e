import type { BytesLike } from '../data/arguments.js';
import type { KeyValueClient } from '../client-api.js';
import { KEY_GONE, leaseLost } from '../lease/held-lease.js';
import type { Leadership, Lock } from './lock-api.js';
import type { Place } from './lock-queue.js';

/** A lock that this client holds. */
export class HeldLock implements Lock {
  readonly name: string;
  readonly #place: Place;

  constructor(name: string, place: Place) {
    this.name = name;
    this.#place = place;
  }

  get token(): number {
    return this.#place.revision;
  }

  get lease(): number {
    return this.#place.lease.id;
  }

  get signal(): AbortSignal {
    return this.#place.lease.signal;
  }

  get remainingMs(): number {
    return this.signal.aborted || this.#place.lease.isReleased ? 0 : this.#place.lease.remainingMs;
  }

  release(): Promise<void> {
    return this.#place.lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** An office that this client won. */
export class HeldOffice extends HeldLock implements Leadership {
  readonly #client: KeyValueClient;
  readonly #key: Uint8Array;
  readonly #keyspace: number;

  constructor(name: string, place: Place, client: KeyValueClient, keyspace: number) {
    super(name, place);
    this.#client = client;
    this.#key = place.key;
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
