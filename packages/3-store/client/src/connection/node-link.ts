import type { FlotillaError } from '@flotilla/errors';
import { connectionClosed, invalidArgument, toFlotillaError } from '@flotilla/errors/internal';
import { type ClientFrameWriter, readServerFrame, type ServerMessage } from '@flotilla/protocol';
import { decodeGreeting, encodePing, isGreeting, RELAY_ANNOUNCEMENT_ID } from '@flotilla/protocol/internal';
import type { CloseReason, Connection } from '@flotilla/transport';
import { decodeHello } from '@flotilla/wire/internal';
import { noAnswer } from '../client-errors.js';
import { type DialTarget, LinkDial } from './link-dial.js';
import { LinkMonitor } from './link-monitor.js';
import { type LinkWatch, LinkWatches } from './link-watches.js';
import { type LinkRequest, RequestQueue } from './request-queue.js';

export type { LinkRequest };

/** Less than this may stay unacknowledged on an idle link. */
const BACKLOG_BYTES_MIN = 16 * 1024;

export interface NodeLinkOptions extends DialTarget {
  readonly inFlightMax: number;
  /** The client has a token, so it may be one of a crowd. */
  readonly isVisitor: boolean;
  /** The link opened, closed, fell silent, was heard again, or announced a relay. */
  changed(link: NodeLink): void;
  /** See `MonitoredLink.heardAt`. */
  readonly heardAt: (wallClockMs: number) => void;
}

/**
 * The connection to one address. It dials on demand and backs off after a failure. Requests of one turn are sent in one
 * frame. A connection that falls silent is kept until a new one opens, since its node may only have paused.
 */
export class NodeLink {
  readonly address: string;
  /** The id in the last hello from this address; 0 before the first. */
  nodeId = 0;
  /** That node's own addresses. An address that is not among them may lead to another node at the next dial. */
  advertised: readonly string[] = [];
  /** The node of the present connection forwards what it cannot serve. */
  relays = false;
  readonly #options: NodeLinkOptions;
  readonly #requests: RequestQueue;
  readonly #watches = new LinkWatches();
  /** The reject functions of the requests in flight on the request lane. */
  readonly #laneRequests = new Set<(error: FlotillaError) => void>();
  readonly #heard = (): void => this.#monitor.heard();
  readonly #flushTurn = (): void => this.#flush();
  readonly #onMessage = (message: ServerMessage): void => this.#received(message);
  readonly #monitor: LinkMonitor;
  readonly #dial: LinkDial;
  #connection: Connection | undefined;
  #closedWith: FlotillaError | undefined;
  #openedAt = 0;
  #flushScheduled = false;
  #lastId = 0;
  /** The map in the greeting of the present connection, until it is taken. */
  #greetedMap: Uint8Array | undefined;

  constructor(options: NodeLinkOptions) {
    this.#options = options;
    this.address = options.address;
    this.#requests = new RequestQueue(options.inFlightMax, (request, writer) => this.#write(request, writer));
    this.#dial = new LinkDial({
      ...options,
      opened: (connection) => this.#opened(connection),
      failed: (error) => {
        if (this.#connection === undefined) this.#failAll(error);
        else if (this.isOpen) this.#dial.succeeded();
      },
    });
    this.#monitor = new LinkMonitor(options.runtime, {
      ...options,
      waiting: () => (this.#awaitsAnswers ? 'answers' : this.#awaitsEvents ? 'events' : undefined),
      silentMs: () => this.#connection?.flow?.silentMs ?? Infinity,
      roundTripMs: () => this.roundTripMs,
      ping: () => this.#ping(),
      becameSilent: () => this.#becameSilent(),
      replace: () => void this.#dial.begin(),
      recovered: () => {
        // The node was only busy, and is spared the rest of the handshake.
        this.#dial.abort();
        this.#dial.succeeded();
        this.#options.changed(this);
      },
      lost: () => this.#connection?.destroy(noAnswer(this.address)),
    });
  }

  /** Whether it is connected and the node answers. */
  get isOpen(): boolean {
    return this.#connection !== undefined && !this.#monitor.isSilent;
  }

  /** Whether it is connected but the node does not answer. The link then dials by itself. */
  get isSilent(): boolean {
    return this.#monitor.isSilent;
  }

  /** Whether the link is open, is being dialled, or may be dialled. */
  get usable(): boolean {
    if (this.#closedWith !== undefined || this.#monitor.isSilent) return false;
    return this.#connection !== undefined || this.#dial.isViable;
  }

  /** As measured, in ms; 0 without a connection. */
  get roundTripMs(): number {
    return this.#connection?.flow?.roundTripMs ?? 0;
  }

  /**
   * The time since the link opened, or last had a backlog in either direction, in ms. A request may have waited for
   * that.
   */
  get unhinderedMs(): number {
    const flow = this.#connection?.flow;
    if (this.#requests.isHolding || (flow?.backlogBytes ?? 0) > BACKLOG_BYTES_MIN) return 0;
    return Math.min(this.#options.runtime.now() - this.#openedAt, flow?.transferSilentMs ?? Infinity);
  }

  /** Why the last dial failed, or the connection broke; undefined while it is open. */
  get failure(): FlotillaError | undefined {
    return this.#dial.failure;
  }

  /** Whether nothing is queued or in flight. */
  get isIdle(): boolean {
    return !this.#awaitsAnswers && !this.#awaitsEvents && this.#requests.unsent + this.#watches.unsent.size === 0;
  }

  /** Allows the next dial immediately, even after a recent failure. */
  forgetFailure(): void {
    this.#dial.forgetFailure();
  }

  /** Dials ahead of need, unless the link is backing off or closed. */
  preconnect(): void {
    if (this.usable) this.#ensureDialled();
  }

  /** Sends a request when the in-flight limit allows it. Fails it at once if the address cannot be dialled now. */
  send(request: LinkRequest): void {
    request.linkId = 0;
    const refusal = this.#ensureDialled();
    if (refusal !== undefined) return request.lost(refusal, false);
    this.#requests.add(request);
    this.#schedule();
  }

  /** Cancels a request without calling its callbacks. Returns whether it had been sent. */
  cancel(request: LinkRequest): boolean {
    if (this.#requests.deleteUnsent(request)) return false;
    if (!this.#requests.deleteSent(request.linkId)) return false;
    if (this.#connection !== undefined) {
      this.#requests.writer.cancel(request.linkId);
      this.#schedule();
    }
    return true;
  }

  /** Like `cancel`, for a request that was sent. Its answer still goes to `answered`, if it comes. */
  abandon(request: LinkRequest, answered: (body: Uint8Array) => void): void {
    const ignore = (): void => undefined;
    const { linkId } = request;
    this.#requests.inFlight.set(linkId, { linkId, answered, write: ignore, lost: ignore, unanswered: ignore });
  }

  /** Starts a watch once the link is connected. */
  watch(watch: LinkWatch): void {
    const refusal = this.#ensureDialled();
    if (refusal !== undefined) return watch.lost(refusal);
    this.#watches.unsent.add(watch);
    this.#schedule();
  }

  /** Cancels a watch without calling its callbacks. */
  unwatch(watch: LinkWatch): void {
    const id = this.#watches.delete(watch);
    if (id === undefined) return;
    this.#requests.writer.unwatch(id);
    this.#schedule();
  }

  /** Requests a progress message for a watch. */
  requestProgress(watch: LinkWatch): void {
    this.tell(watch, (writer, id) => writer.progress(id));
  }

  /** Sends a message about a watch, unless that has not been sent or has ended. */
  tell(watch: LinkWatch, write: (writer: ClientFrameWriter, id: number) => void): void {
    const id = this.#watches.idOf(watch);
    if (id === undefined) return;
    write(this.#requests.writer, id);
    this.#schedule();
  }

  /**
   * Sends on the request lane. Rejects if the dial or the transport fails, or if the node stops answering.
   *
   * @param isInBackground Nobody waits for the reply, so a visitor concludes nothing if it is late
   */
  async request(body: Uint8Array, signal: AbortSignal, isInBackground: boolean = false): Promise<Uint8Array> {
    const refusal = this.#ensureDialled();
    if (refusal !== undefined) throw refusal;
    const connection = this.#connection ?? (await this.#dial.connection(signal));
    const { promise, reject } = Promise.withResolvers<never>();
    if (!isInBackground || !this.#options.isVisitor) {
      this.#laneRequests.add(reject);
      this.#monitor.expect('answers');
    }
    try {
      const reply = await Promise.race([connection.request(body, { signal }), promise]);
      this.#monitor.heard();
      return reply;
    } finally {
      this.#laneRequests.delete(reject);
    }
  }

  /** Connects, and takes the map with which the node has greeted, if it has. Rejects if the dial fails. */
  async takeGreetedMap(signal: AbortSignal): Promise<Uint8Array | undefined> {
    const refusal = this.#ensureDialled();
    if (refusal !== undefined) throw refusal;
    if (this.#connection === undefined) await this.#dial.connection(signal);
    const map = this.#greetedMap;
    this.#greetedMap = undefined;
    return map;
  }

  /** Breaks the connection, if there is one. The link dials again when it is needed. */
  disconnect(message: string): void {
    this.#connection?.destroy(connectionClosed(this.address, message));
  }

  /** Sends the last frame, closes the link, and fails all its requests and watches. */
  async close(error: FlotillaError): Promise<void> {
    if (this.#closedWith !== undefined) return;
    this.#flush();
    this.#requests.releaseAll();
    const connection = this.#connection;
    this.#closedWith = error;
    this.#dial.abort(error);
    this.#failAll(error);
    await connection?.close();
  }

  /** Dials if necessary. Returns an error if nothing can be sent. */
  #ensureDialled(): FlotillaError | undefined {
    if (this.#closedWith !== undefined) return this.#closedWith;
    return this.#connection === undefined ? this.#dial.begin() : undefined;
  }

  #ping(): void {
    const connection = this.#connection;
    if (connection?.flow?.ping !== undefined) return connection.flow.ping();
    // A failed ping counts as silence, which the monitor's timer handles.
    void connection?.request(encodePing()).then(this.#heard, () => undefined);
  }

  #opened(connection: Connection): void {
    connection.attach({
      frames: (frames) => this.#frames(connection, frames),
      request: () => Promise.reject(notServed()),
      stream: (stream) => stream.abort(notServed()),
      drained: () => this.#flush(),
      closed: (reason) => this.#disconnected(connection, reason),
    });
    if (this.#closedWith !== undefined) return connection.destroy(this.#closedWith);
    if (this.isOpen) return void connection.close();
    if (this.#connection === undefined) return this.#adopt(connection);
    const error = noAnswer(this.address);
    this.#connection.destroy(error);
    this.#failAll(error, connection);
  }

  #adopt(connection: Connection): void {
    this.#connection = connection;
    this.#openedAt = this.#options.runtime.now();
    const { nodeId, addresses, greeting } = decodeHello(connection.remoteHello);
    this.#greetedMap = undefined;
    if (greeting !== undefined) this.#greeted(greeting);
    this.nodeId = nodeId;
    this.advertised = addresses;
    this.#options.changed(this);
    this.#schedule();
  }

  #greeted(bytes: Uint8Array): void {
    ({ relays: this.relays, map: this.#greetedMap } = decodeGreeting(bytes));
  }

  /** Sets the id of a node that had not joined a cluster when it sent its hello. */
  identify(nodeId: number): void {
    if (this.nodeId !== 0 || nodeId === 0 || !this.isOpen) return;
    this.nodeId = nodeId;
    this.#options.changed(this);
  }

  #disconnected(connection: Connection, reason: CloseReason): void {
    if (this.#connection !== connection) return;
    const how = reason.by === 'remote' ? 'was closed by the node' : 'broke';
    const message = `the connection with ${this.address} ${how}${reason.error === undefined ? '' : `: ${reason.error.message}`}`;
    const error = connectionClosed(this.address, message, { cause: reason.error });
    this.#dial.recordFailure(error);
    this.#failAll(error);
  }

  /** Watches resume elsewhere. The owner of each request decides whether to retry. */
  #becameSilent(): void {
    const error = noAnswer(this.address);
    this.#options.changed(this);
    const watches = this.#watches.takeSent();
    for (const id of watches.keys()) this.#requests.writer.unwatch(id);
    for (const reject of this.#laneRequests) reject(error);
    for (const request of this.#requests.started()) request.unanswered();
    for (const [, watch] of watches) watch.lost(error);
    this.#schedule();
  }

  /** Fails all requests and watches of the link. Their retries go to the `next` connection, if there is one. */
  #failAll(error: FlotillaError, next?: Connection): void {
    this.#monitor.stop();
    this.#connection = undefined;
    this.relays = false;
    const sent = this.#requests.takeSent();
    const queued = this.#requests.takeUnsent();
    const watches = this.#watches.takeAll();
    if (next === undefined) this.#options.changed(this);
    else this.#adopt(next);
    for (const request of sent) request.lost(error, true);
    for (const request of queued) request.lost(error, false);
    for (const watch of watches) watch.lost(error);
  }

  #schedule(): void {
    if (this.#flushScheduled || this.#connection === undefined) return;
    this.#flushScheduled = true;
    this.#options.runtime.nextTurn(this.#flushTurn);
  }

  #flush(): void {
    this.#flushScheduled = false;
    const connection = this.#connection;
    if (connection === undefined) return;
    const { writer } = this.#requests;
    for (const watch of this.#watches.unsent) {
      const id = ++this.#lastId;
      this.#watches.sent(watch, id);
      writer.mayRelay = (this.relays && watch.mayRelay === true) || watch.isOnOwnServer === true;
      writer.watch(watch.begin(id));
      writer.mayRelay = false;
    }
    try {
      this.#requests.flush(connection);
    } catch (error) {
      // The frame exceeds the transport's limit, so a retry cannot help.
      connection.destroy(toFlotillaError(error));
    }
    if (this.#awaitsAnswers) this.#monitor.expect('answers');
    else if (this.#awaitsEvents) this.#monitor.expect('events');
  }

  #write(request: LinkRequest, writer: ClientFrameWriter): number {
    const id = (request.linkId = ++this.#lastId);
    writer.mayRelay = this.relays && request.mayRelay === true;
    request.write(writer, id);
    writer.mayRelay = false;
    return id;
  }

  get #awaitsAnswers(): boolean {
    return this.#requests.due + this.#laneRequests.size > 0 || this.#requests.isHolding;
  }

  get #awaitsEvents(): boolean {
    return this.#watches.sentCount > 0 || this.#requests.inFlight.size > this.#requests.due;
  }

  #frames(connection: Connection, frames: readonly Uint8Array[]): void {
    this.#monitor.heard();
    try {
      for (const frame of frames) {
        if (this.#connection !== connection) return;
        readServerFrame(frame, this.#onMessage);
      }
    } catch (error) {
      connection.destroy(toFlotillaError(error));
      return;
    }
    if (this.#requests.unsent > 0) this.#schedule();
  }

  #received(message: ServerMessage): void {
    const { id } = message;
    if (id === RELAY_ANNOUNCEMENT_ID) {
      if (isGreeting(message)) this.#greeted(message.body);
      else this.relays = true;
      return this.#options.changed(this);
    }
    if (message.kind !== 'answer') return this.#watches.received(message);
    const request = this.#requests.inFlight.get(id);
    if (request === undefined) return;
    this.#requests.deleteSent(id);
    request.answered(message.body);
  }
}

function notServed(): FlotillaError<'InvalidArgument'> {
  return invalidArgument('request', 'sent to a client', { message: 'a client serves no requests' });
}
