import { bulkCrc32c, ByteReader, ByteWriter, MalformedBytes } from '@flotilla/bytes';
import { FlotillaError, incompatibleVersion } from '@flotilla/errors/internal';
import {
  CLOCK_ORIGINS,
  NO_DEADLINE,
  OWNER_LENGTH_MAX,
  STORED_KEY_BYTES_MAX,
  toOneByteString,
  VALUE_BYTES_MAX,
} from '@flotilla/protocol/internal';
import { NO_SPLITS, SplitHistory } from '@flotilla/routing/internal';
import type { KeyTime } from '../expiry/key-time.js';
import type { PinnedLease } from '../lease/lease-table.js';
import { KvStore } from './kv-store.js';
import type { KvStoreMemory, StoreContents } from './store-contents.js';
import {
  HAS_DEADLINE,
  isCutVersion,
  RECORD_BASE,
  RECORD_DELETE,
  RECORD_PUT,
  type VersionFields,
  writeRecordHead,
} from './version-record.js';
import { baseOf, Version } from './version.js';

/** The format version of snapshots without leases, which every release reads. Every version stays readable. */
export const SNAPSHOT_VERSION = 1;
/** Version of a snapshot with splits or leases. They come first. */
const LEASE_SNAPSHOT_VERSION = 2;
/** Version of a snapshot after a checkpoint: the head ends with the group's time, and a lease with its deadline. */
const TIME_SNAPSHOT_VERSION = 3;
/** Version of a snapshot whose keys have a clock of their own: its time and origins follow the head of version 3. */
const KEY_TIME_SNAPSHOT_VERSION = 4;

/** The first bytes of a snapshot: `FLKV`. */
const MAGIC = 0x564b_4c46;
/** The kinds of records, beside those of versions. */
const RECORD_END = 0;
const RECORD_LEASE = 4;
const RECORD_SPLITS = 5;
/** A lease that ends with its owner. Only in version 3. */
const RECORD_OWNED_LEASE = 6;

const CHUNK_BYTES = 131_072;
/**
 * Time is spent per record, so a chunk of small records must end early, or it would block the event loop. The first
 * chunks are shorter, because their code may not be optimised yet.
 */
const CHUNK_RECORDS_MIN = 256;
const CHUNK_RECORDS_MAX = 2_048;
/** Initial size of the writer. Snapshots of small stores need only a fraction of a chunk. */
const WRITER_BYTES = 4_096;
/** A chunk is emitted after this many visited keys, even if it is small. */
const VISITS_MAX = 4_096;

/**
 * Encodes a store in chunks of up to about 128 KiB. The order is: a head with both revisions; the leases; the live
 * versions from before the compaction point, by key; the history from the compaction point on, in write order; the
 * number of records and a CRC32C of all earlier bytes. Equal states give equal bytes, whatever their history.
 */
export function* encodeSnapshot(contents: StoreContents): Generator<Uint8Array, void, undefined> {
  const { splits, includes } = contents;
  const needsVersion2 = contents.leases.length > 0 || !splits.isEmpty;
  const writer = new SnapshotWriter(
    contents.revision,
    contents.compactRevision,
    needsVersion2,
    contents.time.loggedMs,
    contents.keyTime,
  );
  if (!splits.isEmpty) writer.splits(splits);
  for (const lease of contents.leases) {
    writer.lease(lease);
    if (writer.isFull) yield writer.take();
  }
  // Without a compaction, all versions are in the history.
  for (let next = contents.compactRevision > 0 ? '' : undefined; next !== undefined;) {
    const low: string = next;
    let visits = 0;
    next = undefined;
    for (const newest of contents.index.newestFrom(low)) {
      if (writer.isFull || visits >= VISITS_MAX) {
        next = newest.key;
        break;
      }
      visits++;
      const base = baseOf(newest, contents.compactRevision);
      if (base !== undefined && includes(base)) writer.copy(RECORD_BASE, base);
    }
    // The index may change before the next chunk is requested, so the walk restarts from the last key.
    if (next !== undefined && !writer.isEmpty) yield writer.take();
  }
  const { from, to } = contents.history;
  for (let at = from; at < to; at++) {
    const version = contents.history.at(at);
    if (includes(version)) writer.copy(version.deleted ? RECORD_DELETE : RECORD_PUT, version);
    if (writer.isFull || ((at - from + 1) % VISITS_MAX === 0 && !writer.isEmpty)) yield writer.take();
  }
  yield* writer.end();
}

/** Writes a snapshot without a store, record by record: live versions in key order, then the history. */
export class SnapshotWriter {
  readonly #writer = new ByteWriter(WRITER_BYTES);
  readonly #hasTime: boolean;
  #crc = 0;
  #records = 0;
  #recordsTaken = 0;

  /** @param timeMs - The group's time; 0: it has had no checkpoint */
  constructor(
    revision: number,
    compactRevision: number,
    needsVersion2: boolean = false,
    timeMs: number = 0,
    keyTime?: KeyTime,
  ) {
    this.#hasTime = timeMs > 0;
    this.#writer.u32(MAGIC);
    const withTime = keyTime === undefined ? TIME_SNAPSHOT_VERSION : KEY_TIME_SNAPSHOT_VERSION;
    this.#writer.u8(this.#hasTime ? withTime : needsVersion2 ? LEASE_SNAPSHOT_VERSION : SNAPSHOT_VERSION);
    this.#writer.varint(revision);
    this.#writer.varint(compactRevision);
    if (!this.#hasTime) return;
    this.#writer.varint(timeMs);
    if (keyTime === undefined) return;
    this.#writer.varint(keyTime.loggedMs);
    CLOCK_ORIGINS.write(this.#writer, keyTime.origins);
  }

  get isEmpty(): boolean {
    return this.#writer.length === 0;
  }

  /** Whether a chunk is full. */
  get isFull(): boolean {
    const recordsMax = Math.min(CHUNK_RECORDS_MAX, CHUNK_RECORDS_MIN + (this.#recordsTaken >>> 2));
    return this.#writer.length >= CHUNK_BYTES || this.#records - this.#recordsTaken >= recordsMax;
  }

  /** Returns the bytes written since the last chunk. */
  take(): Uint8Array {
    const chunk = this.#writer.copy();
    this.#crc = bulkCrc32c(chunk, this.#crc);
    this.#recordsTaken = this.#records;
    this.#writer.reset();
    return chunk;
  }

  /** The splits of the group; they come before the first version. */
  splits(history: SplitHistory): void {
    this.#records++;
    this.#writer.u8(RECORD_SPLITS);
    history.write(this.#writer);
  }

  /** A lease; all of them come before the first version. */
  lease({ keyspace, id, ttlMs, deadline, owner }: PinnedLease): void {
    this.#records++;
    this.#writer.u8(owner === undefined ? RECORD_LEASE : RECORD_OWNED_LEASE);
    this.#writer.varint(keyspace);
    this.#writer.varint(id);
    this.#writer.varint(ttlMs);
    if (this.#hasTime) this.#writer.varint(deadline);
    if (owner !== undefined) this.#writer.latin1(owner);
  }

  /** A live version from before the compaction point. @param key - With its keyspace's prefix */
  base(key: Uint8Array, fields: VersionFields, value: Uint8Array): void {
    this.#records++;
    writeRecordHead(this.#writer, RECORD_BASE, key, fields, value.length);
    this.#writer.raw(value);
  }

  /** A version of a store, as a record of this kind. */
  copy(kind: number, { deadline, valueSource, recordStart, valueStart, valueLength }: Version): void {
    this.#records++;
    this.#writer.u8(deadline === NO_DEADLINE ? kind : kind + HAS_DEADLINE);
    this.#writer.raw(valueSource, recordStart + 1, valueStart + valueLength - recordStart - 1);
  }

  /** The last chunks. */
  *end(): Generator<Uint8Array, void, undefined> {
    this.#writer.u8(RECORD_END);
    this.#writer.varint(this.#records);
    yield this.take();
    this.#writer.u32(this.#crc);
    yield this.#writer.copy();
  }
}

/** Bytes of the longest record, and of the head and the end. */
const RECORD_BYTES_MAX = VALUE_BYTES_MAX + STORED_KEY_BYTES_MAX + 64;

/** A record that a chunk has cut is joined with at least this many bytes of the next chunk. */
const JOINED_BYTES_MIN = 1_024;

/**
 * Builds a new store from the chunks of a snapshot.
 *
 * `push` and `finish` throw StorageCorrupt for invalid bytes, and IncompatibleVersion for a newer format.
 */
export class SnapshotDecoder {
  readonly #store = new KvStore();
  /** The beginning of a record that the last chunk has cut. */
  readonly #rest = new ByteWriter();
  #offset = 0;
  #crc = 0;
  #records = 0;
  #revision = 0;
  #compactRevision = 0;
  #lastMod = 0;
  #splits = NO_SPLITS;
  #state: 'head' | 'leases' | 'base' | 'history' | 'checksum' | 'done' = 'head';

  /** The memory of the contents decoded so far. */
  get memory(): KvStoreMemory {
    return this.#store.memory;
  }

  /** Accepts the next chunk, which may end anywhere. */
  push(chunk: Uint8Array): void {
    let at = 0;
    // Only the record that was cut is copied, and not the whole chunk.
    while (this.#rest.length > 0 && at < chunk.length) {
      const piece = chunk.subarray(at, at + Math.max(JOINED_BYTES_MIN, this.#rest.length));
      this.#rest.raw(piece);
      const unread = this.#readItems(this.#rest.view());
      const isInChunk = unread.length <= piece.length;
      at += isInChunk ? piece.length - unread.length : piece.length;
      if (unread.length === this.#rest.length) continue;
      this.#rest.reset();
      if (!isInChunk) this.#rest.raw(unread);
    }
    if (at < chunk.length) this.#rest.raw(this.#readItems(chunk.subarray(at)));
  }

  /** Reads the complete items, and returns the bytes after them. */
  #readItems(bytes: Uint8Array): Uint8Array {
    let at = 0;
    while (at < bytes.length) {
      const wasSummed = this.#isSummed;
      const next = this.#readItem(bytes, at);
      if (next === undefined) break;
      this.#offset += next - at;
      at = next;
      if (wasSummed && !this.#isSummed) this.#crc = bulkCrc32c(bytes.subarray(0, at), this.#crc);
    }
    if (this.#isSummed) this.#crc = bulkCrc32c(bytes.subarray(0, at), this.#crc);
    if (bytes.length - at > RECORD_BYTES_MAX) throw this.#corrupt('a record exceeds the maximum length');
    return bytes.subarray(at);
  }

  /** Whether the checksum covers the next item. */
  get #isSummed(): boolean {
    return this.#state !== 'checksum' && this.#state !== 'done';
  }

  /** The store, once all chunks were given. */
  finish(): KvStore {
    if (this.#state !== 'done' || this.#rest.length > 0) throw this.#corrupt('it ends in the middle');
    this.#store.loaded(this.#revision, this.#compactRevision, this.#splits);
    return this.#store;
  }

  /** Reads the item at `at` and returns the position of the next; undefined if more bytes are needed. */
  #readItem(bytes: Uint8Array, at: number): number | undefined {
    if (this.#isSummed && this.#state !== 'head' && isCutVersion(bytes, at)) return undefined;
    const reader = new ByteReader(bytes, at);
    try {
      if (this.#state === 'done') throw this.#corrupt('bytes after its end');
      if (this.#state === 'head') this.#readHead(reader);
      else if (this.#state === 'checksum') this.#readChecksum(reader);
      else this.#readRecord(reader, bytes);
      return reader.offset;
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
      if (bytes.length - at < RECORD_BYTES_MAX) return undefined;
      throw this.#corrupt(error.message);
    }
  }

  #readHead(reader: ByteReader): void {
    if (reader.u32() !== MAGIC) throw this.#corrupt('invalid header');
    const version = reader.u8();
    if (version < SNAPSHOT_VERSION || version > KEY_TIME_SNAPSHOT_VERSION) {
      throw incompatibleVersion(
        String(KEY_TIME_SNAPSHOT_VERSION),
        String(version),
        `a key-value snapshot has format ${version}, this software reads up to ${KEY_TIME_SNAPSHOT_VERSION}; upgrade this node`,
      );
    }
    this.#revision = reader.varint();
    this.#compactRevision = reader.varint();
    if (this.#revision < 1 || this.#compactRevision > this.#revision)
      throw this.#corrupt('revision is below the compacted revision');
    if (version >= TIME_SNAPSHOT_VERSION) {
      this.#store.leases.time = { loggedMs: reader.varint() };
      if (this.#store.leases.time.loggedMs === 0) throw this.#corrupt("the group's time is missing");
    }
    if (version === KEY_TIME_SNAPSHOT_VERSION) {
      this.#store.expiring.time = { loggedMs: reader.varint(), origins: CLOCK_ORIGINS.read(reader) };
    }
    this.#lastMod = this.#compactRevision;
    this.#state = version === SNAPSHOT_VERSION ? 'base' : 'leases';
  }

  #readLease(reader: ByteReader, hasOwner: boolean): void {
    const lease = { keyspace: reader.varint(), id: reader.varint(), ttlMs: reader.varint() };
    const deadline = this.#store.leases.time.loggedMs > 0 ? reader.varint() : NO_DEADLINE;
    const owner = hasOwner ? toOneByteString(reader.bytes(OWNER_LENGTH_MAX)) : undefined;
    if (this.#state !== 'leases') throw this.#corrupt('a lease behind a key');
    if (this.#store.leases.get(lease.keyspace, lease.id) !== undefined)
      throw this.#corrupt('a lease that is there twice');
    this.#store.leases.load({ ...lease, deadline, owner });
    this.#records++;
  }

  #readSplits(reader: ByteReader): void {
    this.#splits = SplitHistory.read(reader);
    this.#records++;
  }

  #readRecord(reader: ByteReader, bytes: Uint8Array): void {
    const record = reader.u8();
    if (record === RECORD_END) {
      const records = reader.varint();
      if (records !== this.#records) throw this.#corrupt(`found ${this.#records} records, expected ${records}`);
      this.#state = 'checksum';
      return;
    }
    if (record === RECORD_SPLITS && this.#state === 'leases') return this.#readSplits(reader);
    const hasOwner = record === RECORD_OWNED_LEASE && this.#store.leases.time.loggedMs > 0;
    if (record === RECORD_LEASE || hasOwner) return this.#readLease(reader, hasOwner);
    if (this.#state === 'leases') this.#state = 'base';
    const expires = record === RECORD_BASE + HAS_DEADLINE || record === RECORD_PUT + HAS_DEADLINE;
    const isKnown = expires ? this.#store.leases.time.loggedMs > 0 : record <= RECORD_DELETE;
    if (!isKnown) throw this.#corrupt(`unknown record ${record}`);
    const version = new Version(bytes, reader.offset - 1);
    reader.skip(version.valueStart + version.valueLength - reader.offset);
    this.#load(version, record % HAS_DEADLINE);
  }

  #load(version: Version, kind: number): void {
    const { mod, create, valueLength } = version;
    if (version.keyLength > STORED_KEY_BYTES_MAX || valueLength > VALUE_BYTES_MAX)
      throw this.#corrupt('a key or a value exceeds the maximum length');
    const isValid = kind === RECORD_DELETE || (version.version >= 1 && create >= 1 && create <= mod);
    if (!isValid) throw this.#corrupt('a version has invalid revisions');
    if (kind === RECORD_BASE) this.#loadBase(version);
    else this.#loadHistory(version);
    this.#records++;
  }

  #loadBase(version: Version): void {
    const fits = this.#state === 'base' && version.mod < this.#compactRevision;
    if (!fits || !this.#store.loadInOrder(version)) throw this.#corrupt('its keys are out of order');
  }

  #loadHistory(version: Version): void {
    const { mod } = version;
    this.#state = 'history';
    if (mod < this.#lastMod || mod > this.#revision) throw this.#corrupt('its history is out of order');
    this.#lastMod = mod;
    this.#store.loadHistory(version);
  }

  #readChecksum(reader: ByteReader): void {
    if (reader.u32() !== this.#crc) throw this.#corrupt('its checksum does not match');
    this.#state = 'done';
  }

  #corrupt(reason: string): FlotillaError<'StorageCorrupt'> {
    return new FlotillaError('StorageCorrupt', {
      message: `a key-value snapshot cannot be read at byte ${this.#offset}: ${reason}; it was not installed`,
      details: { path: 'key-value snapshot', offset: this.#offset, reason },
    });
  }
}
