import { invariant } from '@flotilla/errors';
import type { Split, SplitHistory } from '@flotilla/routing';
import { NO_SPLITS } from '@flotilla/routing/internal';
import { ExpiringKeys } from '../expiry/expiring-keys.js';
import { LeaseTable } from '../lease/lease-table.js';
import { keyspaceOfKey } from '../protocol/keyspace.js';
import { NO_DEADLINE } from '../protocol/lease-operation.js';
import { ForeignKeys, isForeign } from '../split/foreign-keys.js';
import { History } from './history.js';
import { KeyIndex, type KeyWalk, type WhichKeys } from './key-index.js';
import { compacted, futureRevision } from './revisions.js';
import type { ForkedContents, KvStoreMemory, KvStoreStats, Pin, StoreContents } from './store-contents.js';
import { ValueArena } from './value-arena.js';
import { Version, VERSION_BYTES, versionAt } from './version.js';

/**
 * The multi-version store of one group, in memory: etcd v3's data model, without its codec. One revision counter for
 * all keys; the empty store has revision 1; the writes between two commits share one revision and become visible
 * together.
 *
 * Compaction takes effect at once for readers, and drops versions in pieces, later, when nothing pins them.
 */
export class KvStore {
  /** Lease attachments follow from the live versions, once they are committed. */
  readonly leases: LeaseTable = new LeaseTable();
  readonly expiring: ExpiringKeys = new ExpiringKeys();
  #index = new KeyIndex();
  readonly #history = new History();
  readonly #arena = new ValueArena();
  readonly #pins: Pin[] = [];
  #revision = 1;
  #compactRevision = 0;
  /** Writes since the last commit. */
  #pending = 0;
  #keys = 0;
  /** Versions held, and the bytes of their values. */
  #versions = 0;
  #valueBytes = 0;
  #historyBytes = 0;
  #splits = NO_SPLITS;
  #foreign: ForeignKeys | undefined;
  /** For each purged key, the newest version that is not dropped yet. */
  readonly #purged: Version[] = [];

  /** The vShards that have left. Callers must not ask for single keys of them: see `checkOwnership`. */
  get splits(): SplitHistory {
    return this.#splits;
  }

  /** Whether a version in the history belongs to a vShard that has left. */
  isForeign(version: Version): boolean {
    return this.#foreign?.has(version) === true;
  }

  /** Revision of the last committed write; 1 when there is none. */
  get revision(): number {
    return this.#revision;
  }

  /** Revisions below it cannot be read or watched; 0: nothing was compacted. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** Committed versions that can be watched, by revision. Only the store may change it. */
  get history(): History {
    return this.#history;
  }

  get stats(): KvStoreStats {
    return {
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      keys: this.#keys,
      historyVersions: this.#history.end - this.#history.first,
      historyBytes: this.#historyBytes,
      bytes: this.#heapBytes + this.#valueBytes,
    };
  }

  /** The current memory use. Unlike `stats`, it also depends on the order of writes and compactions. */
  get memory(): KvStoreMemory {
    return { heapBytes: this.#heapBytes, valueBytes: this.#arena.bytes };
  }

  /** Bytes that the keys would take without any history; an estimate. */
  get liveBytes(): number {
    return this.#index.liveBytes;
  }

  get #heapBytes(): number {
    return this.#versions * VERSION_BYTES + this.#index.bytes + this.leases.bytes + this.expiring.bytes;
  }

  /** The live version of a key, writes that are not committed included. */
  latest(key: string): Version | undefined {
    const version = this.#index.get(key);
    return version === undefined || version.version === 0 ? undefined : version;
  }

  /** The live version of a key as of a revision. */
  at(key: string, revision: number): Version | undefined {
    return versionAt(this.#index.get(key), revision);
  }

  /**
   * Keys from `low` on with their newest versions. Valid until the next write. Keys that left in a split appear as
   * deleted, also among the `live` ones.
   */
  ascending(low: string, keys?: WhichKeys): KeyWalk {
    return this.#hideForeign(this.#index.ascending(low, keys));
  }

  /** Keys below `high`, descending, with their newest versions. Valid until the next write. */
  descending(high: string, keys?: WhichKeys): KeyWalk {
    return this.#hideForeign(this.#index.descending(high, keys));
  }

  /** The keys that a reader of `revision` must visit. In the past, it may see keys that are deleted by now. */
  keysAt(revision: number): WhichKeys {
    const newest = this.#pending === 0 ? this.#revision : this.#revision + 1;
    return revision >= newest ? 'live' : 'all';
  }

  #hideForeign(entries: KeyWalk): KeyWalk {
    return this.#foreign?.areIndexed === true ? this.#foreign.hiddenIn(entries) : entries;
  }

  /**
   * The revision that a reader who asks for `revision` (0: now) sees.
   *
   * @throws {FlotillaError} Compacted below the compaction point, FutureRevision above the store's revision.
   */
  readableRevision(revision: number): number {
    if (revision === 0) return this.#revision;
    if (revision > this.#revision) throw futureRevision(revision, this.#revision);
    if (revision < this.#compactRevision) throw compacted(revision, this.#compactRevision);
    return revision;
  }

  /** Writes a key at the next revision and returns its previous live version. The revision is created by `commit`. */
  put(key: string, value: Uint8Array, lease: number, deadline: number = NO_DEADLINE): Version | undefined {
    const newest = this.#index.get(key);
    const mod = this.#revision + 1;
    let version: Version;
    let before: Version | undefined;
    if (newest === undefined || newest.version === 0) {
      version = new Version(newest?.key ?? key, mod, mod, 1, lease, newest, deadline);
      this.#keys++;
    } else {
      before = newest;
      version = new Version(newest.key, mod, newest.create, newest.version + 1, lease, newest, deadline);
    }
    this.#arena.own(version, value, 0, value.length);
    this.#append(version);
    return before;
  }

  /** Deletes a key at the next revision, if it exists, and returns its previous version. */
  delete(key: string): Version | undefined {
    const newest = this.#index.get(key);
    if (newest === undefined || newest.version === 0) return undefined;
    this.#append(new Version(newest.key, this.#revision + 1, 0, 0, 0, newest));
    this.#keys--;
    return newest;
  }

  #append(version: Version): void {
    this.#versions++;
    this.#valueBytes += version.valueLength;
    this.#index.set(version.key, version);
    this.expiring.replace(version.prev, version);
    this.#history.push(version);
    this.#historyBytes += version.bytes;
    this.#pending++;
  }

  /** Makes the writes since the last commit one revision; without any the revision stays. Returns the revision. */
  commit(): number {
    this.leases.commit();
    if (this.#pending > 0) {
      if (this.leases.size > 0) this.#attachPending();
      this.#pending = 0;
      this.#revision++;
    }
    return this.#revision;
  }

  #attachPending(): void {
    const { end } = this.#history;
    for (let at = end - this.#pending; at < end; at++) this.#attach(this.#history.at(at));
  }

  /**
   * Moves a key to the lease that its new version names. A version in a snapshot may name one that has ended since: its
   * key is deleted later on.
   */
  #attach({ key, lease, prev }: Version): void {
    const before = prev === undefined ? 0 : prev.lease;
    if (before !== lease) this.leases.moved(key, keyspaceOfKey(key), before, lease);
  }

  /** Undoes the writes since the last commit. */
  rollback(): void {
    this.leases.rollback();
    for (; this.#pending > 0; this.#pending--) {
      const version = this.#history.pop();
      invariant(version !== undefined, 'a pending write is missing in the history');
      const { prev } = version;
      if (prev === undefined) this.#index.delete(version.key);
      else this.#index.set(version.key, prev);
      this.expiring.replace(version, prev);
      this.#historyBytes -= version.bytes;
      this.#drop(version);
      if (version.version === 1) this.#keys--;
      else if (version.version === 0) this.#keys++;
    }
  }

  /**
   * Makes all revisions below `revision` unavailable to reads and watches.
   *
   * @throws {FlotillaError} Compacted if already compacted that far, FutureRevision above the current revision
   */
  compact(revision: number): void {
    if (revision <= this.#compactRevision) throw compacted(revision, this.#compactRevision);
    if (revision > this.#revision) throw futureRevision(revision, this.#revision);
    this.#compactRevision = revision;
  }

  /**
   * Jumps to a higher revision and compacts up to it. A restored store thus never reuses a revision that clients have
   * seen, and watchers must read again.
   */
  skipTo(revision: number): void {
    invariant(revision >= this.#revision, () => `revision ${revision} is below ${this.#revision}`);
    this.#revision = revision;
    this.#compactRevision = revision;
  }

  /** Whether compacted versions are still in memory, because they are pinned or have not been dropped yet. */
  get compactionPending(): boolean {
    if (this.#foreign?.canPurge === true || this.#purged.length > 0) return true;
    const { first, end } = this.#history;
    return first < end && this.#history.at(first).mod < this.#compactionFloor();
  }

  /** Versions may be dropped up to the compaction point or the lowest pin, whichever is lower. */
  #compactionFloor(): number {
    let floor = this.#compactRevision;
    for (const pin of this.#pins) floor = Math.min(floor, pin.revision);
    return floor;
  }

  /** Drops compacted versions that are not pinned, visiting at most `max` of them. */
  compactSome(max: number = Number.MAX_SAFE_INTEGER): void {
    for (const newest of this.#foreign?.purge(this.#index, max) ?? []) {
      if (!newest.deleted) this.#keys--;
      this.expiring.replace(newest, undefined);
      this.#purged.push(newest);
    }
    this.#dropPurged(max);
    const floor = this.#compactionFloor();
    const { end, first } = this.#history;
    const stop = Math.min(end, first + max);
    let position = first;
    for (; position < stop; position++) {
      const version = this.#history.at(position);
      if (version.mod >= floor) break;
      this.#historyBytes -= version.bytes;
      this.#dropSuperseded(version);
    }
    if (position > first) this.#history.dropBefore(position);
  }

  /** Drops the predecessors of a compacted version, and the version itself if it is a delete. */
  #dropSuperseded(version: Version): void {
    const { prev } = version;
    if (prev !== undefined) {
      version.prev = undefined;
      this.#drop(prev);
    }
    if (version.version === 0 && this.#index.get(version.key) === version) {
      this.#index.delete(version.key);
      this.#drop(version);
    }
  }

  /** A hot key takes several steps. The chain is cut too, so that compaction does not drop a version twice. */
  #dropPurged(max: number): void {
    for (let left = max; left > 0; left--) {
      const version = this.#purged.pop();
      if (version === undefined) return;
      if (version.prev !== undefined) this.#purged.push(version.prev);
      version.prev = undefined;
      this.#drop(version);
    }
  }

  #drop(version: Version): void {
    this.#versions--;
    this.#valueBytes -= version.valueLength;
    this.#arena.release(version);
  }

  /** Keeps what readers of `revision` and later see, until `unpin`. @throws {FlotillaError} as `readableRevision`. */
  pin(revision: number): Pin {
    const pin: Pin = { revision: this.readableRevision(revision) };
    this.#pins.push(pin);
    return pin;
  }

  /** Releases a pin. Idempotent. */
  unpin(pin: Pin): void {
    const at = this.#pins.indexOf(pin);
    if (at >= 0) this.#pins.splice(at, 1);
    this.#foreign?.readerDone(pin);
  }

  /** Pins the current contents, so that they can be read during later writes. The caller must unpin them. */
  pinContents(): StoreContents {
    invariant(this.#pending === 0, () => `${this.#pending} writes are not committed`);
    const foreign = this.#foreign;
    return {
      pin: this.pin(Math.max(1, this.#compactRevision)),
      revision: this.#revision,
      compactRevision: this.#compactRevision,
      index: this.#index,
      history: this.#history.slice(this.#history.seek(this.#compactRevision)),
      leases: this.leases.pinned(),
      time: this.leases.time,
      splits: this.#splits,
      includes: (version) => foreign?.has(version) !== true,
    };
  }

  /**
   * Gives vShards away and returns their contents: keys, history and leases, at the same revisions. The caller unpins
   * them.
   */
  fork(split: Split): ForkedContents {
    const contents = this.pinContents();
    const leaving = NO_SPLITS.with(split);
    const leases = this.leases.extract(leaving);
    this.#splits = this.#splits.with(split);
    this.#foreign = new ForeignKeys(this.#splits, this.#revision, this.#pins);
    return { ...contents, leases, splits: NO_SPLITS, includes: ({ key }) => isForeign(leaving, key) };
  }

  /**
   * Adds a version from a snapshot, in the order of the snapshot: those from before the compaction point, then the
   * history. Its value is `length` bytes of `source` from `start` on.
   */
  load(
    version: Version,
    source: Uint8Array,
    where: 'base' | 'history',
    start: number = 0,
    length: number = source.length,
  ): void {
    this.#arena.own(version, source, start, length);
    version.prev = this.#index.get(version.key);
    const lived = version.prev !== undefined && version.prev.version > 0;
    if (version.version > 0 && !lived) this.#keys++;
    else if (version.version === 0 && lived) this.#keys--;
    this.#index.set(version.key, version);
    this.expiring.replace(version.prev, version);
    if (this.leases.size > 0) this.#attach(version);
    if (where === 'history') {
      this.#history.push(version);
      this.#historyBytes += version.bytes;
    }
    this.#versions++;
    this.#valueBytes += version.valueLength;
  }

  /** Sets the revisions of a store that was loaded from a snapshot. */
  loaded(revision: number, compactRevision: number, splits: SplitHistory = NO_SPLITS): void {
    this.#splits = splits;
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }
}
