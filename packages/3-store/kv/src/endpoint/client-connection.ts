import { gateRefusal } from '@flotilla/cluster/internal';
import {
  FlotillaError,
  invalidArgument,
  isError,
  overloaded,
  toFlotillaError,
  WATCHES_OF_CONNECTION,
} from '@flotilla/errors/internal';
import type { Command, CommandAnswer, WatchMessage } from '@flotilla/protocol';
import {
  type ClientMessage,
  decodeCommand,
  inspectRead,
  type ProposeMessage,
  readClientFrame,
  type ReadMessage,
  RELAY_ANNOUNCEMENT_ID,
  toOneByteString,
} from '@flotilla/protocol/internal';
import type { Connection } from '@flotilla/transport';
import { decodeHello, hasCapability } from '@flotilla/wire/internal';
import { ConnectionGate, type GatedRead } from '../access/connection-gate.js';
import type { EndpointAccess } from '../access/endpoint-access.js';
import { type ClientKind, clientKindOf, type ClientLimit } from './client-limit.js';
import { ClientWatches } from './client-watches.js';
import { type EndpointContext } from './endpoint-context.js';
import { greetingFor } from './greeting.js';
import { MergedRead } from './merged-read.js';
import { SendBuffer } from './send-buffer.js';
import type { Proposals } from './proposals.js';
import type { Reads } from './reads.js';
import { noKeys } from './refusals.js';
import { belongsElsewhere, type ConnectionRelay, type Relay } from './relay.js';
import type { Requester } from './pending-requests.js';
import type { TurnQueue } from './turn-queue.js';
import type { WaitingClient, WaitingClients } from './waiting-clients.js';
import type { Watches } from './watches.js';

export interface ClientServices extends EndpointContext {
  readonly proposals: Proposals;
  readonly reads: Reads;
  readonly watches: Watches;
  readonly access: EndpointAccess;
  readonly clientLimit: ClientLimit;
  readonly waiting: WaitingClients;
  /** The connections that have events to send. */
  readonly fanOut: TurnQueue;
  /** The watches that wait to start many groups. */
  readonly watchStarts: TurnQueue;
  /** Undefined on a server that forwards nothing. */
  relay(): Relay | undefined;
  /** Answers a request of the request lane. */
  lane(gate: ConnectionGate, body: Uint8Array, signal: AbortSignal): Promise<Uint8Array>;
  /** The connection is gone. */
  closed(connection: ClientConnection): void;
}

/** Another server's connection may have as many watches as this many clients. */
const CLIENTS_OF_HOP = 16;
/** A longer answer is not queued on a connection whose buffer is filling, in bytes. */
const SHORT_ANSWER_BYTES = 4_096;

/** One client's connection. Decodes its requests, and encodes answers and events. */
export class ClientConnection implements Requester, WaitingClient {
  readonly #connection: Connection;
  readonly #services: ClientServices;
  readonly #buffer: SendBuffer;
  readonly #gate: ConnectionGate;
  readonly #watches: ClientWatches;
  /** The commands of the long polls that have no answer yet. They count as watches. */
  readonly #polls = new Map<number, Command>();
  readonly #onMessage = (message: ClientMessage, mayRelay: boolean): void => this.#dispatch(message, mayRelay);
  #relay: ConnectionRelay | undefined;
  /** Other requests without an answer. */
  #inFlight = 0;
  readonly #kind: ClientKind;
  #isCounted = false;
  #isGreeted = false;
  closed = false;

  /** Attaches to a connection that was just accepted. */
  constructor(connection: Connection, services: ClientServices) {
    this.#connection = connection;
    this.#services = services;
    this.#kind = clientKindOf(connection.remote, connection.remoteHello);
    this.#buffer = new SendBuffer(connection, services.limits.unsentBytesMax, services.fanOut);
    this.#gate = new ConnectionGate(services.access, connection.remote, {
      takeRoom: () => this.#takeRoom(),
      rightsChanged: () => {
        connection.admit?.();
        this.#greet();
        this.#endRefusedWatches();
      },
      shutOut: () => this.#shutOut(),
    });
    this.#watches = new ClientWatches(services, {
      buffer: this.#buffer,
      gate: this.#gate,
      isHop: () => this.#isHop,
      openRelay: () => this.#openRelay(),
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
    // A stranger counts only once its token is accepted, or anybody could take all the room.
    const full = connection.remote.anonymous === true ? undefined : this.#takeRoom();
    if (full === undefined) this.#welcome();
    else connection.destroy(full);
  }

  #takeRoom(): FlotillaError | undefined {
    if (this.#isCounted) return undefined;
    const refusal = this.#services.clientLimit.refusal(this.#kind);
    this.#isCounted = refusal === undefined;
    if (this.#isCounted) this.#services.clientLimit.opened(this.#kind);
    return refusal;
  }

  #welcome(): void {
    this.announceRelay();
    const { token } = decodeHello(this.#connection.remoteHello);
    if (token !== undefined) this.#gate.presentAhead(toOneByteString(token));
  }

  /** Tells a client that asks for it that this server relays, if it does. */
  announceRelay(): void {
    if (this.#services.relay() === undefined || !hasCapability(this.#connection.remoteHello, 'asksForRelay')) return;
    this.#buffer.writer.answer(RELAY_ANNOUNCEMENT_ID, new Uint8Array(0));
    this.#buffer.flush();
  }

  /** The hello could not tell a client with a token anything, so it is greeted when its first token is accepted. */
  #greet(): void {
    const hello = this.#connection.remoteHello;
    if (this.#isGreeted || !hasCapability(hello, 'asksForGreeting')) return;
    this.#isGreeted = true;
    this.#buffer.writer.answer(RELAY_ANNOUNCEMENT_ID, greetingFor(hello, this.#services.node, this.#services.relay()));
    this.#buffer.flush();
  }

  #openRelay(): ConnectionRelay | undefined {
    return (this.#relay ??= this.#services.relay()?.open(this, this.#buffer));
  }

  /** Whether the client is another server, which carries the requests of many. */
  get #isHop(): boolean {
    return this.#gate.isAdmin && this.#kind === 'server';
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
      this.#connection.destroy(isError(error) ? error : new Error(String(error)));
    }
  }

  #dispatch(message: ClientMessage, mayRelay: boolean): void {
    const { id } = message;
    switch (message.kind) {
      case 'propose':
        return this.#request(message, mayRelay);
      case 'read':
        return this.#read(message, mayRelay);
      case 'cancel':
        return this.#cancel(id);
      case 'watch':
        return this.#watch(message, mayRelay);
      case 'watchMore':
        return this.#watches.more(message);
      case 'unwatch':
        return this.#watches.unwatch(id, message.group);
      case 'progress':
        return this.#watches.wantProgress(id, message.group);
    }
  }

  #cancel(id: number): void {
    this.#relay?.cancel(id);
    this.#services.proposals.cancel(this, id);
    this.#services.reads.cancel(this, id);
  }

  #read({ kind, id, group, groups, consistency, command }: ReadMessage, mayRelay: boolean): void {
    const read = inspectRead(command);
    if (read?.isLongPoll !== true || groups !== undefined || this.#polls.has(id) || this.#services.adminOnly === true)
      return this.#request({ kind, id, group, groups, consistency, command, decoded: read?.decoded }, mayRelay);
    // Copy the bytes: they are a view of a whole frame, which the poll would keep in memory.
    const copy = new Uint8Array(command);
    const decoded = decodeCommand(copy);
    const refusal = this.#refusalOfAnotherWatch();
    this.#polls.set(id, decoded);
    if (refusal !== undefined) return this.fail(id, refusal);
    this.#services.waiting.add(this);
    const poll = { kind, id, group, consistency, command: copy, decoded, isLongPoll: true };
    this.#gate.admit(poll, mayRelay ? this.#serveOrRelay : this.#serve, this.#refuse);
  }

  #refusalOfAnotherWatch(): FlotillaError | undefined {
    const { watchesMax } = this.#services.limits;
    const count = this.#watches.size + this.#polls.size;
    const isFull = count >= watchesMax && (!this.#isHop || count >= watchesMax * CLIENTS_OF_HOP);
    return isFull ? overloaded(WATCHES_OF_CONNECTION, watchesMax) : undefined;
  }

  #request(message: ProposeMessage | GatedRead, mayRelay: boolean): void {
    const { adminOnly = false, limits } = this.#services;
    const { requestsInFlightMax } = limits;
    if (++this.#inFlight > requestsInFlightMax || adminOnly) {
      return this.fail(
        message.id,
        adminOnly ? noKeys() : overloaded('requests in flight on one connection', requestsInFlightMax),
      );
    }
    this.#gate.admit(message, mayRelay ? this.#serveOrRelay : this.#serve, this.#refuse);
  }

  readonly #serveOrRelay = (message: ProposeMessage | ReadMessage): void => {
    if (message.kind === 'read' && message.groups !== undefined)
      return void new MergedRead(this.#services, this, message).run(() => this.#openRelay());
    const relay = belongsElsewhere(this.#services, message) ? this.#openRelay() : undefined;
    if (relay === undefined) this.#serve(message);
    else relay.request(message);
  };

  readonly #serve = (message: ProposeMessage | GatedRead): void => {
    const { proposals, reads } = this.#services;
    if (message.kind === 'propose') proposals.propose(this, message.id, message.group, message.envelope);
    else if (message.groups === undefined) reads.read(this, message);
    else void new MergedRead(this.#services, this, message).run(undefined);
  };

  readonly #refuse = (id: number, error: unknown): void => this.fail(id, error);

  /** Returns whether the client can still get the answer. */
  #ended(id: number, outcome: Uint8Array | FlotillaError): boolean {
    if (!this.#polls.delete(id)) this.#inFlight--;
    this.#gate.requestEnded(id, outcome);
    return !this.closed;
  }

  answer(id: number, body: Uint8Array): void {
    const poll = this.#polls.get(id);
    const refusal = poll && this.#gate.refusalOfPoll(poll);
    if (refusal !== undefined) return this.fail(id, refusal);
    if (!this.#ended(id, body)) return;
    // A full buffer ends the connection, although a client on a slow link does read. A hop must keep room for many
    // clients.
    const { fullness } = this.#buffer;
    const isDropped = body.length > SHORT_ANSWER_BYTES && fullness > 1 / 4 && (fullness > 3 / 4 || this.#isHop);
    if (isDropped) this.#buffer.writer.error(id, answerDropped(this.#services.limits.unsentBytesMax));
    else this.#buffer.writer.answer(id, body);
    this.#buffer.written();
  }

  readAnswer(id: number, answer: CommandAnswer): void {
    this.answer(id, this.#buffer.writer.bodyOf(answer));
  }

  fail(id: number, error: unknown): void {
    if (!this.#ended(id, toFlotillaError(error))) return;
    this.#buffer.writer.error(id, error);
    this.#buffer.written();
  }

  #watch(message: WatchMessage, mayRelay: boolean): void {
    const refusal =
      this.#services.adminOnly === true
        ? noKeys()
        : (gateRefusal(this.#services.node) ?? this.#refusalOfAnotherWatch());
    this.#watches.open(message, mayRelay, refusal);
    this.#services.waiting.add(this);
  }

  #endRefusedWatches(): void {
    this.#watches.endRefused();
    // The client asks again, and is then refused.
    for (const [id, poll] of this.#polls) if (this.#gate.refusalOfPoll(poll) !== undefined) this.#cancel(id);
  }

  /** Events stop at once. The connection lasts another turn, for the reply that says why. */
  #shutOut(): void {
    this.#watches.cancelAll();
    for (const id of this.#polls.keys()) this.#cancel(id);
    this.#services.runtime.nextTurn(() => void this.close());
  }

  sendHeartbeat(isProgressDue: boolean): void {
    if (this.#watches.size + this.#polls.size === 0) return this.#services.waiting.delete(this);
    if (isProgressDue) this.#watches.progressDue();
    this.#buffer.heartbeat();
  }

  #drained(): void {
    if (this.#buffer.drained()) this.#watches.resume();
  }

  #closed(): void {
    this.closed = true;
    this.#gate.close();
    this.#services.waiting.delete(this);
    this.#watches.cancelAll();
    this.#relay?.close();
    this.#buffer.drop();
    if (this.#isCounted) this.#services.clientLimit.closed(this.#kind);
    this.#services.closed(this);
  }

  /** Closes gracefully. */
  close(): Promise<void> {
    this.#buffer.end();
    return this.#connection.close();
  }
}

/** The request was served. A write in a session gets its stored answer at the next attempt. */
function answerDropped(limit: number): FlotillaError {
  const message = 'too many long answers wait for this connection; try again a little later';
  return new FlotillaError('Overloaded', {
    message,
    details: { resource: 'unsent answers', limit },
    outcome: 'unknown',
  });
}
