import { FlotillaError, notReady } from '@flotilla/errors/internal';
import { isStoredMachineKey, type WatchSpec } from '@flotilla/protocol/internal';
import type { SplitHistory } from '@flotilla/routing';
import { compositeRange, type CompositeRange } from '../store/key-index.js';
import type { KvStore } from '../store/kv-store.js';
import { dropsKeyspace, keyspaceRefusal } from '../store/named-keyspaces.js';
import type { Version } from '../store/version.js';
import { watchRefusal } from '../split/ownership.js';
import { EventEncoder } from './event-encoder.js';
import { WatchIndex } from './watch-index.js';

/** Limits on the work that a hub does in one step. */
export interface WatchHubLimits {
  /** The size in bytes at which a chunk is closed (default 131,072). A chunk has at least one event. */
  readonly chunkBytes: number;
  /** Events that one lagging watcher may examine before the next one's turn (default 1,024). */
  readonly turnEvents: number;
}

const DEFAULT_LIMITS: WatchHubLimits = { chunkBytes: 131_072, turnEvents: 1_024 };

/** Some events of one watcher, in order. */
export interface WatchChunk {
  /** Encoded by `writeWatchEvent`. */
  readonly events: readonly Uint8Array[];
  /** With this chunk, all events up to and including this revision have been delivered. */
  readonly through: number;
  /** The last events belong to revision `through` + 1, of which more follow. */
  readonly partial: boolean;
}

/** Receives a watcher's events. The hub calls it synchronously: it must not throw or call back into the hub. */
export interface WatchSink {
  /** Returns false if there is no room for the chunk. The same events are offered again after `resume`. */
  offer(chunk: WatchChunk): boolean;
  /** No more events will come: Compacted, GroupNotFound, or whatever `endAll` was given. */
  ended(error: FlotillaError): void;
}

/**
 * `synced`: has all events up to the hub's position. `behind`: waits to catch up. `paused`: its sink was full. `ended`:
 * final.
 */
type WatcherState = 'synced' | 'behind' | 'paused' | 'ended';

/** Watches that share their `KeyRange` share its stored form too. */
const STORED_RANGES = new WeakMap<WatchSpec['range'], CompositeRange & { readonly keyspace: number }>();

function storedRangeOf({ keyspace, range }: WatchSpec): CompositeRange {
  const known = STORED_RANGES.get(range);
  if (known?.keyspace === keyspace) return known;
  const stored = { keyspace, ...compositeRange(keyspace, range) };
  STORED_RANGES.set(range, stored);
  return stored;
}

/** One watch of one group. Only the hub changes its fields. */
export class Watcher {
  readonly range: CompositeRange;
  readonly spec: WatchSpec;
  readonly sink: WatchSink;
  /** Events of lower revisions are not wanted. */
  readonly minRevision: number;
  state: WatcherState = 'behind';
  /** The history position of the first undelivered event. Unused while synced. */
  position: number;
  /** The revision up to which all events were delivered. */
  through: number;
  /** Some, but not all, events of revision `through` + 1 were delivered. */
  partial = false;
  /** Positions that matched in the present turn. */
  readonly matched: number[] = [];

  constructor(spec: WatchSpec, sink: WatchSink, minRevision: number, position: number) {
    this.range = storedRangeOf(spec);
    this.spec = spec;
    this.sink = sink;
    this.minRevision = minRevision;
    this.position = position;
    this.through = minRevision - 1;
  }

  wants(version: Version): boolean {
    if (this.spec.hidesMachines === true && isStoredMachineKey(version.key)) return false;
    return version.mod >= this.minRevision && !(version.deleted ? this.spec.noDelete : this.spec.noPut);
  }
}

/**
 * All watchers of one group on one node. Each receives the events of its range exactly once, in order, grouped by
 * revision. A lagging watcher does not block others and buffers nothing: it resumes from the history, or ends if that
 * was compacted.
 */
export class WatchHub {
  #store: KvStore;
  readonly #index = new WatchIndex<Watcher>();
  readonly #watchers = new Set<Watcher>();
  readonly #encoder = new EventEncoder();
  #behind: Watcher[] = [];
  /** Position up to which synced watchers have all events. */
  #position: number;
  readonly #touched: Watcher[] = [];
  readonly #limits: WatchHubLimits;

  constructor(store: KvStore, limits: WatchHubLimits = DEFAULT_LIMITS) {
    this.#store = store;
    this.#limits = limits;
    this.#position = store.history.end;
  }

  /** Watchers that have not ended. */
  get size(): number {
    return this.#watchers.size;
  }

  /** Whether `catchUp` has something to do. */
  get lagging(): boolean {
    return this.#behind.length > 0;
  }

  /** The revision after which a watch without a start begins. */
  get revision(): number {
    return this.#store.revision;
  }

  /**
   * Begins a watch. Its first events come from `catchUp` or `advance`, never from inside this call.
   *
   * @throws {FlotillaError} Compacted if the start is below the compaction point; WrongOwner after a split;
   * KeyspaceDropped.
   */
  add(spec: WatchSpec, sink: WatchSink): Watcher {
    const { revision, compactRevision, history, splits } = this.#store;
    const refusal = watchRefusal(splits, spec) ?? keyspaceRefusal(this.#store, spec.keyspace);
    if (refusal !== undefined) throw refusal;
    const start = spec.startRevision === 0 ? revision + 1 : spec.startRevision;
    if (start < compactRevision) throw compacted(start, compactRevision);
    const past = start <= revision;
    const watcher = new Watcher(spec, sink, start, past ? history.seek(start) : this.#position);
    this.#watchers.add(watcher);
    if (past) this.#queue(watcher);
    else this.#sync(watcher);
    return watcher;
  }

  /** Continues a watch that has had all events up to the hub's position. Nothing is checked again. */
  adopt(spec: WatchSpec, sink: WatchSink): Watcher {
    const watcher = new Watcher(spec, sink, nextRevision(this.#store, this.#position), this.#position);
    this.#watchers.add(watcher);
    this.#sync(watcher);
    return watcher;
  }

  /** Calls back with the key of each write that `advance` will deliver. */
  forEachNewKey(visit: (key: string) => void): void {
    const { history } = this.#store;
    for (let position = this.#position; position < history.end; position++) visit(history.at(position).key);
  }

  /** Cancels a watch. The sink is not notified. */
  remove(watcher: Watcher): void {
    if (watcher.state === 'synced') this.#index.delete(watcher);
    watcher.state = 'ended';
    this.#watchers.delete(watcher);
  }

  /** Resumes a paused watcher whose sink has room again. */
  resume(watcher: Watcher): void {
    if (watcher.state === 'paused') this.#queue(watcher);
  }

  /** The current revision if the watcher has caught up, and undefined otherwise. */
  progress(watcher: Watcher): number | undefined {
    return watcher.state === 'synced' ? this.#store.revision : undefined;
  }

  /** Delivers the writes since the last call to the synced watchers. */
  advance(): void {
    const { history } = this.#store;
    const from = this.#position;
    const end = history.end;
    if (from === end) return;
    let hasDrop = false;
    for (let position = from; position < end; position++) {
      const version = history.at(position);
      hasDrop ||= dropsKeyspace(version);
      this.#index.match(version.key, (watcher) => {
        if (!watcher.wants(version)) return;
        if (watcher.matched.length === 0) this.#touched.push(watcher);
        watcher.matched.push(position);
      });
    }
    this.#position = end;
    for (const watcher of this.#touched) this.#deliverMatched(watcher, end);
    this.#touched.length = 0;
    this.#encoder.clear();
    if (hasDrop) this.#endDropped();
  }

  /** Ends the watches of keyspaces that were dropped. */
  #endDropped(): void {
    for (const watcher of this.#watchers) {
      const refusal = keyspaceRefusal(this.#store, watcher.spec.keyspace);
      if (refusal !== undefined) this.#end(watcher, refusal);
    }
  }

  #deliverMatched(watcher: Watcher, end: number): void {
    const { matched } = watcher;
    const refusedAt = this.#offer(watcher, matched, this.#store.revision, end);
    matched.length = 0;
    if (refusedAt === undefined) return;
    this.#index.delete(watcher);
    watcher.position = refusedAt;
    watcher.state = 'paused';
  }

  /**
   * Offers the events at `positions` in chunks. They include all wanted events up to `revision` and `end`.
   *
   * @returns the position to resume from, or undefined if all were taken
   */
  #offer(watcher: Watcher, positions: readonly number[], revision: number, end: number): number | undefined {
    for (let at = 0; at < positions.length;) {
      const first = positions[at] as number;
      const { events, next } = this.#chunk(watcher, positions, at);
      const last = this.#store.history.at(positions[next - 1] as number).mod;
      const following = nextRevision(this.#store, positions[next] ?? end);
      const partial = following === last;
      const through = partial ? last - 1 : next < positions.length ? last : revision;
      if (!this.#deliver(watcher, { events, through, partial })) return first;
      at = next;
    }
    const closing = watcher.partial && revision > watcher.through;
    return closing && !this.#deliver(watcher, { events: [], through: revision, partial: false }) ? end : undefined;
  }

  /** The events from `positions[from]` on that fit one chunk, and where the next begins. */
  #chunk(watcher: Watcher, positions: readonly number[], from: number): { events: Uint8Array[]; next: number } {
    const events: Uint8Array[] = [];
    let bytes = 0;
    let next = from;
    while (next < positions.length && (events.length === 0 || bytes < this.#limits.chunkBytes)) {
      const event = this.#encoder.encode(this.#store, positions[next] as number, watcher.spec.prevKv);
      events.push(event);
      bytes += event.length;
      next++;
    }
    return { events, next };
  }

  #deliver(watcher: Watcher, chunk: WatchChunk): boolean {
    if (!watcher.sink.offer(chunk)) return false;
    watcher.through = Math.max(watcher.through, chunk.through);
    watcher.partial = chunk.partial;
    return true;
  }

  /**
   * Advances lagging watchers in turn, examining about `events` events in total.
   *
   * @returns whether any can advance further
   */
  catchUp(events: number): boolean {
    let left = events;
    while (left > 0) {
      const watcher = this.#behind.shift();
      if (watcher === undefined) break;
      if (watcher.state === 'behind') left -= this.#catchUpOne(watcher);
    }
    this.#encoder.clear();
    return this.#behind.length > 0;
  }

  /** Returns the number of examined events, at least 1. */
  #catchUpOne(watcher: Watcher): number {
    const store = this.#store;
    const { history } = store;
    const from = watcher.position;
    if (this.#overtaken(from)) {
      this.#end(watcher, compacted(watcher.through + 1, store.compactRevision));
      return 1;
    }
    const end = Math.min(this.#position, from + this.#limits.turnEvents);
    const { low, high } = watcher.range;
    const positions: number[] = [];
    for (let position = from; position < end; position++) {
      const version = history.at(position);
      const isWanted = version.key >= low && version.key < high && watcher.wants(version);
      if (isWanted && !store.isForeign(version)) positions.push(position);
    }
    const refusedAt = this.#offer(watcher, positions, nextRevision(store, end) - 1, end);
    if (refusedAt !== undefined) {
      watcher.position = refusedAt;
      watcher.state = 'paused';
    } else if (end === this.#position) {
      this.#sync(watcher);
    } else {
      watcher.position = end;
      this.#queue(watcher);
    }
    return Math.max(1, end - from);
  }

  /** Whether the event at `position` was compacted. */
  #overtaken(position: number): boolean {
    const { history, compactRevision } = this.#store;
    if (position < history.first) return true;
    return position < history.end && history.at(position).mod < compactRevision;
  }

  #queue(watcher: Watcher): void {
    watcher.state = 'behind';
    this.#behind.push(watcher);
  }

  #sync(watcher: Watcher): void {
    watcher.state = 'synced';
    this.#index.add(watcher);
  }

  #end(watcher: Watcher, error: FlotillaError): void {
    this.remove(watcher);
    watcher.sink.ended(error);
  }

  /**
   * Moves watchers to the history of a restored snapshot. They end with Compacted if it starts too late. A watcher in
   * the middle of a revision ends with NotReady, and its owner restarts it after the last complete revision.
   */
  restored(store: KvStore): void {
    this.forked(store.splits);
    const before = this.#store;
    const synced = before.revision;
    this.#store = store;
    this.#position = store.history.end;
    this.#behind = [];
    this.#endDropped();
    for (const watcher of this.#watchers) {
      if (watcher.state === 'synced') {
        this.#index.delete(watcher);
        watcher.through = Math.max(watcher.through, synced);
      }
      const next = Math.max(watcher.through + 1, watcher.minRevision);
      if (next < store.compactRevision) {
        this.#end(watcher, compacted(next, store.compactRevision));
        continue;
      }
      if (watcher.partial) {
        this.#end(watcher, replaced(next));
        continue;
      }
      watcher.position = store.history.seek(next);
      if (watcher.state !== 'paused') this.#queue(watcher);
    }
  }

  /** Ends the watches whose keys have left, wholly or in part. Each first learns from which revision it continues. */
  forked(splits: SplitHistory): void {
    for (const watcher of this.#watchers) {
      const refusal = watchRefusal(splits, watcher.spec);
      if (refusal === undefined) continue;
      const through = this.progress(watcher);
      if (through !== undefined) this.#deliver(watcher, { events: [], through, partial: false });
      this.#end(watcher, refusal);
    }
  }

  /** Ends all watches with an error: the group left this node, or lost its leader. */
  endAll(error: FlotillaError): void {
    for (const watcher of this.#watchers) this.#end(watcher, error);
    this.#behind = [];
  }
}

/** The revision of the event at `position`, or the next revision at the end of the history. */
function nextRevision(store: KvStore, position: number): number {
  return position < store.history.end ? store.history.at(position).mod : store.revision + 1;
}

function replaced(revision: number): FlotillaError<'NotReady'> {
  return notReady('the group installed a snapshot', {
    message: `a snapshot replaced the group's state in the middle of revision ${revision}; watch again from there`,
  });
}

function compacted(revision: number, compactRevision: number): FlotillaError<'Compacted'> {
  return new FlotillaError('Compacted', {
    message: `the events of revision ${revision} were compacted; watches can begin at ${compactRevision}; read the range again, then watch from there`,
    details: { revision, compactRevision },
  });
}
