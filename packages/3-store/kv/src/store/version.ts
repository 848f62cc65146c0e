import { ByteReader, ByteWriter } from '@flotilla/bytes';
import { keyspacePrefixLength, type KeyValue, NO_DEADLINE, toOneByteString } from '@flotilla/protocol/internal';
import { deletedAt, HAS_DEADLINE, RECORD_DELETE, writeRecordHead } from './version-record.js';

/** Memory that a version takes beside its key and its value, in bytes: its numbers, its row, and references to that. */
export const VERSION_BYTES = 40;
/** In place of a row: there is no such version. */
export const NO_ROW = 0;

const EMPTY = new Uint8Array(0);

/** Where a version finds the one before it. */
interface Chains {
  before(row: number, revision: number): Version | undefined;
}

/**
 * One write of one key. A key's versions form a chain, newest first, so that readers of an old revision are not
 * affected by later writes.
 *
 * A store keeps records, and makes this object for each read of one. Records never change, so the object stays valid;
 * only `row` and `prev` do not outlast the version's place in the store.
 */
export class Version {
  /** Revision of the write. */
  readonly mod: number;
  /** Revision at which the key was created since it was last absent; 0 for a delete. */
  readonly create: number;
  /** Writes since creation, from 1; 0: this is a delete. */
  readonly version: number;
  readonly lease: number;
  /** When the key expires, in the group's time. */
  readonly deadline: number;
  /** The array that holds the record. The value is its end. */
  readonly valueSource: Uint8Array;
  readonly recordStart: number;
  readonly keyStart: number;
  readonly keyLength: number;
  readonly valueStart: number;
  readonly valueLength: number;
  /** Its row in the table of its store. */
  readonly row: number;
  readonly #chains: Chains | undefined;
  #key: string | undefined;

  /** Reads the record at `start`. @throws {MalformedBytes} */
  constructor(bytes: Uint8Array, start: number, row: number = NO_ROW, chains?: Chains) {
    const reader = new ByteReader(bytes, start);
    const kind = reader.u8();
    const isLive = kind !== RECORD_DELETE;
    this.keyStart = reader.skipBytes(bytes.length);
    this.keyLength = reader.offset - this.keyStart;
    this.mod = reader.varint();
    this.create = isLive ? reader.varint() : 0;
    this.version = isLive ? reader.varint() : 0;
    this.lease = isLive ? reader.varint() : 0;
    this.deadline = kind > HAS_DEADLINE ? reader.varint() : NO_DEADLINE;
    this.valueStart = isLive ? reader.skipBytes(bytes.length) : reader.offset;
    this.valueLength = reader.offset - this.valueStart;
    this.valueSource = bytes;
    this.recordStart = start;
    this.row = row;
    this.#chains = chains;
  }

  /** Composite key: the keyspace's prefix, then the user's key, one character a byte. */
  get key(): string {
    return (this.#key ??= toOneByteString(this.valueSource, this.keyStart, this.keyStart + this.keyLength));
  }

  /** A view of the value. */
  get value(): Uint8Array {
    const { valueSource, valueStart, valueLength } = this;
    return valueLength === 0 ? EMPTY : valueSource.subarray(valueStart, valueStart + valueLength);
  }

  /** The version before, possibly of the same revision. */
  get prev(): Version | undefined {
    return this.#chains?.before(this.row, this.mod);
  }

  /** The newest version of its chain, from this one back, that is not above `revision`. */
  asOf(revision: number): Version | undefined {
    return this.mod <= revision ? this : this.#chains?.before(this.row, revision);
  }

  /** Whether the key is absent after this write. */
  get deleted(): boolean {
    return this.version === 0;
  }

  /** Memory that the version takes, in bytes; an estimate. */
  get bytes(): number {
    return VERSION_BYTES + this.keyLength + this.valueLength;
  }
}

/** A version in no store, which shows a key as absent at every revision. */
export function absentVersion(key: string): Version {
  const writer = new ByteWriter(key.length + 8);
  writeRecordHead(writer, RECORD_DELETE, key, deletedAt(0), 0);
  return new Version(writer.view(), 0);
}

/** The live version of a chain at `revision`; undefined if the key was absent. */
export function versionAt(newest: Version | undefined, revision: number): Version | undefined {
  const version = newest?.asOf(revision);
  return version === undefined || version.version === 0 ? undefined : version;
}

/** The live version at the compaction point, unless it was written at that revision and so is in the history. */
export function baseOf(newest: Version, compactRevision: number): Version | undefined {
  const version = versionAt(newest, compactRevision);
  return version?.mod === compactRevision ? undefined : version;
}

/** A version as users see it: without its keyspace. The value is shared. */
export function keyValueOf(version: Version, keysOnly: boolean = false): KeyValue {
  const { valueSource, keyStart, keyLength } = version;
  const prefixLength = keyspacePrefixLength(toOneByteString(valueSource, keyStart, keyStart + 1));
  return {
    key: valueSource.slice(keyStart + prefixLength, keyStart + keyLength),
    value: keysOnly ? EMPTY : version.value,
    createRevision: version.create,
    modRevision: version.mod,
    version: version.version,
    lease: version.lease,
  };
}

/** Bytes that a version takes in an answer, roughly: key, value and some varints. */
export function answerBytesOf(version: Version, keysOnly: boolean = false): number {
  return version.keyLength + (keysOnly ? 0 : version.valueLength) + 16;
}
