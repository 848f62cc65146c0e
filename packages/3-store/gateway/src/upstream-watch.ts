import { ByteWriter, toHex } from '@flotilla/bytes/internal';
import type { ClusterView, LinkWatch, NodeLink, WatchReply } from '@flotilla/client/internal';
import type { FlotillaError } from '@flotilla/errors';
import { type WatchEvent, type WatchMessage, withoutMachines, writeWatchEvent } from '@flotilla/protocol/internal';
import { type Hop, hopFailed, learnFrom, linkFor } from './hop.js';
import type { UpstreamBundles, UpstreamWay } from './upstream-bundle.js';

/** An event, encoded once for all subscribers. */
export interface EncodedEvent {
  readonly revision: number;
  /** Its key would be that of a machine in keyspace 0. */
  readonly isOfMachine: boolean;
  readonly bytes: Uint8Array;
}

/** The watch of one client. It may be ahead of its upstream watch, and then skips what it has. */
export interface Subscriber {
  movedTo(upstream: UpstreamWatch): void;
  started(nextRevision: number): void;
  events(through: number, partial: boolean, events: readonly EncodedEvent[]): void;
  /** Answers `requestProgress`. */
  progress(through: number): void;
  upstreamEnded(error: FlotillaError): void;
}

/** The upstream watches of a server that take further subscribers, by what they watch. */
export type SharedWatches = Map<string, UpstreamWatch>;

/**
 * A watch on another server. It begins with one subscriber, so that the other server decides where "now" is, and
 * whether the history is still there. Once it has caught up, it hands that subscriber to the shared watch of the same
 * keys and ends, or else becomes that watch. So a subscriber that reads history delays no other.
 */
export class UpstreamWatch implements LinkWatch {
  /** The first revision that has not come whole; 0 until a watch of future events has started. */
  nextRevision: number;
  /** It has reached the present revision of its replica. */
  hasCaughtUp = false;
  readonly #message: WatchMessage;
  readonly #shared: SharedWatches;
  readonly #key: string;
  readonly #subscribers = new Set<Subscriber>();
  /** Those whose request for progress is in flight, and those who have asked since and need a later answer. */
  #asking: Set<Subscriber> | undefined;
  #askingNext: Set<Subscriber> | undefined;
  #route: { readonly view: ClusterView; readonly link: NodeLink } | undefined;
  #way: UpstreamWay | undefined;
  #hasStarted = false;
  #isInsideRevision = false;

  constructor(message: WatchMessage, first: Subscriber, shared: SharedWatches) {
    this.#message = message;
    this.#shared = shared;
    this.#key = keyOf(message);
    this.nextRevision = message.startRevision;
    this.#subscribers.add(first);
  }

  open(hop: Hop & { readonly bundles: UpstreamBundles }): void {
    hop.withView(
      (view) => this.#subscribers.size === 0 || this.#openBy(view, hop.bundles),
      (error) => this.#end(error),
    );
  }

  #openBy(view: ClusterView, bundles: UpstreamBundles): void {
    const { group } = this.#message;
    const open = linkFor(view, group, true);
    // This server forwards the watch because its own replica should not serve it, so the leader is worth a dial.
    const link = open === view.ownLink ? (view.leaderLink(group) ?? open) : open;
    if (link === undefined) return this.#end(hopFailed(view, group, 0, 'definite'));
    this.#route = { view, link };
    if (this.#message.part !== undefined) {
      this.#way = bundles.watch(link, rangeKeyOf(this.#message), group, this);
    } else {
      this.#way = link;
      link.watch(this);
    }
  }

  /** The watch ends with its last subscriber. */
  unsubscribe(subscriber: Subscriber): void {
    this.#subscribers.delete(subscriber);
    this.#asking?.delete(subscriber);
    this.#askingNext?.delete(subscriber);
    if (this.#subscribers.size === 0) this.#leave();
  }

  requestProgress(subscriber: Subscriber): void {
    (this.#askingNext ??= new Set()).add(subscriber);
    this.#askForProgress();
  }

  #askForProgress(): void {
    if (!this.#hasStarted || this.#asking !== undefined || this.#askingNext === undefined) return;
    this.#asking = this.#askingNext;
    this.#askingNext = undefined;
    this.#way?.requestProgress(this);
  }

  begin(id: number): WatchMessage {
    return { ...this.#message, id, progress: true };
  }

  received(reply: WatchReply): void {
    if (reply.kind === 'watchEnded') return this.#refused(reply.error);
    if (reply.kind === 'watchStarted') this.#started(reply.nextRevision);
    else if (reply.kind === 'watchEvents') this.#events(reply.through, reply.partial, reply.events);
    else this.#progress(reply.through);
    this.#askForProgress();
    this.#share();
  }

  #started(nextRevision: number): void {
    this.#hasStarted = true;
    this.hasCaughtUp = this.nextRevision === 0;
    this.nextRevision ||= nextRevision;
    // A replica sends progress only to a watch that has caught up.
    if (!this.hasCaughtUp) this.#askingNext ??= new Set();
    for (const subscriber of this.#subscribers) subscriber.started(nextRevision);
  }

  #events(through: number, partial: boolean, events: readonly WatchEvent[]): void {
    const encoded = encodeEvents(events);
    for (const subscriber of this.#subscribers) subscriber.events(through, partial, encoded);
    this.nextRevision = Math.max(this.nextRevision, through + 1);
    this.#isInsideRevision = partial;
  }

  #progress(through: number): void {
    // A watch that starts in the future is of no use to others yet.
    this.hasCaughtUp ||= through + 1 >= this.nextRevision;
    this.nextRevision = Math.max(this.nextRevision, through + 1);
    const asking = this.#asking ?? [];
    this.#asking = undefined;
    for (const subscriber of asking) subscriber.progress(through);
  }

  /** Subscribers move only to a watch that has yet to deliver all that they lack. */
  #share(): void {
    if (this.#route === undefined || !this.hasCaughtUp || this.#isInsideRevision || this.#asking !== undefined) return;
    const shared = this.#shared.get(this.#key);
    if (shared === undefined) return void this.#shared.set(this.#key, this);
    if (shared === this || shared.#isInsideRevision || shared.nextRevision > this.nextRevision) return;
    for (const subscriber of this.#subscribers) {
      shared.#subscribers.add(subscriber);
      subscriber.movedTo(shared);
    }
    this.#leave();
  }

  #refused(error: FlotillaError): void {
    if (this.#route !== undefined) learnFrom(this.#route.view, this.#message.group, this.#route.link.nodeId, error);
    this.#end(error);
  }

  lost(cause: FlotillaError): void {
    if (this.#route !== undefined)
      this.#end(hopFailed(this.#route.view, this.#message.group, this.#route.link.nodeId, 'definite', cause));
  }

  #end(error: FlotillaError): void {
    this.#leave();
    for (const subscriber of this.#subscribers) subscriber.upstreamEnded(error);
  }

  #leave(): void {
    if (this.#shared.get(this.#key) === this) this.#shared.delete(this.#key);
    this.#way?.unwatch(this);
    this.#route = this.#way = undefined;
  }
}

/** Equal for watches that get the same events from the other server. */
function keyOf(message: WatchMessage): string {
  return [message.group, message.splits ?? 0, rangeKeyOf(message)].join();
}

function rangeKeyOf({ keyspace, range, prevKv, noPut, noDelete }: WatchMessage): string {
  const end = range.end === undefined ? 'none' : toHex(range.end);
  return [keyspace, prevKv, noPut, noDelete, toHex(range.key), end].join();
}

const SCRATCH = new ByteWriter(1_024);

function encodeEvents(events: readonly WatchEvent[]): EncodedEvent[] {
  const plain = new Set(withoutMachines(events));
  return events.map((event) => {
    SCRATCH.reset();
    writeWatchEvent(SCRATCH, event);
    return { revision: event.kv.modRevision, isOfMachine: !plain.has(event), bytes: SCRATCH.copy() };
  });
}
