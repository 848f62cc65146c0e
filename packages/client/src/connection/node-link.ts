import type { FlotillaError } from '@flotilla/errors';
import { connectionClosed, invalidArgument, toFlotillaError } from '@flotilla/errors/internal';
import { ClientFrameWriter, readServerFrame, type ServerMessage, type WatchMessage } from '@flotilla/kv/protocol';
import {
  CLIENT_FRAME_BYTES_TARGET,
  decodeGreeting,
  encodePing,
  RELAY_ANNOUNCEMENT_ID,
} from '@flotilla/kv/internal/protocol';
import type { CloseReason, Connection } from '@flotilla/transport';
import { decodeHello } from '@flotilla/wire';
import { noAnswer } from '../client-errors.js';
import { type DialTarget, LinkDial } from './link-dial.js';
import { LinkMonitor } from './link-monitor.js';

/** A request on a link. */
export interface LinkRequest {
  /** Its id on the link, which the link sets; 0 until it is sent. */
  linkId: number;
  /** The node may forward it. */
  readonly mayRelay?: boolean;
  /** Appends the request; called once for each time that it is sent. */
  write(writer: ClientFrameWriter, id: number): void;
  /** The body of the answer. */
  answered(body: Uint8Array): void;
  /** No answer will come. `sent`: the node may have received it. */
  lost(error: FlotillaError, sent: boolean): void;
  /** The node stopped answering. The request stays where it is unless it is cancelled. */
  unanswered(): void;
}

/** A message from the node about a watch. */
export type WatchReply = Exclude<ServerMessage, { kind: 'answer' }>;

/** A watch on a link. */
export interface LinkWatch {
  /** The node may forward it. */
  readonly mayRelay?: boolean;
  /** The message that starts the watch under this id. */
  begin(id: number): WatchMessage;
  /** Called for each message of this watch. `watchEnded` is the last one. */
  received(message: WatchReply): void;
  /** The connection is gone or silent, or could not be made. */
  lost(error: FlotillaError): void;
}

export interface NodeLinkOptions extends DialTarget {
  readonly inFlightMax: number;
  /** The link opened, closed, fell silent, was heard again, or announced a relay. */
  changed(link: NodeLink): void;
}

/**
 * The connection to one address. It dials on demand and backs off after a failure. Requests of one turn are sent in one
 * frame. They are queued while the in-flight limit is reached or the connection is congested.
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
  readonly #writer = new ClientFrameWriter();
  readonly #queue = new Set<LinkRequest>();
  readonly #inFlight = new Map<number, LinkRequest>();
  readonly #watches = new Map<number, LinkWatch>();
  /** Watches that wait for the connection. */
  readonly #startingWatches = new Set<LinkWatch>();
  readonly #watchIds = new Map<LinkWatch, number>();
  /** The reject functions of the requests in flight on the request lane. */
  readonly #laneRequests = new Set<(error: FlotillaError) => void>();
  readonly #closing = new AbortController();
  readonly #heard = (): void => this.#monitor.heard();
  readonly #flushTurn = (): void => this.#flush();
  readonly #onMessage = (message: ServerMessage): void => this.#received(message);
  readonly #monitor: LinkMonitor;
  readonly #dial: LinkDial;
  #connection: Connection | undefined;
  #stalled: Uint8Array | undefined;
  #flushScheduled = false;
  #lastId = 0;
  /** The map in the greeting of the present connection, until it is taken. */
  #greetedMap: Uint8Array | undefined;

  constructor(options: NodeLinkOptions) {
    this.#options = options;
    this.address = options.address;
    this.#dial = new LinkDial({
      ...options,
      signal: this.#closing.signal,
      opened: (connection) => this.#opened(connection),
      failed: (error) => this.#failAll(error),
    });
    this.#monitor = new LinkMonitor(options.runtime, {
      waiting: () =>
        this.#inFlight.size + this.#laneRequests.size > 0 ? 'answers' : this.#watches.size > 0 ? 'events' : undefined,
      // A failed ping counts as silence, which the monitor's timer handles.
      ping: () => void this.#connection?.request(encodePing()).then(this.#heard, () => undefined),
      becameSilent: () => this.#becameSilent(),
      recovered: () => this.#options.changed(this),
      lost: () => this.#connection?.destroy(noAnswer(this.address)),
    });
  }

  /** Whether it is connected and the node answers. */
  get isOpen(): boolean {
    return this.#connection !== undefined && !this.#monitor.isSilent;
  }

  /** Whether it is connected but the node does not answer. Another connection would not help. */
  get isSilent(): boolean {
    return this.#monitor.isSilent;
  }

  /** Whether the link is open, is being dialled, or may be dialled. */
  get usable(): boolean {
    if (this.#closing.signal.aborted || this.#monitor.isSilent) return false;
    return this.#connection !== undefined || this.#dial.isViable;
  }

  /** Why the last dial failed, or the connection broke; undefined while it is open. */
  get failure(): FlotillaError | undefined {
    return this.#dial.failure;
  }

  /** Whether nothing is queued or in flight. */
  get isIdle(): boolean {
    const { size } = this.#laneRequests;
    return size + this.#queue.size + this.#inFlight.size + this.#watches.size + this.#startingWatches.size === 0;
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
    this.#queue.add(request);
    this.#schedule();
  }

  /** Cancels a request without calling its callbacks. Returns whether it had been sent. */
  cancel(request: LinkRequest): boolean {
    if (this.#queue.delete(request)) return false;
    if (!this.#inFlight.delete(request.linkId)) return false;
    if (this.#connection !== undefined) {
      this.#writer.cancel(request.linkId);
      this.#schedule();
    }
    return true;
  }

  /** Starts a watch once the link is connected. */
  watch(watch: LinkWatch): void {
    const refusal = this.#ensureDialled();
    if (refusal !== undefined) return watch.lost(refusal);
    this.#startingWatches.add(watch);
    this.#schedule();
  }

  /** Cancels a watch without calling its callbacks. */
  unwatch(watch: LinkWatch): void {
    if (this.#startingWatches.delete(watch)) return;
    const id = this.#watchIds.get(watch);
    if (id === undefined) return;
    this.#forgetWatch(id, watch);
    this.#writer.unwatch(id);
    this.#schedule();
  }

  /** Requests a progress message for a watch. */
  requestProgress(watch: LinkWatch): void {
    const id = this.#watchIds.get(watch);
    if (id === undefined) return;
    this.#writer.progress(id);
    this.#schedule();
  }

  /** Sends on the request lane. Rejects if the dial or the transport fails, or if the node stops answering. */
  async request(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const refusal = this.#ensureDialled();
    if (refusal !== undefined) throw refusal;
    const connection = this.#connection ?? (await this.#dial.connection(signal));
    const { promise, reject } = Promise.withResolvers<never>();
    this.#laneRequests.add(reject);
    this.#monitor.expect('answers');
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
    if (this.#closing.signal.aborted) return;
    this.#flush();
    const connection = this.#connection;
    this.#closing.abort(error);
    this.#failAll(error);
    await connection?.close();
  }

  /** Dials if necessary. Returns an error if nothing can be sent. */
  #ensureDialled(): FlotillaError | undefined {
    if (this.#closing.signal.aborted) return toFlotillaError(this.#closing.signal.reason);
    return this.#connection === undefined ? this.#dial.begin() : undefined;
  }

  #opened(connection: Connection): void {
    connection.attach({
      frames: (frames) => this.#frames(connection, frames),
      request: () => Promise.reject(notServed()),
      stream: (stream) => stream.abort(notServed()),
      drained: () => this.#drained(),
      closed: (reason) => this.#disconnected(connection, reason),
    });
    if (this.#closing.signal.aborted) return connection.destroy(toFlotillaError(this.#closing.signal.reason));
    this.#connection = connection;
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
    const watches = [...this.#watches];
    for (const [id, watch] of watches) {
      this.#forgetWatch(id, watch);
      this.#writer.unwatch(id);
    }
    for (const reject of this.#laneRequests) reject(error);
    for (const request of this.#inFlight.values()) request.unanswered();
    for (const [, watch] of watches) watch.lost(error);
    this.#schedule();
  }

  /** Fails all requests and watches of the link. */
  #failAll(error: FlotillaError): void {
    this.#monitor.stop();
    this.#connection = undefined;
    this.relays = false;
    this.#stalled = undefined;
    this.#writer.take();
    this.#options.changed(this);
    const sent = [...this.#inFlight.values()];
    const queued = [...this.#queue];
    const watches = [...this.#watches.values(), ...this.#startingWatches];
    this.#inFlight.clear();
    this.#queue.clear();
    this.#watches.clear();
    this.#watchIds.clear();
    this.#startingWatches.clear();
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
    if (connection === undefined || this.#stalled !== undefined) return;
    for (const watch of this.#startingWatches) {
      this.#startingWatches.delete(watch);
      const id = ++this.#lastId;
      this.#watches.set(id, watch);
      this.#watchIds.set(watch, id);
      this.#writer.mayRelay = this.relays && watch.mayRelay === true;
      this.#writer.watch(watch.begin(id));
      this.#writer.mayRelay = false;
      this.#monitor.expect('events');
    }
    for (const request of this.#queue) {
      if (this.#inFlight.size >= this.#options.inFlightMax) break;
      this.#queue.delete(request);
      const id = ++this.#lastId;
      request.linkId = id;
      this.#inFlight.set(id, request);
      this.#writer.mayRelay = this.relays && request.mayRelay === true;
      request.write(this.#writer, id);
      this.#writer.mayRelay = false;
      this.#monitor.expect('answers');
      if (this.#writer.length >= CLIENT_FRAME_BYTES_TARGET && !this.#emit(connection)) return;
    }
    this.#emit(connection);
  }

  /** Sends a frame, by default the current one. Returns false if the connection is congested or broken. */
  #emit(connection: Connection, frame: Uint8Array | undefined = this.#writer.take()): boolean {
    if (frame === undefined) return true;
    try {
      if (connection.sendFrame(frame)) return true;
    } catch (error) {
      // The frame exceeds the transport's limit, so a retry cannot help.
      connection.destroy(toFlotillaError(error));
      return false;
    }
    this.#stalled = frame;
    return false;
  }

  #drained(): void {
    const connection = this.#connection;
    const frame = this.#stalled;
    if (connection === undefined || frame === undefined) return;
    this.#stalled = undefined;
    if (this.#emit(connection, frame)) this.#flush();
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
    if (this.#queue.size > 0) this.#schedule();
  }

  #received(message: ServerMessage): void {
    const { id } = message;
    if (id === RELAY_ANNOUNCEMENT_ID) {
      if (message.kind === 'answer' && message.body.length > 0) this.#greeted(message.body);
      else this.relays = true;
      return this.#options.changed(this);
    }
    if (message.kind === 'answer') {
      const request = this.#inFlight.get(id);
      if (request === undefined) return;
      this.#inFlight.delete(id);
      request.answered(message.body);
      return;
    }
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    if (message.kind === 'watchEnded') this.#forgetWatch(id, watch);
    watch.received(message);
  }

  #forgetWatch(id: number, watch: LinkWatch): void {
    this.#watches.delete(id);
    this.#watchIds.delete(watch);
  }
}

function notServed(): FlotillaError<'InvalidArgument'> {
  return invalidArgument('request', 'sent to a client', { message: 'a client serves no requests' });
}
