import { FlotillaError, toFlotillaError } from '@flotilla/errors';
import {
  CLIENT_FRAME_BYTES_TARGET,
  ClientFrameWriter,
  encodePing,
  readServerFrame,
  type ServerMessage,
} from '@flotilla/kv/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { CloseReason, Connection, Handshake, Transport } from '@flotilla/transport';
import { decodeHello } from '@flotilla/wire';
import { noAnswer } from '../client-errors.js';
import { LinkDial } from './link-dial.js';
import { LinkPulse } from './link-monitor.js';
import type { LinkRequest, LinkWatch } from './link-traffic.js';

/** Options for a link. */
export interface NodeLinkOptions {
  /** Canonical. */
  readonly address: string;
  readonly transport: Transport;
  readonly handshake: Handshake;
  readonly runtime: Runtime;
  readonly inFlightMax: number;
  /** The link opened, closed, fell silent or was heard again. */
  changed(link: NodeLink): void;
}

/**
 * The connection to one address. It dials on demand and backs off after a failure. Requests of one turn are sent in one
 * frame. They are queued while the in-flight limit is reached or the connection is congested.
 */
export class NodeLink {
  readonly address: string;
  /** The node that answered last at the address, by its hello; 0: none did. */
  nodeId = 0;
  /** That node's own addresses. An address that is not among them may lead to another node at the next dial. */
  advertised: readonly string[] = [];
  readonly #options: NodeLinkOptions;
  readonly #writer = new ClientFrameWriter();
  readonly #queue = new Set<LinkRequest>();
  readonly #inFlight = new Map<number, LinkRequest>();
  readonly #watches = new Map<number, LinkWatch>();
  /** Watches that wait for the connection. */
  readonly #beginning = new Set<LinkWatch>();
  readonly #watchIds = new Map<LinkWatch, number>();
  /** How to fail the requests of the request lane that have no reply. */
  readonly #asked = new Set<(error: FlotillaError) => void>();
  readonly #closing = new AbortController();
  readonly #heard = (): void => this.#pulse.heard();
  readonly #flushTurn = (): void => this.#flush();
  readonly #take = (message: ServerMessage): void => this.#received(message);
  readonly #pulse: LinkPulse;
  readonly #dial: LinkDial;
  #connection: Connection | undefined;
  #stalled: Uint8Array | undefined;
  #flushScheduled = false;
  #lastId = 0;

  constructor(options: NodeLinkOptions) {
    this.#options = options;
    this.address = options.address;
    const { address, transport, handshake, runtime } = options;
    this.#dial = new LinkDial({
      address,
      transport,
      handshake,
      runtime,
      signal: this.#closing.signal,
      opened: (connection) => this.#opened(connection),
      failed: (error) => this.#lose(error),
    });
    this.#pulse = new LinkPulse(runtime, {
      waiting: () =>
        this.#inFlight.size + this.#asked.size > 0 ? 'answers' : this.#watches.size > 0 ? 'events' : undefined,
      ping: () => void this.#connection?.request(encodePing()).then(this.#heard, () => undefined),
      fellSilent: () => this.#fellSilent(),
      woke: () => this.#options.changed(this),
      lost: () => this.#connection?.destroy(noAnswer(this.address)),
    });
  }

  /** It has a connection, and the node answers. */
  get isOpen(): boolean {
    return this.#connection !== undefined && !this.#pulse.isSilent;
  }

  /** It has a connection, but the node does not answer: nor would it by another one. */
  get isSilent(): boolean {
    return this.#pulse.isSilent;
  }

  /** Whether the link is open, is being dialled, or may be dialled. */
  get usable(): boolean {
    if (this.#closing.signal.aborted || this.#pulse.isSilent) return false;
    return this.#connection !== undefined || this.#dial.isPromising;
  }

  /** Why the last dial failed, or the connection broke; undefined since it opened. */
  get failure(): FlotillaError | undefined {
    return this.#dial.failure;
  }

  /** Nothing is in flight on it. */
  get isIdle(): boolean {
    const { size } = this.#asked;
    return size + this.#queue.size + this.#inFlight.size + this.#watches.size + this.#beginning.size === 0;
  }

  /** Allows the next dial immediately, even after a recent failure. */
  forgetFailure(): void {
    this.#dial.forgetFailure();
  }

  /** Dials, if nothing speaks against it, so that the link is open when it is needed. */
  warm(): void {
    if (this.usable) this.#wake();
  }

  /**
   * Sends a request when the bound in flight allows it. Where the address cannot be dialled now, it is lost at once.
   */
  send(request: LinkRequest): void {
    request.linkId = 0;
    const refusal = this.#wake();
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
    const refusal = this.#wake();
    if (refusal !== undefined) return watch.lost(refusal);
    this.#beginning.add(watch);
    this.#schedule();
  }

  /** Cancels a watch without calling its callbacks. */
  unwatch(watch: LinkWatch): void {
    if (this.#beginning.delete(watch)) return;
    const id = this.#watchIds.get(watch);
    if (id === undefined) return;
    this.#forgetWatch(id, watch);
    this.#writer.unwatch(id);
    this.#schedule();
  }

  /** Asks how far a watch is. */
  requestProgress(watch: LinkWatch): void {
    const id = this.#watchIds.get(watch);
    if (id === undefined) return;
    this.#writer.progress(id);
    this.#schedule();
  }

  /**
   * Sends on the request lane. Rejects as dialling does, as the transport's `request`, or once the node falls silent.
   */
  async request(body: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const refusal = this.#wake();
    if (refusal !== undefined) throw refusal;
    const connection = this.#connection ?? (await this.#dial.connection(signal));
    const { promise, reject } = Promise.withResolvers<never>();
    this.#asked.add(reject);
    this.#pulse.expect('answers');
    try {
      const reply = await Promise.race([connection.request(body, { signal }), promise]);
      this.#pulse.heard();
      return reply;
    } finally {
      this.#asked.delete(reject);
    }
  }

  /** Breaks the connection, if there is one. The link dials again when it is needed. */
  disconnect(message: string): void {
    this.#connection?.destroy(new FlotillaError('ConnectionClosed', { message, details: { address: this.address } }));
  }

  /** Ends the link: everything on it is lost. What was written is still sent. */
  async close(error: FlotillaError): Promise<void> {
    if (this.#closing.signal.aborted) return;
    this.#flush();
    const connection = this.#connection;
    this.#closing.abort(error);
    this.#lose(error);
    await connection?.close();
  }

  /** Dials if necessary. Returns an error if nothing can be sent. */
  #wake(): FlotillaError | undefined {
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
    const { nodeId, addresses } = decodeHello(connection.remoteHello);
    this.nodeId = nodeId;
    this.advertised = addresses;
    this.#options.changed(this);
    this.#schedule();
  }

  /** The node got its id after it said hello: it belonged to no cluster then. */
  identify(nodeId: number): void {
    if (this.nodeId !== 0 || nodeId === 0 || !this.isOpen) return;
    this.nodeId = nodeId;
    this.#options.changed(this);
  }

  #disconnected(connection: Connection, reason: CloseReason): void {
    if (this.#connection !== connection) return;
    const how = reason.by === 'remote' ? 'was closed by the node' : 'broke';
    const error = new FlotillaError('ConnectionClosed', {
      message: `the connection with ${this.address} ${how}${reason.error === undefined ? '' : `: ${reason.error.message}`}`,
      details: { address: this.address },
      cause: reason.error,
    });
    this.#dial.brokeBy(error);
    this.#lose(error);
  }

  /** Watches resume elsewhere. The owner of each request decides whether to retry. */
  #fellSilent(): void {
    const error = noAnswer(this.address);
    this.#options.changed(this);
    const watches = [...this.#watches];
    for (const [id, watch] of watches) {
      this.#forgetWatch(id, watch);
      this.#writer.unwatch(id);
    }
    for (const reject of this.#asked) reject(error);
    for (const request of this.#inFlight.values()) request.unanswered();
    for (const [, watch] of watches) watch.lost(error);
    this.#schedule();
  }

  /** Fails all requests and watches of the link. */
  #lose(error: FlotillaError): void {
    this.#pulse.stop();
    this.#connection = undefined;
    this.#stalled = undefined;
    this.#writer.take();
    this.#options.changed(this);
    const sent = [...this.#inFlight.values()];
    const queued = [...this.#queue];
    const watches = [...this.#watches.values(), ...this.#beginning];
    this.#inFlight.clear();
    this.#queue.clear();
    this.#watches.clear();
    this.#watchIds.clear();
    this.#beginning.clear();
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
    for (const watch of this.#beginning) {
      this.#beginning.delete(watch);
      const id = ++this.#lastId;
      this.#watches.set(id, watch);
      this.#watchIds.set(watch, id);
      this.#writer.watch(watch.begin(id));
      this.#pulse.expect('events');
    }
    for (const request of this.#queue) {
      if (this.#inFlight.size >= this.#options.inFlightMax) break;
      this.#queue.delete(request);
      const id = ++this.#lastId;
      request.linkId = id;
      this.#inFlight.set(id, request);
      request.write(this.#writer, id);
      this.#pulse.expect('answers');
      if (this.#writer.length >= CLIENT_FRAME_BYTES_TARGET && !this.#emit(connection)) return;
    }
    this.#emit(connection);
  }

  /** Sends the frame. Returns false if the connection is congested or broken. */
  #emit(connection: Connection): boolean {
    const frame = this.#writer.take();
    return frame === undefined || this.#sendFrame(connection, frame);
  }

  #sendFrame(connection: Connection, frame: Uint8Array): boolean {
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
    if (this.#sendFrame(connection, frame)) this.#flush();
  }

  #frames(connection: Connection, frames: readonly Uint8Array[]): void {
    this.#pulse.heard();
    try {
      for (const frame of frames) {
        if (this.#connection !== connection) return;
        readServerFrame(frame, this.#take);
      }
    } catch (error) {
      connection.destroy(toFlotillaError(error));
      return;
    }
    if (this.#queue.size > 0) this.#schedule();
  }

  #received(message: ServerMessage): void {
    const { id } = message;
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
  return new FlotillaError('InvalidArgument', {
    message: 'a client serves no requests',
    details: { argument: 'request', reason: 'sent to a client' },
  });
}
