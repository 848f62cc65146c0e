import type { FlotillaError } from '@flotilla/errors';
import type { GroupStart, WatchMessage } from '@flotilla/protocol/internal';
import { compositeRange, type CompositeRange } from '../store/key-index.js';
import { ConnectionWatch } from './connection-watch.js';
import type { Adopt, Sleeper } from './group-watches.js';
import { partOfWatch } from './kept-watch.js';
import type { ServedWatch } from './relay.js';
import type { SendBuffer } from './send-buffer.js';
import type { TurnQueue } from './turn-queue.js';
import type { Watches } from './watches.js';

/** The connection of a merged watch. */
export interface MergedWatchOwner {
  readonly buffer: SendBuffer;
  readonly watches: Watches;
  /** The server's watches that wait to start many groups. */
  readonly starts: TurnQueue;
  /** The watch of a group on another server; undefined if this one serves it. */
  relayed(part: WatchMessage, onEnded: () => void): ServedWatch | undefined;
  onEnded(id: number): void;
}

/** More groups take their turn, so that a burst of watches cannot delay the server's heartbeats. */
const GROUPS_AT_ONCE = 64;

/**
 * One watch of a range in many groups. Each group starts, delivers and ends as a watch of its own would. But a group in
 * which nothing happens to the range is asleep, and costs only a number until an event wakes it.
 */
export class MergedWatch implements ServedWatch, Sleeper {
  readonly message: WatchMessage;
  readonly range: CompositeRange;
  cancelled = false;
  readonly #owner: MergedWatchOwner;
  readonly #awake = new Map<number, ServedWatch>();
  /** By group: the last revision that the client was told. */
  readonly #asleep = new Map<number, number>();
  /** The groups that wait for their turn, and those of them whose progress is wanted. */
  readonly #waiting = new Map<number, GroupStart>();
  readonly #asked = new Set<number>();

  constructor(message: WatchMessage, groups: readonly GroupStart[], owner: MergedWatchOwner) {
    this.message = message;
    this.range = compositeRange(message.keyspace, message.range);
    this.#owner = owner;
    for (const start of groups) this.#waiting.set(start.group, start);
  }

  get #groups(): number[] {
    return [...this.#waiting.keys(), ...this.#awake.keys(), ...this.#asleep.keys()];
  }

  begin(): void {
    this.#owner.watches.sleepers.add(this);
    this.add([]);
  }

  /** Watches further groups. One that is watched already starts anew. */
  add(groups: readonly GroupStart[]): void {
    for (const start of groups) {
      this.remove(start.group);
      this.#waiting.set(start.group, start);
    }
    if (this.#waiting.size <= GROUPS_AT_ONCE) this.#startWaiting();
    else this.#owner.starts.run(() => this.#startWaiting());
  }

  #startWaiting(): void {
    for (const [group, start] of this.#waiting) {
      this.#waiting.delete(group);
      const part = partOfWatch(this.message, start);
      const watch = this.#owner.relayed(part, () => this.#awake.delete(group)) ?? this.#local(part);
      this.#awake.set(group, watch);
      if (this.#asked.delete(group)) watch.wantProgress();
      watch.begin();
    }
  }

  /** Stops the events of a group, and tells the client nothing. */
  remove(group: number): void {
    this.#waiting.delete(group);
    this.#awake.get(group)?.cancel();
    this.#awake.delete(group);
    if (this.#asleep.delete(group)) this.#owner.watches.forget(group, this);
  }

  #local(part: WatchMessage): ConnectionWatch {
    const { buffer, watches } = this.#owner;
    const onEnded = (): boolean => this.#awake.delete(part.group);
    return new ConnectionWatch(part, buffer, watches, onEnded, (watch) => this.#sleepIfQuiet(watch));
  }

  #sleepIfQuiet(watch: ConnectionWatch): void {
    const { group } = watch.message;
    if (!watch.handOver(this)) return;
    this.#awake.delete(group);
    this.#asleep.set(group, watch.told);
  }

  wake(group: number, splits: number, adopt: Adopt): void {
    const watch = this.#local(partOfWatch(this.message, { group, splits, startRevision: 0 }));
    watch.adopted(adopt(watch.message, watch), this.#asleep.get(group) ?? 0);
    this.#asleep.delete(group);
    this.#awake.set(group, watch);
  }

  wantProgress(group?: number): void {
    const { buffer, watches } = this.#owner;
    const asked = group === undefined ? this.#groups : [group];
    for (const each of asked) {
      if (this.#waiting.has(each)) this.#asked.add(each);
      // A watch that is awake remembers the request until there is room for the answer.
      if (this.#asleep.has(each) && buffer.pauses(this.message.id)) watches.wake(each, this);
      if (this.#asleep.has(each)) this.#tell(each, watches.revisionOf(each));
      else this.#awake.get(each)?.wantProgress();
    }
  }

  /** Unless the client has asked for all progress, it only hears of the groups whose revision has changed. */
  progressDue(): void {
    const { buffer, watches } = this.#owner;
    let isFirstRelayed = true;
    for (const watch of this.#awake.values()) {
      if (watch instanceof ConnectionWatch) this.#sleepIfQuiet(watch);
      else {
        // At each progress of a relayed group, the client looks for a direct way to it.
        watch.progressDue(isFirstRelayed || undefined);
        isFirstRelayed = false;
      }
    }
    for (const [group, told] of this.#asleep) {
      const revision = watches.revisionOf(group);
      if ((revision !== told || this.message.progress) && !buffer.pauses(this.message.id)) this.#tell(group, revision);
    }
  }

  #tell(group: number, revision: number): void {
    const { buffer } = this.#owner;
    this.#asleep.set(group, revision);
    buffer.writer.watchProgress(this.message.id, revision, group);
    buffer.eventsWritten();
  }

  resume(): void {
    for (const watch of this.#awake.values()) watch.resume();
  }

  cancel(): void {
    this.cancelled = true;
    this.#owner.watches.sleepers.delete(this);
    for (const group of this.#groups) this.remove(group);
  }

  ended(error: FlotillaError): void {
    const { buffer, onEnded } = this.#owner;
    this.cancel();
    onEnded(this.message.id);
    buffer.writer.watchEnded(this.message.id, error);
    buffer.eventsWritten();
  }
}
