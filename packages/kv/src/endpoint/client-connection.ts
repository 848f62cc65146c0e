import { invalidArgument, malformedFrame, toFlotillaError } from '@flotilla/errors/internal';
import type { Timer } from '@flotilla/runtime';
import type { Connection } from '@flotilla/transport';
import { ConnectionGate } from '../access/connection-gate.js';
import type { EndpointAccess } from '../access/endpoint-access.js';
import {
  type ClientMessage,
  type ProposeMessage,
  readClientFrame,
  type ReadMessage,
  type WatchMessage,
} from '../protocol/client-frame.js';
import type { CommandAnswer } from '../protocol/operation.js';
import { ConnectionWatch } from './connection-watch.js';
import { type EndpointContext, overloaded } from './endpoint-context.js';
import { SendBuffer } from './send-buffer.js';
import type { Proposals } from './proposals.js';
import type { Reads } from './reads.js';
import { noKeys } from './refusals.js';
import type { Requester } from './pending-requests.js';
import type { Watches } from './watches.js';

export interface ClientServices extends EndpointContext {
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly watches: Watches;
  readonly access: EndpointAccess;
  /** Answers a request of the request lane. */
  lane(gate: ConnectionGate, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** The connection is gone. */
  closed(connection: ClientConnection): void;
}

/** One client's connection. Decodes its requests, and encodes answers and events. */
export class ClientConnection implements Requester {
  readonly #connection: Connection;
  readonly #services: ClientServices;
  readonly #buffer: SendBuffer;
  readonly #gate: ConnectionGate;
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
    this.#gate = new ConnectionGate(services.access, services.runtime, connection.remote, {
      rightsChanged: () => {
        connection.admit?.();
        this.#endRefusedWatches();
      },
      shutOut: () => this.#shutOut(),
    });
    connection.attach({
      frames: (frames) => this.#frames(frames),
      request: (body, signal) => services.lane(this.#gate, body, signal),
      stream: (stream) =>
        stream.abort(
          invalidArgument('stream', 'not part of the protocol', { message: 'clients must not open streams' }),
        ),
      drained: () => this.#drained(),
      closed: () => this.#closed(),
    });
  }

  get owner(): string | undefined {
    return this.#gate.owner;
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
    const { id } = message;
    switch (message.kind) {
      case 'propose':
      case 'read':
        return this.#request(message);
      case 'cancel':
        return this.#services.reads.cancel(this, id);
      case 'watch':
        return this.#watch(message);
      case 'unwatch':
        this.#watches.get(id)?.cancel();
        return this.#forgetWatch(id);
      case 'progress':
        return this.#watches.get(id)?.wantProgress();
    }
  }

  #request(message: ProposeMessage | ReadMessage): void {
    const { adminOnly = false, limits } = this.#services;
    const { requestsInFlightMax } = limits;
    if (++this.#inFlight > requestsInFlightMax || adminOnly) {
      return this.fail(
        message.id,
        adminOnly ? noKeys() : overloaded('requests in flight on one connection', requestsInFlightMax),
      );
    }
    this.#gate.admit(message, this.#serve, this.#refuse);
  }

  readonly #serve = (message: ProposeMessage | ReadMessage): void => {
    const { proposals, reads } = this.#services;
    if (message.kind === 'propose') proposals.propose(this, message.id, message.group, message.envelope);
    else reads.read(this, message.id, message.group, message.consistency, message.command);
  };

  readonly #refuse = (id: number, error: unknown): void => this.fail(id, error);

  /** Returns whether the client can still get the answer. */
  #ended(id: number): boolean {
    this.#inFlight--;
    this.#gate.ended('requestsInFlight', id);
    return !this.closed;
  }

  answer(id: number, body: Uint8Array): void {
    if (!this.#ended(id)) return;
    this.#buffer.writer.answer(id, body);
    this.#buffer.written();
  }

  readAnswer(id: number, answer: CommandAnswer): void {
    if (!this.#ended(id)) return;
    this.#buffer.writer.readAnswer(id, answer);
    this.#buffer.written();
  }

  fail(id: number, error: unknown): void {
    if (!this.#ended(id)) return;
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
    const watch = new ConnectionWatch(message, this.#buffer, watches, () => this.#forgetWatch(id));
    this.#watches.set(id, watch);
    this.#gate.admit(
      message,
      () => watch.cancelled || watches.begin(message, watch),
      (_, error) => watch.cancelled || watch.ended(toFlotillaError(error)),
    );
    if (message.progress) this.#armProgress();
  }

  #forgetWatch(id: number): void {
    this.#watches.delete(id);
    this.#gate.ended('watches', id);
  }

  #endRefusedWatches(): void {
    for (const watch of this.#watches.values()) {
      const refusal = this.#gate.refusalOf(watch.message);
      if (refusal === undefined) continue;
      watch.cancel();
      watch.ended(refusal);
    }
  }

  /** Events stop at once. The connection lasts another turn, for the reply that says why. */
  #shutOut(): void {
    for (const watch of this.#watches.values()) watch.cancel();
    this.#services.runtime.nextTurn(() => void this.close());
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
    this.#gate.close();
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
