import { utf8Encode } from '@flotilla/bytes';
import { type KeyRange, prefixRange, type RangeOperation, rangeOperation } from '@flotilla/kv/protocol';

/** Locks and elections have separate names. */
export type QueueKind = 'lock' | 'elect';

/**
 * The keys of a queue: one per holder or waiter, each with its own lease, ordered by create revision. They share a hash
 * tag, so that one vShard orders them. Writers and readers have separate ranges, since readers only wait for writers.
 */
export class LockKeys {
  readonly #prefix: string;

  constructor(kind: QueueKind, name: string) {
    // A closing brace would end the hash tag, and the name.
    this.#prefix = `{${kind}/${name.replace(/[%}]/g, encodeURIComponent)}}/`;
  }

  /** The key that belongs to a lease. */
  own(shared: boolean, lease: number): Uint8Array {
    return utf8Encode(`${this.#prefix}${shared ? 'r' : 'w'}/${lease}`);
  }

  /** All who hold the lock exclusively or wait for that. */
  get writers(): KeyRange {
    return prefixRange(utf8Encode(`${this.#prefix}w/`));
  }

  /** The keys that block a later request. */
  before(shared: boolean): KeyRange {
    return shared ? this.writers : prefixRange(utf8Encode(this.#prefix));
  }

  /** Reads the end of the queue, newest key first. @param maxCreateRevision Ignores later arrivals; 0: none. */
  last(shared: boolean, limit: number, maxCreateRevision: number): RangeOperation {
    return rangeOperation(this.before(shared), {
      sortTarget: 'create',
      sortOrder: 'descend',
      limit,
      maxCreateRevision,
      keysOnly: true,
    });
  }
}
