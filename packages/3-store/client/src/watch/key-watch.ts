import { badArgument, type FlotillaError } from '@flotilla/errors/internal';
import type { KeyRange, WatchEvent } from '@flotilla/protocol';
import { cursorScope, decodeCursor, encodeCursor, withoutMachines } from '@flotilla/protocol/internal';
import { callAborted, clientClosed } from '../client-errors.js';
import type { ClientContext } from '../cluster-view/cluster-view.js';
import { KeyValuePair, pairOf } from '../data/key-value-pair.js';
import { positionOf, spreadOf } from '../data/spread.js';
import { connectionReports } from '../live/connection-reports.js';
import { GroupWatch, type GroupWatchOwner } from './group-watch.js';
import type { ConnectedWatch, WatchBatch, WatchedEvent, WatchOptions } from './watch-api.js';

export interface KeyWatchOptions extends ClientContext {
  /** Called when the watch ends, for any reason. */
  ended(watch: KeyWatch): void;
  /** The watch is for the holder of a token, who does not get the keys of machines in its range. */
  readonly hidesMachines: boolean;
  /** See `GroupWatchOptions`. */
  readonly prefersOwnServer: boolean;
}

interface Queued {
  readonly batch: WatchBatch;
  /** The part that received it, and those that were split from that one since. */
  readonly sources: number[];
  readonly bytes: number;
}

type Step = IteratorResult<WatchBatch, undefined>;

const EVENT_OVERHEAD_BYTES = 64;
/** The relay of a server pays for each group of a watch. Beyond this many, that is more than sharing watches saves. */
const RELAYED_GROUPS_MAX = 64;

/** Puts the events of all groups of a range into one bounded queue. */
export class KeyWatch implements ConnectedWatch {
  connected = false;
  readonly started: Promise<void>;
  readonly #options: KeyWatchOptions;
  readonly #watchOptions: WatchOptions;
  readonly #report: (isConnected: boolean) => void;
  readonly #scope: number;
  readonly #groups: GroupWatch;
  /** The parts with queued batches: how many, and the last revision that the reader was given. */
  readonly #behind = new Map<number, { batches: number; revision: number }>();
  readonly #readers: Pick<PromiseWithResolvers<Step>, 'resolve' | 'reject'>[] = [];
  readonly #start = Promise.withResolvers<void>();
  readonly #onAbort = (): void => this.#finish(callAborted('the watch', this.#watchOptions.signal?.reason, 'definite'));
  #queue: Queued[] = [];
  #events = 0;
  #bytes = 0;
  #paused = false;
  #progressWanted = 0;
  #end: { readonly error: FlotillaError | undefined } | undefined;

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'Watch';
  }

  /** Begins at once. @throws {FlotillaError} InvalidArgument, CursorInvalid, Aborted */
  constructor(options: KeyWatchOptions, range: KeyRange, given: WatchOptions) {
    const { view } = options;
    const keyspace = given.keyspace ?? 0;
    const { destinations, single } = spreadOf(view, keyspace, range);
    const startRevision = given.startRevision ?? 0;
    if (startRevision > 0 && !single) {
      throw badArgument(
        'startRevision',
        'be left out for a range over several groups, each with its own revisions; use a cursor',
        startRevision,
      );
    }
    if (given.signal?.aborted === true) throw callAborted('the watch', given.signal.reason, 'definite');
    this.#options = options;
    this.#watchOptions = given;
    this.#report = connectionReports(given.onConnection);
    this.#scope = cursorScope(keyspace, range.key, range.end);
    const starts = cursorStarts(given.cursor, this.#scope);
    const spec = {
      keyspace,
      range,
      prevKv: given.prevKv ?? false,
      noPut: given.filters?.includes('put') ?? false,
      noDelete: given.filters?.includes('delete') ?? false,
      progress: given.progress ?? false,
    };
    const owner: GroupWatchOwner = {
      began: () => this.#began(),
      events: (part, events, before) => this.#received(part, events, before),
      progress: (part, before) => this.#progressed(part, before),
      forked: (parent, child) => this.#forked(parent, child),
      failed: (error) => this.#finish(error),
      connectionChanged: () => this.#connectionChanged(),
    };
    // A group without a position in the cursor is watched from its beginning.
    const startOf = (group: number): number => (starts ? (positionOf(view, starts, group) ?? 0) + 1 : startRevision);
    const prefersOwnServer = options.prefersOwnServer && destinations.length <= RELAYED_GROUPS_MAX;
    this.#groups = new GroupWatch({ ...options, owner, spec, destinations, startOf, prefersOwnServer });
    this.started = this.#start.promise;
    // A caller that ignores `started` gets the error from the iterator.
    this.started.catch(() => undefined);
    given.signal?.addEventListener('abort', this.#onAbort, { once: true });
    this.#groups.run();
  }

  get cursor(): string | undefined {
    const groups = this.#groups;
    if (!groups.hasPositions) return undefined;
    const positions = groups.parts.map((part) => ({
      group: groups.groupOf(part),
      revision: this.#behind.get(part)?.revision ?? groups.through(part),
    }));
    positions.sort((a, b) => a.group - b.group);
    return encodeCursor({ scope: this.#scope, positions, after: undefined });
  }

  /** Why one of the groups is not being watched now; undefined if none has failed. */
  get waitingFor(): FlotillaError | undefined {
    return this.#groups.waitingFor;
  }

  requestProgress(): void {
    this.#progressWanted = this.#groups.parts.length;
    this.#groups.requestProgress();
  }

  close(): void {
    this.#finish(undefined);
  }

  /** The client is closed: the iteration ends as after `close`. */
  shutDown(): void {
    this.#finish(undefined, clientClosed('the watch', 'definite'));
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  [Symbol.asyncIterator](): AsyncIterator<WatchBatch, undefined> {
    return {
      next: () => this.#next(),
      return: () => {
        this.close();
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }

  async *events(): AsyncGenerator<WatchedEvent, void, undefined> {
    for await (const { events } of this) yield* events;
  }

  // Messages from the groups

  #began(): void {
    this.#start.resolve();
    if (this.#paused) this.#groups.pause();
    while (this.#queue.length > 0 && this.#readers.length > 0)
      this.#readers.shift()?.resolve(this.#dequeue(this.#queue.shift() as Queued));
  }

  /** The child inherits the reader's position, and the queued batches of its parent move that position on. */
  #forked(parent: number, child: number): void {
    const behind = this.#behind.get(parent);
    if (behind !== undefined) this.#behind.set(child, { ...behind });
    for (const { sources } of this.#queue) if (sources.includes(parent)) sources.push(child);
  }

  #connectionChanged(): void {
    this.connected = this.#end === undefined && this.#groups.isConnected;
    this.#report(this.connected);
  }

  #received(part: number, all: readonly WatchEvent[], before: number): void {
    const events = this.#options.hidesMachines ? withoutMachines(all) : all;
    if (events.length > 0) this.#push(part, events, before);
  }

  #progressed(part: number, before: number): void {
    if (this.#progressWanted > 0) this.#progressWanted--;
    else if (this.#watchOptions.progress !== true) return;
    this.#push(part, [], before);
  }

  #push(part: number, events: readonly WatchEvent[], before: number): void {
    if (this.#end !== undefined) return;
    const groups = this.#groups;
    const batch = { group: groups.groupOf(part), revision: groups.through(part), events: events.map(watchedEvent) };
    // A batch is held back until there is a cursor to save after it.
    const reader = groups.hasPositions ? this.#readers.shift() : undefined;
    if (reader !== undefined) return reader.resolve({ done: false, value: batch });
    const bytes = events.reduce((sum, event) => sum + bytesOfEvent(event), 0);
    const behind = this.#behind.get(part) ?? { batches: 0, revision: before };
    behind.batches++;
    this.#behind.set(part, behind);
    this.#queue.push({ batch, sources: [part], bytes });
    this.#events += Math.max(1, batch.events.length);
    this.#bytes += bytes;
    const { watchEventsMax: eventsMax, watchBytesMax: bytesMax } = this.#options.settings.limits;
    if (this.#events < eventsMax && this.#bytes < bytesMax) return;
    this.#paused = true;
    if (groups.hasPositions) groups.pause();
    else groups.pauseBegunParts();
  }

  // The reader's side

  #next(): Promise<Step> {
    const item = this.#groups.hasPositions ? this.#queue.shift() : undefined;
    if (item !== undefined) return Promise.resolve(this.#dequeue(item));
    if (this.#end !== undefined) return this.#ended(this.#end);
    return new Promise((resolve, reject) => this.#readers.push({ resolve, reject }));
  }

  #dequeue({ batch, sources, bytes }: Queued): Step {
    for (const source of sources) {
      const batches = (this.#behind.get(source)?.batches ?? 1) - 1;
      if (batches > 0) this.#behind.set(source, { batches, revision: batch.revision });
      else this.#behind.delete(source);
    }
    this.#events -= Math.max(1, batch.events.length);
    this.#bytes -= bytes;
    const { watchEventsMax: eventsMax, watchBytesMax: bytesMax } = this.#options.settings.limits;
    if (this.#paused && this.#end === undefined && this.#events <= eventsMax / 2 && this.#bytes <= bytesMax / 2) {
      this.#paused = false;
      this.#groups.run();
    }
    return { done: false, value: batch };
  }

  /** Throws the error once, and then ends the iteration. */
  #ended(end: { readonly error: FlotillaError | undefined }): Promise<Step> {
    this.#end = { error: undefined };
    return end.error === undefined ? Promise.resolve({ done: true, value: undefined }) : Promise.reject(end.error);
  }

  #finish(error: FlotillaError | undefined, notStarted: FlotillaError | undefined = error): void {
    if (this.#end !== undefined) return;
    this.#end = { error };
    this.#groups.end();
    this.#connectionChanged();
    this.#watchOptions.signal?.removeEventListener('abort', this.#onAbort);
    this.#start.reject(notStarted ?? callAborted('the watch', undefined, 'definite'));
    for (const reader of this.#readers.splice(0)) this.#ended(this.#end).then(reader.resolve, reader.reject);
    this.#options.ended(this);
  }
}

function watchedEvent({ type, kv, prevKv }: WatchEvent): WatchedEvent {
  return { type, kv: new KeyValuePair(kv), prevKv: pairOf(prevKv) };
}

function bytesOfEvent({ kv, prevKv }: WatchEvent): number {
  const before = prevKv === undefined ? 0 : prevKv.key.length + prevKv.value.length;
  return EVENT_OVERHEAD_BYTES + kv.key.length + kv.value.length + before;
}

/** The last revision seen of each group that a cursor names. */
function cursorStarts(cursor: string | undefined, scope: number): ReadonlyMap<number, number> | undefined {
  if (cursor === undefined) return undefined;
  const { positions, after } = decodeCursor(cursor, scope);
  if (after !== undefined) {
    throw badArgument(
      'cursor',
      'not come from a range that was not read to its end: the watch would miss the rest',
      cursor,
    );
  }
  return new Map(positions.map(({ group, revision }) => [group, revision]));
}
