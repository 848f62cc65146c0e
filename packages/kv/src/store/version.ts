import { invariant } from '@flotilla/errors';
import { fromOneByteString, keyspacePrefixLength } from '../protocol/keyspace.js';
import { NO_DEADLINE } from '../protocol/lease-operation.js';
import type { KeyValue } from '../protocol/operation.js';

/** Memory that a version takes beside its value, in bytes; measured on Node 24. */
export const VERSION_BYTES = 120;

const EMPTY = new Uint8Array(0);

/** A block of memory that many small values share, or one large value. */
export interface ValueSlab {
  readonly bytes: Uint8Array;
  /** Bytes of values that are in use. */
  used: number;
  /** The versions with values in this slab, including some dropped ones; undefined if it holds one large value. */
  versions: Version[] | undefined;
  /** Dropped ones among `versions`. */
  dropped: number;
}

/**
 * One write of one key. A key's versions form a chain, newest first, so that readers of an old revision are not
 * affected by later writes.
 *
 * Invariant: only two things change: the location of the value, when its slab is freed, and `prev`, which compaction
 * cuts.
 */
export class Version {
  /** Composite key: the keyspace's prefix, then the user's key, one character a byte. */
  readonly key: string;
  /** Revision of the write. */
  readonly mod: number;
  /** Revision at which the key was created since it was last absent; 0 for a delete. */
  readonly create: number;
  /** Writes since creation, from 1; 0: this is a delete. */
  readonly version: number;
  readonly lease: number;
  /** When the key expires, in the group's time. */
  readonly deadline: number;
  /** The slab that holds the value at `valueStart`; undefined if it is empty or dropped. Only the arena changes it. */
  slab: ValueSlab | undefined;
  valueStart: number;
  valueLength: number;
  /** The version before, possibly of the same revision. */
  prev: Version | undefined;

  constructor(
    key: string,
    mod: number,
    create: number,
    version: number,
    lease: number,
    prev: Version | undefined,
    deadline: number = NO_DEADLINE,
  ) {
    this.key = key;
    this.mod = mod;
    this.create = create;
    this.version = version;
    this.lease = lease;
    this.deadline = deadline;
    this.slab = undefined;
    this.valueStart = 0;
    this.valueLength = 0;
    this.prev = prev;
  }

  /** A view of the value. It is made for each call, since a view takes more memory than most values. */
  get value(): Uint8Array {
    const { valueSource, valueStart, valueLength } = this;
    return valueLength === 0 ? EMPTY : valueSource.subarray(valueStart, valueStart + valueLength);
  }

  /** The array that holds the value, from `valueStart` on. */
  get valueSource(): Uint8Array {
    if (this.slab !== undefined) return this.slab.bytes;
    invariant(this.valueLength === 0, 'the value of a dropped version was read');
    return EMPTY;
  }

  /** Whether the key is absent after this write. */
  get deleted(): boolean {
    return this.version === 0;
  }

  /** Memory that the version takes, in bytes; an estimate. */
  get bytes(): number {
    return this.valueLength + VERSION_BYTES;
  }
}

/** The live version of a chain at `revision`; undefined if the key was absent. */
export function versionAt(newest: Version | undefined, revision: number): Version | undefined {
  let version = newest;
  while (version !== undefined && version.mod > revision) version = version.prev;
  return version === undefined || version.version === 0 ? undefined : version;
}

/** The live version at the compaction point, unless it was written at that revision and so is in the history. */
export function baseOf(newest: Version, compactRevision: number): Version | undefined {
  const version = versionAt(newest, compactRevision);
  return version?.mod === compactRevision ? undefined : version;
}

/** A version as users see it: without its keyspace. The value is shared. */
export function keyValueOf(version: Version, keysOnly: boolean = false): KeyValue {
  return {
    key: fromOneByteString(version.key, keyspacePrefixLength(version.key)),
    value: keysOnly ? EMPTY : version.value,
    createRevision: version.create,
    modRevision: version.mod,
    version: version.version,
    lease: version.lease,
  };
}

/** Bytes that a version takes in an answer, roughly: key, value and some varints. */
export function answerBytesOf(version: Version, keysOnly: boolean = false): number {
  return version.key.length + (keysOnly ? 0 : version.valueLength) + 16;
}
