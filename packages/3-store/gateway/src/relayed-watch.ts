import type { FlotillaError } from '@flotilla/errors';
import type { SendBuffer, ServedWatch } from '@flotilla/kv/internal/endpoint';
import type { WatchMessage } from '@flotilla/protocol';
import type { Hop } from './hop.js';
import type { UpstreamBundles } from './upstream-bundle.js';
import { type EncodedEvent, type SharedWatches, type Subscriber, UpstreamWatch } from './upstream-watch.js';

/** The way to the other servers, and the watches that are open there. */
export interface WatchHop extends Hop {
  readonly sharedWatches: SharedWatches;
  readonly bundles: UpstreamBundles;
}

/** Counts the groups that one client watches on other servers. */
export interface WatchRoom {
  /** Returns the refusal if there is no room for one more. */
  take(): FlotillaError | undefined;
  give(): void;
}

/**
 * A watch of a client, served by another server. The gate of its own connection admits and ends it. It holds no events:
 * while its client does not read, it leaves its upstream watch, and later resumes where it stopped.
 */
export class RelayedWatch implements ServedWatch, Subscriber {
  readonly message: WatchMessage;
  cancelled = false;
  readonly #hop: WatchHop;
  readonly #room: WatchRoom;
  readonly #buffer: SendBuffer;
  readonly #onEnded: (id: number) => void;
  #upstream: UpstreamWatch | undefined;
  /** The first revision that the client does not have whole; 0 until a watch of future events has started. */
  #nextRevision: number;
  /** Events of that revision: those that the client has, and those that have come since the watch last resumed. */
  #sent = 0;
  #seen = 0;
  /** The last revision that the client was told. */
  #told = 0;
  #hasStarted = false;
  #isCounted = false;
  #isPaused = false;
  #progressWanted = false;

  constructor(
    hop: WatchHop,
    room: WatchRoom,
    message: WatchMessage,
    buffer: SendBuffer,
    onEnded: (id: number) => void,
  ) {
    this.#hop = hop;
    this.#room = room;
    this.message = message;
    this.#buffer = buffer;
    this.#onEnded = onEnded;
    this.#nextRevision = message.startRevision;
  }

  begin(): void {
    if (!this.#isCounted) {
      const refusal = this.#room.take();
      if (refusal !== undefined) return this.ended(refusal);
      this.#isCounted = true;
    }
    const message = { ...this.message, startRevision: this.#nextRevision };
    this.#seen = 0;
    this.#upstream = new UpstreamWatch(message, this, this.#hop.sharedWatches);
    if (this.#progressWanted) this.#upstream.requestProgress(this);
    this.#upstream.open(this.#hop);
  }

  movedTo(upstream: UpstreamWatch): void {
    this.#skipQuietRevisions();
    this.#upstream = upstream;
  }

  started(nextRevision: number): void {
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    this.#nextRevision ||= nextRevision;
    this.#told = nextRevision - 1;
    this.#buffer.writer.watchStarted(this.message.id, nextRevision, this.message.part);
    this.#buffer.eventsWritten();
  }

  /** A large revision comes in parts, and from its start again after a pause. */
  events(through: number, partial: boolean, events: readonly EncodedEvent[]): void {
    if (through + 1 < this.#nextRevision || this.#pauseIfFull()) return;
    const shown: Uint8Array[] = [];
    for (const { revision, isOfMachine, bytes } of events) {
      const isNew = revision === this.#nextRevision ? ++this.#seen > this.#sent : revision > this.#nextRevision;
      if (isNew && !(isOfMachine && this.message.hidesMachines === true)) shown.push(bytes);
    }
    this.#sent = Math.max(this.#sent, this.#seen);
    if (this.#passed(through) && partial)
      this.#sent = this.#seen = events.filter(({ revision }) => revision > through).length;
    this.#buffer.writer.watchEvents(this.message.id, through, partial, shown, this.message.part);
    this.#told = through;
    this.#buffer.eventsWritten();
  }

  progress(through: number): void {
    if (this.#pauseIfFull()) return;
    this.#progressWanted = false;
    this.#passed(through);
    this.#buffer.writer.watchProgress(this.message.id, through, this.message.part);
    this.#told = through;
    this.#buffer.eventsWritten();
  }

  progressDue(isAsked: boolean = this.message.progress): void {
    const upstream = this.#upstream;
    if (this.#progressWanted || upstream === undefined) return;
    if (!isAsked && (this.message.part === undefined || upstream.nextRevision - 1 <= this.#told)) return;
    if (upstream.hasCaughtUp) this.progress(upstream.nextRevision - 1);
    else this.wantProgress();
  }

  wantProgress(): void {
    this.#progressWanted = true;
    this.#upstream?.requestProgress(this);
  }

  /** Notes that the client has all events up to a revision. Returns whether that is new. */
  #passed(through: number): boolean {
    if (through < this.#nextRevision) return false;
    this.#nextRevision = through + 1;
    this.#sent = this.#seen = 0;
    return true;
  }

  /** An upstream watch does not tell each subscriber of the revisions that had no events for it. */
  #skipQuietRevisions(): void {
    if (this.#upstream !== undefined) this.#passed(this.#upstream.nextRevision - 1);
  }

  #pauseIfFull(): boolean {
    this.#isPaused = this.#buffer.pauses(this.message.id);
    if (this.#isPaused) this.#leave();
    return this.#isPaused;
  }

  resume(): void {
    if (!this.#isPaused || this.cancelled) return;
    this.#isPaused = false;
    this.begin();
  }

  upstreamEnded(error: FlotillaError): void {
    // The history that a lagging upstream watch has lost may not be needed by this client.
    const isAhead = this.#nextRevision > (this.#upstream?.nextRevision ?? Infinity);
    if (isAhead && error.code === 'Compacted') this.begin();
    else this.ended(error);
  }

  cancel(): void {
    this.cancelled = true;
    if (this.#isCounted) this.#room.give();
    this.#isCounted = false;
    this.#leave();
  }

  ended(error: FlotillaError): void {
    this.cancel();
    this.#onEnded(this.message.id);
    this.#buffer.writer.watchEnded(this.message.id, error, this.message.part);
    this.#buffer.eventsWritten();
  }

  #leave(): void {
    this.#skipQuietRevisions();
    this.#upstream?.unsubscribe(this);
    this.#upstream = undefined;
  }
}
