import { bulkCrc32c, ByteReader, ByteWriter, concat, MalformedBytes } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import { incompatibleVersion } from '@flotilla/errors/internal';
import { SplitHistory } from '@flotilla/routing';
import { NO_SPLITS } from '@flotilla/routing/internal';
import type { PinnedLease } from '../lease/lease-table.js';
import { toOneByteString } from '../protocol/keyspace.js';
import { NO_DEADLINE, OWNER_LENGTH_MAX } from '../protocol/lease-operation.js';
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../protocol/limits.js';
import { KvStore } from './kv-store.js';
import type { KvStoreMemory, StoreContents } from './store-contents.js';
import { baseOf, Version } from './version.js';

/** The format version of snapshots without leases, which every release reads. Every version stays readable. */
export const SNAPSHOT_VERSION = 1;
/** Version of a snapshot with splits or leases. They come first. */
const LEASE_SNAPSHOT_VERSION = 2;
/** Version of a snapshot after a checkpoint: the head ends with the group's time, and a lease with its deadline. */
const TIME_SNAPSHOT_VERSION = 3;

/** The first bytes of a snapshot: `FLKV`. */
const MAGIC = 0x564b_4c46;
const RECORD_END = 0;
const RECORD_BASE = 1;
const RECORD_PUT = 2;
const RECORD_DELETE = 3;
const RECORD_LEASE = 4;
const RECORD_SPLITS = 5;
/** A lease that ends with its owner. Only in version 3. */
const RECORD_OWNED_LEASE = 6;
/** Added to the record of a live version that expires. Its deadline precedes its value. Only in version 3. */
const HAS_DEADLINE = 16;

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
/** A composite key is a keyspace prefix of up to 8 bytes, followed by the user's key. */
const COMPOSITE_KEY_BYTES_MAX = KEY_BYTES_MAX + 8;
const EMPTY = new Uint8Array(0);

/**
 * Encodes a store in chunks of up to about 128 KiB. The order is: a head with both revisions; the leases; the live
 * versions from before the compaction point, by key; the history from the compaction point on, in write order; the
 * number of records and a CRC32C of all earlier bytes. Equal states give equal bytes, whatever their history.
 */
export function* encodeSnapshot(contents: StoreContents): Generator<Uint8Array, void, undefined> {
  const { splits, includes } = contents;
  const needsVersion2 = contents.leases.length > 0 || !splits.isEmpty;
  const writer = new SnapshotWriter(contents.revision, contents.compactRevision, needsVersion2, contents.time.loggedMs);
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
    for (const [key, { newest }] of contents.index.ascending(low)) {
      if (writer.isFull || visits >= VISITS_MAX) {
        next = key;
        break;
      }
      visits++;
      const base = baseOf(newest, contents.compactRevision);
      if (base !== undefined && includes(base)) writer.base(base.key, base);
    }
    // The index may change before the next chunk is requested, so the walk restarts from the last key.
    if (next !== undefined && !writer.isEmpty) yield writer.take();
  }
  const { versions, from, to } = contents.history;
  for (let at = from; at < to; at++) {
    const version = versions[at] as Version;
    if (includes(version)) writer.change(version);
    if (writer.isFull || ((at - from + 1) % VISITS_MAX === 0 && !writer.isEmpty)) yield writer.take();
  }
  yield* writer.end();
}

/** The fields of a live version in a snapshot, without its key. */
export type SnapshotVersion = Pick<
  Version,
  'mod' | 'create' | 'version' | 'lease' | 'valueSource' | 'valueStart' | 'valueLength'
> & { readonly deadline?: number };

/** Writes a snapshot without a store, record by record: live versions in key order, then the history. */
export class SnapshotWriter {
  readonly #writer = new ByteWriter(WRITER_BYTES);
  readonly #hasTime: boolean;
  #crc = 0;
  #records = 0;
  #recordsTaken = 0;

  /** @param timeMs - The group's time; 0: it has had no checkpoint */
  constructor(revision: number, compactRevision: number, needsVersion2: boolean = false, timeMs: number = 0) {
    this.#hasTime = timeMs > 0;
    this.#writer.u32(MAGIC);
    this.#writer.u8(this.#hasTime ? TIME_SNAPSHOT_VERSION : needsVersion2 ? LEASE_SNAPSHOT_VERSION : SNAPSHOT_VERSION);
    this.#writer.varint(revision);
    this.#writer.varint(compactRevision);
    if (this.#hasTime) this.#writer.varint(timeMs);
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
  base(key: Uint8Array | string, version: SnapshotVersion): void {
    this.#write(RECORD_BASE, key, version);
  }

  /** A write from the compaction point on. */
  change(version: Version): void {
    this.#write(version.deleted ? RECORD_DELETE : RECORD_PUT, version.key, version);
  }

  /** The last chunks. */
  *end(): Generator<Uint8Array, void, undefined> {
    this.#writer.u8(RECORD_END);
    this.#writer.varint(this.#records);
    yield this.take();
    this.#writer.u32(this.#crc);
    yield this.#writer.copy();
  }

  #write(record: number, key: Uint8Array | string, source: SnapshotVersion): void {
    const { mod, create, version, lease, deadline = NO_DEADLINE, valueSource, valueStart, valueLength } = source;
    this.#records++;
    const writer = this.#writer;
    writer.u8(deadline === NO_DEADLINE ? record : record + HAS_DEADLINE);
    if (typeof key === 'string') writer.latin1(key);
    else writer.bytes(key);
    writer.varint(mod);
    if (record === RECORD_DELETE) return;
    writer.varint(create);
    writer.varint(version);
    writer.varint(lease);
    if (deadline !== NO_DEADLINE) writer.varint(deadline);
    writer.varint(valueLength);
    writer.raw(valueSource, valueStart, valueLength);
  }
}

/** Bytes of the longest record, and of the head and the end. */
const RECORD_BYTES_MAX = VALUE_BYTES_MAX + COMPOSITE_KEY_BYTES_MAX + 64;

/**
 * Builds a new store from the chunks of a snapshot.
 *
 * `push` and `finish` throw StorageCorrupt for invalid bytes, and IncompatibleVersion for a newer format.
 */
export class SnapshotDecoder {
  readonly #store = new KvStore();
  readonly #keys = new RecentKeys(this.#store);
  #rest: Uint8Array = EMPTY;
  #offset = 0;
  #crc = 0;
  #records = 0;
  #revision = 0;
  #compactRevision = 0;
  #lastBaseKey = '';
  #lastMod = 0;
  #splits = NO_SPLITS;
  #state: 'head' | 'leases' | 'base' | 'history' | 'checksum' | 'done' = 'head';

  /** The memory of the contents decoded so far. */
  get memory(): KvStoreMemory {
    return this.#store.memory;
  }

  /** Accepts the next chunk, which may end anywhere. */
  push(chunk: Uint8Array): void {
    const bytes = this.#rest.length > 0 ? concat([this.#rest, chunk]) : chunk;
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
    this.#rest = at === bytes.length ? EMPTY : bytes.slice(at);
    if (this.#rest.length > RECORD_BYTES_MAX) throw this.#corrupt('a record exceeds the maximum length');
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
    if (version < SNAPSHOT_VERSION || version > TIME_SNAPSHOT_VERSION) {
      throw incompatibleVersion(
        String(TIME_SNAPSHOT_VERSION),
        String(version),
        `a key-value snapshot has format ${version}, this software reads up to ${TIME_SNAPSHOT_VERSION}; upgrade this node`,
      );
    }
    this.#revision = reader.varint();
    this.#compactRevision = reader.varint();
    if (this.#revision < 1 || this.#compactRevision > this.#revision)
      throw this.#corrupt('revision is below the compacted revision');
    if (version === TIME_SNAPSHOT_VERSION) {
      this.#store.leases.time = { loggedMs: reader.varint() };
      if (this.#store.leases.time.loggedMs === 0) throw this.#corrupt("the group's time is missing");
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
    this.#readVersion(reader, bytes, expires ? record - HAS_DEADLINE : record, expires);
  }

  #readVersion(reader: ByteReader, bytes: Uint8Array, record: number, expires: boolean): void {
    const key = this.#keys.of(bytes, reader.skipBytes(COMPOSITE_KEY_BYTES_MAX), reader.offset);
    const mod = reader.varint();
    const deleted = record === RECORD_DELETE;
    const create = deleted ? 0 : reader.varint();
    const count = deleted ? 0 : reader.varint();
    const lease = deleted ? 0 : reader.varint();
    const deadline = expires ? reader.varint() : NO_DEADLINE;
    const valueStart = deleted ? reader.offset : reader.skipBytes(VALUE_BYTES_MAX);
    if (!deleted && (count < 1 || create < 1 || create > mod)) throw this.#corrupt('a version has invalid revisions');
    if (record === RECORD_BASE) this.#checkBase(key, mod);
    else this.#checkHistory(mod);
    this.#records++;
    const where = record === RECORD_BASE ? 'base' : 'history';
    const version = new Version(key, mod, create, count, lease, undefined, deadline);
    this.#store.load(version, bytes, where, valueStart, reader.offset - valueStart);
  }

  #checkBase(key: string, mod: number): void {
    const fits = this.#state === 'base' && key > this.#lastBaseKey && mod < this.#compactRevision;
    if (!fits) throw this.#corrupt('its keys are out of order');
    this.#lastBaseKey = key;
  }

  #checkHistory(mod: number): void {
    this.#state = 'history';
    if (mod < this.#lastMod || mod > this.#revision) throw this.#corrupt('its history is out of order');
    this.#lastMod = mod;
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

/** A power of two. */
const SLOTS = 1_024;

/**
 * Interns keys, so that all versions of a key share one string. A history repeats its hot keys often, and creating and
 * looking up a new string costs more than decoding the rest of the record.
 */
export class RecentKeys {
  readonly #store: KvStore;
  readonly #slots: string[] = [];

  constructor(store: KvStore) {
    this.#store = store;
  }

  /** The key in `bytes` from `start` to `end` (exclusive). */
  of(bytes: Uint8Array, start: number, end: number): string {
    let hash = 0;
    for (let at = start; at < end; at++) hash = (hash * 31 + (bytes[at] as number)) & (SLOTS - 1);
    const recent = this.#slots[hash] ?? '';
    let at = start;
    if (recent.length === end - start) while (at < end && recent.charCodeAt(at - start) === bytes[at]) at++;
    if (at - start === recent.length && at === end) return recent;
    const read = toOneByteString(bytes, start, end);
    return (this.#slots[hash] = this.#store.latest(read)?.key ?? read);
  }
}
