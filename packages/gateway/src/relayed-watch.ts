import { ByteWriter } from '@flotilla/bytes';
import type { ClusterView, LinkWatch, NodeLink, WatchReply } from '@flotilla/client/internal';
import type { FlotillaError } from '@flotilla/errors';
import type { SendBuffer, ServedWatch } from '@flotilla/kv/internal/endpoint';
import { withoutMachines, writeWatchEvent } from '@flotilla/kv/internal/protocol';
import type { WatchEvent, WatchMessage } from '@flotilla/kv/protocol';
import { type Hop, hopFailed, learnFrom, linkFor } from './hop.js';

/**
 * A watch of a client, served by another server. It holds no events: while its client does not read, it leaves the
 * other server, and later resumes where it stopped.
 */
export class RelayedWatch implements ServedWatch {
  readonly message: WatchMessage;
  cancelled = false;
  readonly #hop: Hop;
  readonly #buffer: SendBuffer;
  readonly #onEnded: () => void;
  readonly #upstream: LinkWatch = {
    begin: (id) => ({ ...this.message, id, startRevision: this.#nextRevision }),
    received: (reply) => this.#received(reply),
    lost: (cause) => this.#lost(cause),
  };
  #route: { readonly view: ClusterView; readonly link: NodeLink } | undefined;
  /** The first revision that the client does not have whole; 0 until a watch of future events has started. */
  #nextRevision: number;
  /** Events of that revision: those that the client has, and those that have come since the watch last resumed. */
  #sent = 0;
  #seen = 0;
  #hasStarted = false;
  #isPaused = false;
  #progressWanted = false;

  constructor(hop: Hop, message: WatchMessage, buffer: SendBuffer, onEnded: () => void) {
    this.#hop = hop;
    this.message = message;
    this.#buffer = buffer;
    this.#onEnded = onEnded;
    this.#nextRevision = message.startRevision;
  }

  begin(): void {
    this.#hop.withView(
      (view) => this.cancelled || this.#open(view),
      (error) => this.cancelled || this.ended(error),
    );
  }

  #open(view: ClusterView): void {
    const link = linkFor(view, this.message.group, true);
    if (link === undefined) return this.ended(hopFailed(view, this.message.group, 0, 'definite'));
    this.#route = { view, link };
    this.#seen = 0;
    link.watch(this.#upstream);
  }

  #received(reply: WatchReply): void {
    if (reply.kind === 'watchEnded') {
      if (this.#route !== undefined)
        learnFrom(this.#route.view, this.message.group, this.#route.link.nodeId, reply.error);
      return this.ended(reply.error);
    }
    if (reply.kind === 'watchStarted') return this.#started(reply.nextRevision);
    if (this.#buffer.pauses(this.message.id)) {
      this.#isPaused = true;
      return this.#leave();
    }
    if (reply.kind === 'watchEvents') return this.#events(reply.through, reply.partial, reply.events);
    this.#progressWanted = false;
    this.#passed(reply.through);
    this.#buffer.writer.watchProgress(this.message.id, reply.through);
    this.#buffer.written();
  }

  #started(nextRevision: number): void {
    if (this.#progressWanted) this.wantProgress();
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    this.#nextRevision ||= nextRevision;
    this.#buffer.writer.watchStarted(this.message.id, nextRevision);
    this.#buffer.written();
  }

  /** A large revision comes in parts, and from its start again after a pause. */
  #events(through: number, partial: boolean, events: readonly WatchEvent[]): void {
    const fresh = events.filter(({ kv }) => kv.modRevision !== this.#nextRevision || ++this.#seen > this.#sent);
    this.#sent = Math.max(this.#sent, this.#seen);
    if (this.#passed(through)) this.#sent = this.#seen = events.filter(({ kv }) => kv.modRevision > through).length;
    const shown = this.message.hidesMachines === true ? withoutMachines(fresh) : fresh;
    this.#buffer.writer.watchEvents(this.message.id, through, partial, shown.map(encodeEvent));
    this.#buffer.written();
  }

  /** Notes that the client has all events up to a revision. Returns whether that is new. */
  #passed(through: number): boolean {
    if (through < this.#nextRevision) return false;
    this.#nextRevision = through + 1;
    this.#sent = this.#seen = 0;
    return true;
  }

  #lost(cause: FlotillaError): void {
    if (this.#route !== undefined)
      this.ended(hopFailed(this.#route.view, this.message.group, this.#route.link.nodeId, 'definite', cause));
  }

  wantProgress(): void {
    this.#progressWanted = true;
    this.#route?.link.requestProgress(this.#upstream);
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.begin();
  }

  cancel(): void {
    this.cancelled = true;
    this.#leave();
  }

  ended(error: FlotillaError): void {
    this.cancel();
    this.#onEnded();
    this.#buffer.writer.watchEnded(this.message.id, error);
    this.#buffer.written();
  }

  #leave(): void {
    this.#route?.link.unwatch(this.#upstream);
    this.#route = undefined;
  }
}

const SCRATCH = new ByteWriter(1_024);

function encodeEvent(event: WatchEvent): Uint8Array {
  SCRATCH.reset();
  writeWatchEvent(SCRATCH, event);
  return SCRATCH.view().slice();
}
