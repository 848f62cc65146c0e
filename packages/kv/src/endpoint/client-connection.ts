import type { FlotillaError } from '@flotilla/errors';
import { invalidArgument, malformedFrame } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import type { Connection } from '@flotilla/transport';
import { type ClientMessage, readClientFrame, type WatchMessage } from '../protocol/client-frame.js';
import type { CommandAnswer } from '../protocol/operation.js';
import type { WatchChunk, Watcher } from '../watch/watch-hub.js';
import { type EndpointContext, overloaded } from './endpoint-context.js';
import { SendBuffer } from './send-buffer.js';
import type { Proposals } from './proposals.js';
import type { Reads } from './reads.js';
import { noKeys } from './refusals.js';
import type { Requester } from './pending-requests.js';
import type { Watches, WatchRequester } from './watches.js';

export interface ClientServices extends EndpointContext {
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly watches: Watches;
  /** Answers a request of the request lane. */
  lane(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** The connection is gone. */
  closed(connection: ClientConnection): void;
}

/** One client's connection. Decodes its requests, and encodes answers and events. */
export class ClientConnection implements Requester {
  readonly #connection: Connection;
  readonly #services: ClientServices;
  readonly #buffer: SendBuffer;
  readonly #watches = new Map<number, ConnectionWatch>();
  readonly #onMessage = (message: ClientMessage): void => this.#dispatch(message);
  /** Requests without an answer. */
  #inFlight = 0;
  #progressTimer: Timer | undefined;
  closed = false;

  /** Attaches to a connection that was just accepted. */
  constructor(connection: Connection, services: ClientServices) {
    this.#connection = connection;
    this.#services = services;
    this.#buffer = new SendBuffer(connection, services.limits.unsentBytesMax);
    connection.attach({
      frames: (frames) => this.#frames(frames),
      request: (body, signal) => services.lane(body, signal),
      stream: (stream) =>
        stream.abort(
          invalidArgument('stream', 'not part of the protocol', { message: 'clients must not open streams' }),
        ),
      drained: () => this.#drained(),
      closed: () => this.#closed(),
    });
  }

  /** Watches that have not ended. */
  get watchCount(): number {
    return this.#watches.size;
  }

  #frames(frames: readonly Uint8Array[]): void {
    try {
      for (const frame of frames) {
        if (this.closed) return;
        readClientFrame(frame, this.#onMessage);
      }
    } catch (error) {
      // The next message cannot be located after a malformed one, so the connection is unusable.
      this.#connection.destroy(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #dispatch(message: ClientMessage): void {
    const { proposals, reads } = this.#services;
    const { id } = message;
    switch (message.kind) {
      case 'propose':
        if (this.#admit(id)) proposals.propose(this, id, message.group, message.envelope);
        return;
      case 'read':
        if (this.#admit(id)) reads.read(this, id, message.group, message.consistency, message.command);
        return;
      case 'cancel':
        return reads.cancel(this, id);
      case 'watch':
        return this.#watch(message);
      case 'unwatch':
        this.#watches.get(id)?.cancel();
        return void this.#watches.delete(id);
      case 'progress':
        return this.#watches.get(id)?.wantProgress();
    }
  }

  #admit(id: number): boolean {
    this.#inFlight++;
    const { adminOnly = false, limits } = this.#services;
    const { requestsInFlightMax } = limits;
    if (!adminOnly && this.#inFlight <= requestsInFlightMax) return true;
    this.fail(id, adminOnly ? noKeys() : overloaded('requests in flight on one connection', requestsInFlightMax));
    return false;
  }

  answer(id: number, body: Uint8Array): void {
    this.#inFlight--;
    if (this.closed) return;
    this.#buffer.writer.answer(id, body);
    this.#buffer.written();
  }

  readAnswer(id: number, answer: CommandAnswer): void {
    this.#inFlight--;
    if (this.closed) return;
    this.#buffer.writer.readAnswer(id, answer);
    this.#buffer.written();
  }

  fail(id: number, error: unknown): void {
    this.#inFlight--;
    if (this.closed) return;
    this.#buffer.writer.error(id, error);
    this.#buffer.written();
  }

  #watch(received: WatchMessage): void {
    const { id, range } = received;
    const { watches, limits, adminOnly = false } = this.#services;
    if (this.#watches.has(id)) {
      throw malformedFrame('an id that is taken', { message: `watch id ${id} is already in use on this connection` });
    }
    if (adminOnly || this.#watches.size >= limits.watchesMax) {
      this.#buffer.writer.watchEnded(
        id,
        adminOnly ? noKeys() : overloaded('watches on one connection', limits.watchesMax),
      );
      this.#buffer.written();
      return;
    }
    // Copy the keys: they are views of a whole frame, which the watch would keep in memory.
    const message = { ...received, range: { key: range.key.slice(), end: range.end?.slice() } };
    const watch = new ConnectionWatch(message, this.#buffer, watches, () => this.#watches.delete(id));
    this.#watches.set(id, watch);
    watches.begin(message, watch);
    if (message.progress) this.#armProgress();
  }

  #armProgress(): void {
    if (this.#progressTimer !== undefined || this.#watches.size === 0) return;
    const { runtime, limits } = this.#services;
    this.#progressTimer = runtime.setTimer(limits.progressIntervalMs, () => {
      this.#progressTimer = undefined;
      for (const watch of this.#watches.values()) watch.progressDue();
      this.#armProgress();
    });
  }

  #drained(): void {
    this.#buffer.drained();
    if (this.#buffer.isCongested) return;
    for (const watch of this.#watches.values()) watch.resume();
  }

  #closed(): void {
    this.closed = true;
    this.#progressTimer?.cancel();
    for (const watch of this.#watches.values()) watch.cancel();
    this.#watches.clear();
    this.#buffer.drop();
    this.#services.closed(this);
  }

  /** Closes gracefully. */
  close(): Promise<void> {
    this.#buffer.flush();
    return this.#connection.close();
  }
}

/** One watch of one connection. */
class ConnectionWatch implements WatchRequester {
  readonly #message: WatchMessage;
  readonly #buffer: SendBuffer;
  readonly #watches: Watches;
  readonly #onEnded: () => void;
  #watcher: Watcher | undefined;
  #progressWanted = false;
  cancelled = false;

  constructor(message: WatchMessage, buffer: SendBuffer, watches: Watches, onEnded: () => void) {
    this.#message = message;
    this.#buffer = buffer;
    this.#watches = watches;
    this.#onEnded = onEnded;
  }

  started(watcher: Watcher, nextRevision: number): void {
    this.#watcher = watcher;
    this.#buffer.writer.watchStarted(this.#message.id, nextRevision);
    this.#buffer.written();
    if (this.#progressWanted) this.wantProgress();
  }

  offer(chunk: WatchChunk): boolean {
    if (this.#buffer.isCongested) return false;
    this.#buffer.writer.watchEvents(this.#message.id, chunk.through, chunk.partial, chunk.events);
    this.#buffer.written();
    return true;
  }

  ended(error: FlotillaError): void {
    this.#onEnded();
    this.#watcher = undefined;
    this.#buffer.writer.watchEnded(this.#message.id, error);
    this.#buffer.written();
  }

  caughtUp(revision: number): void {
    if (this.#progressWanted) this.#sendProgress(revision);
  }

  /** The client asks up to which revision it has received all events. */
  wantProgress(): void {
    this.#progressWanted = true;
    this.progressDue(true);
  }

  /** Sends a progress message if one was requested and the watch has caught up. */
  progressDue(asked: boolean = this.#message.progress): void {
    if (!asked || this.#watcher === undefined || this.#buffer.isCongested) return;
    const revision = this.#watches.progress(this.#message.group, this.#watcher);
    if (revision !== undefined) this.#sendProgress(revision);
  }

  #sendProgress(revision: number): void {
    this.#progressWanted = false;
    this.#buffer.writer.watchProgress(this.#message.id, revision);
    this.#buffer.written();
  }

  resume(): void {
    if (this.#watcher !== undefined) this.#watches.resume(this.#message.group, this.#watcher, this);
    if (this.#progressWanted) this.wantProgress();
  }

  /** The client cancelled the watch. */
  cancel(): void {
    this.cancelled = true;
    const watcher = this.#watcher;
    this.#watcher = undefined;
    if (watcher !== undefined) this.#watches.end(this.#message.group, watcher);
  }
}
