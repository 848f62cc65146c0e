import { utf8Encode } from '@flotilla/bytes/internal';
import { badArgument } from '@flotilla/errors/internal';
import {
  commandOverLimit,
  escapedLockName,
  KEY_BYTES_MAX,
  type KeyRange,
  prefixRange,
  rangeOperation,
  type RangeOperation,
  RESERVED_PREFIX,
} from '@flotilla/protocol/internal';
import { type BytesLike, bytesOf, losslessText } from '../data/arguments.js';

/** Locks and elections have separate names. */
export type QueueKind = 'lock' | 'elect';

/** Leaves room for `{elect/`, `}/w/` and a lease id of 16 digits. */
const NAME_BYTES_MAX = KEY_BYTES_MAX - 27;
const READER = 0x72;
/** Records in one read. */
const RECORDS_PAGE = 128;

/**
 * The keys of a queue: one per holder or waiter, each with its own lease, ordered by create revision. They share a hash
 * tag, so that one vShard orders them. Writers and readers have separate ranges, since readers only wait for writers.
 */
export class LockKeys {
  readonly kind: QueueKind;
  readonly name: string;
  /** The prefix of all queues of this kind. */
  readonly kindPrefix: Uint8Array;
  /** The prefix of this queue. */
  readonly prefix: Uint8Array;

  /** @throws {FlotillaError} InvalidArgument, LimitExceeded */
  constructor(kind: QueueKind, name: BytesLike) {
    const bytes = bytesOf(name, 'name');
    if (bytes.length === 0) throw badArgument('name', 'not be empty', name);
    const escaped = bytes.length > NAME_BYTES_MAX ? bytes : escapedLockName(bytes);
    if (escaped.length > NAME_BYTES_MAX) {
      throw commandOverLimit('bytes in the name of a lock or election', NAME_BYTES_MAX, escaped.length);
    }
    this.kind = kind;
    this.name = losslessText(bytes);
    this.kindPrefix = utf8Encode(RESERVED_PREFIX[kind]);
    this.prefix = Uint8Array.of(...this.kindPrefix, ...escaped, ...utf8Encode('}/'));
  }

  /** The key that belongs to a lease. */
  own(shared: boolean, lease: number): Uint8Array {
    return Uint8Array.of(...this.prefix, ...utf8Encode(`${shared ? 'r' : 'w'}/${lease}`));
  }

  /**
   * The key that records a permit. It is outside the queue's prefix, where released clients would take it for a waiter.
   */
  record(permit: number | ''): Uint8Array {
    return Uint8Array.of(...this.prefix.subarray(0, -1), ...utf8Encode(`+${permit}`));
  }

  /** Reads a page of the records of permits. */
  records(after?: Uint8Array): RangeOperation {
    const { key, end } = prefixRange(this.record(''));
    return rangeOperation(
      { key: after === undefined ? key : Uint8Array.of(...after, 0), end },
      { limit: RECORDS_PAGE },
    );
  }

  /** Whether a key of this queue asks for a shared lock. */
  isShared(key: Uint8Array): boolean {
    return key[this.prefix.length] === READER;
  }

  /** The keys of exclusive holders and waiters. */
  get writers(): KeyRange {
    return prefixRange(Uint8Array.of(...this.prefix, ...utf8Encode('w/')));
  }

  /** The keys that block a later request. */
  before(shared: boolean): KeyRange {
    return shared ? this.writers : prefixRange(this.prefix);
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
