import { invariant } from '@flotilla/errors';
import { keyspaceOfKey, NO_DEADLINE } from '@flotilla/protocol/internal';
import { NO_SPLITS, type Split, type SplitHistory } from '@flotilla/routing/internal';
import { ExpiringKeys } from '../expiry/expiring-keys.js';
import { LeaseTable } from '../lease/lease-table.js';
import { HoldUse } from '../quota/hold-use.js';
import { ReserveUse } from '../quota/reserve-use.js';
import { ForeignKeys, isForeign } from '../split/foreign-keys.js';
import { History } from './history.js';
import { KEY_BYTES, KeyIndex, type KeyWalk, type WhichKeys } from './key-index.js';
import { compacted, futureRevision } from './revisions.js';
import type { ForkedContents, KvStoreMemory, KvStoreStats, Pin, StoreContents } from './store-contents.js';
import { deletedAt, type VersionFields } from './version-record.js';
import { VersionTable } from './version-table.js';
import { NO_ROW, type Version, versionAt } from './version.js';

const EMPTY = new Uint8Array(0);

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
  readonly #table = new VersionTable();
  readonly expiring: ExpiringKeys = new ExpiringKeys(this.#table);
  readonly reserveUse: ReserveUse = new ReserveUse();
  /** @internal */
  readonly holdUse: HoldUse = new HoldUse();
  readonly #index = new KeyIndex(this.#table);
  readonly #history = new History(this.#table);
  readonly #pins: Pin[] = [];
  #revision = 1;
  #compactRevision = 0;
  /** Writes since the last commit. */
  #pending = 0;
  /** Bytes of the versions in the chains of all keys. */
  #versionBytes = 0;
  #historyBytes = 0;
  #splits = NO_SPLITS;
  #foreign: ForeignKeys | undefined;
  /** For each purged key, the row of the newest version that is not dropped yet. */
  readonly #purged: number[] = [];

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
      keys: this.#index.liveKeys,
      historyVersions: this.#history.end - this.#history.first,
      historyBytes: this.#historyBytes,
      bytes: this.#versionBytes + this.#index.size * KEY_BYTES + this.leases.bytes + this.expiring.bytes,
    };
  }

  /** The current memory use. Unlike `stats`, it also depends on the order of writes and compactions. */
  get memory(): KvStoreMemory {
    return {
      heapBytes: this.#table.heapBytes + this.#index.heapBytes + this.leases.bytes,
      valueBytes: this.#table.bytes + this.#index.bytes + this.#history.bytes + this.expiring.bytes,
    };
  }

  /** Bytes that the keys would take without any history; an estimate. */
  get liveBytes(): number {
    return this.#index.liveBytes;
  }

  /** The live version of a key, writes that are not committed included. */
  latest(key: string): Version | undefined {
    const version = this.#index.get(key);
    return version === undefined || version.version === 0 ? undefined : version;
  }

  /** @internal Whether a live key is in [low, high), which must be in a vShard of this store. Cheaper than a walk. */
  hasKeyWithin(low: string, high: string): boolean {
    return this.#index.hasLiveKeyWithin(low, high);
  }

  /** @internal The number of live keys in [low, high), with those that `hasForeignKeys` tells of. */
  liveKeysWithin(low: string, high: string): number {
    return this.#index.liveKeysWithin(low, high);
  }

  /** @internal Whether the index may still have keys that have left in a split. */
  get hasForeignKeys(): boolean {
    return this.#foreign?.areIndexed === true;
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
    const before = newest?.deleted === false ? newest : undefined;
    const mod = this.#revision + 1;
    const fields = { mod, create: before?.create ?? mod, version: (before?.version ?? 0) + 1, lease, deadline };
    this.#append(this.#add(key, fields, newest, value, 0, value.length));
    this.#pending++;
    return before;
  }

  /** Deletes a key at the next revision, if it exists, and returns its previous version. */
  delete(key: string): Version | undefined {
    const before = this.latest(key);
    if (before === undefined) return undefined;
    this.#append(this.#add(key, deletedAt(this.#revision + 1), before, EMPTY, 0, 0));
    this.#pending++;
    return before;
  }

  /** Adds the newest version of a key. */
  #add(
    key: string,
    fields: VersionFields,
    prev: Version | undefined,
    source: Uint8Array,
    start: number,
    length: number,
  ): Version {
    const version = this.#table.add(key, fields, prev?.row ?? NO_ROW, source, start, length);
    this.#count(version, 1);
    this.#replaceNewest(key, prev, version);
    return version;
  }

  #count(version: Version, sign: 1 | -1): void {
    this.#versionBytes += sign * version.bytes;
    this.holdUse.count(version, sign);
  }

  #replaceNewest(key: string, before: Version | undefined, after: Version | undefined): void {
    this.#index.replace(key, before, after);
    this.expiring.replace(before, after);
    this.reserveUse.replace(key, before, after);
    this.holdUse.replace(before, after);
  }

  #append(version: Version): void {
    this.#history.push(version);
    this.#historyBytes += version.bytes;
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
  #attach(version: Version): void {
    const before = version.prev?.lease ?? 0;
    if (before !== version.lease) this.leases.moved(version.key, keyspaceOfKey(version.key), before, version.lease);
  }

  /** Undoes the writes since the last commit. */
  rollback(): void {
    this.leases.rollback();
    for (; this.#pending > 0; this.#pending--) {
      const version = this.#history.pop();
      invariant(version !== undefined, 'a pending write is missing in the history');
      this.#replaceNewest(version.key, version, version.prev);
      this.#historyBytes -= version.bytes;
      this.#drop(version);
    }
    this.#table.freeSparseSlabs();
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
    for (const newest of this.#foreign?.next(this.#index, max) ?? []) {
      this.#replaceNewest(newest.key, newest, undefined);
      this.#purged.push(newest.row);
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
    this.#table.freeSparseSlabs();
  }

  /** Drops the predecessors of a compacted version, and the version itself if it is a delete. */
  #dropSuperseded(version: Version): void {
    const { prev } = version;
    if (prev !== undefined) {
      this.#table.cut(version.row);
      this.#drop(prev);
    }
    if (version.deleted && this.#index.get(version.key)?.row === version.row) {
      this.#index.replace(version.key, version, undefined);
      this.#drop(version);
    }
  }

  /** A hot key takes several steps. The chain is cut too, so that compaction does not drop a version twice. */
  #dropPurged(max: number): void {
    for (let left = max; left > 0; left--) {
      const row = this.#purged.pop();
      if (row === undefined) return;
      const version = this.#table.at(row);
      const { prev } = version;
      if (prev !== undefined) this.#purged.push(prev.row);
      this.#table.cut(row);
      if (this.#table.isShared(row)) this.#erase(version);
      else this.#drop(version);
    }
  }

  /** Drops a purged version whose key and revision stay in the history. */
  #erase(version: Version): void {
    this.#count(version, -1);
    this.#historyBytes -= version.bytes - this.#table.erase(version).bytes;
  }

  #drop(version: Version): void {
    this.#count(version, -1);
    this.#table.release(version.row);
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
      keyTime: this.expiring.time,
      splits: this.#splits,
      includes: (version) => foreign?.has(version) !== true,
    };
  }

  /**
   * Gives vShards or keyspaces away and returns their contents: keys, history and leases, at the same revisions. The
   * caller unpins them.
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
    const { key } = version;
    const loaded = this.#add(key, version, this.#index.get(key), source, start, length);
    if (this.leases.size > 0) this.#attach(loaded);
    if (where === 'history') this.#append(loaded);
  }

  /**
   * @internal Like `load` of a version in the history, by copying its record. A key above all others needs no search,
   * which is the rule for keys that hold a counter or a time.
   */
  loadHistory(version: Version): void {
    const appended = version.version === 1 ? this.#loadLast(version) : undefined;
    if (appended !== undefined) return this.#append(appended);
    const { key } = version;
    const prev = this.#index.get(key);
    const loaded = this.#table.copy(version, prev?.row);
    this.#count(loaded, 1);
    this.#replaceNewest(key, prev, loaded);
    if (this.leases.size > 0) this.#attach(loaded);
    this.#append(loaded);
  }

  /**
   * Like `load` of a base version, without a search. Returns false, and adds nothing, unless its key is the highest.
   */
  loadInOrder(version: Version): boolean {
    return this.#loadLast(version) !== undefined;
  }

  #loadLast(version: Version): Version | undefined {
    const loaded = this.#index.appendCopy(version);
    if (loaded === undefined) return undefined;
    this.#count(loaded, 1);
    this.expiring.replace(undefined, loaded);
    this.reserveUse.loaded(loaded);
    this.holdUse.replace(undefined, loaded);
    if (loaded.lease !== 0) this.#attach(loaded);
    return loaded;
  }

  /** Sets the revisions of a store that was loaded from a snapshot. */
  loaded(revision: number, compactRevision: number, splits: SplitHistory = NO_SPLITS): void {
    this.#splits = splits;
    this.#revision = revision;
    this.#compactRevision = compactRevision;
  }
}
