import { type FlotillaError, internalError, InvariantViolation } from '@flotilla/errors/internal';
import { microtask, type Timer } from '@flotilla/runtime/internal';
import type { TransportMetrics } from '../observe.js';
import type {
  CloseReason,
  Connection,
  ConnectionEvents,
  FramePriority,
  OutgoingStream,
  RemoteIdentity,
  TransportLimits,
} from '../transport.js';
import { invalidOption } from './carrier-options.js';
import { asError, connectionEnded, malformedBy, tooManyBytes } from './errors.js';
import type { FlowControl, FlowHost } from './flow-control.js';
import { FrameLanes } from './frame-lanes.js';
import type { IncomingRequests } from './incoming-requests.js';
import type { LaneChannels } from './lane-channels.js';
import { MessageReader, type MessageReaderHost } from './message-reader.js';
import { Liveness, type LivenessHost } from './liveness.js';
import type { MessageSocket } from './message-socket.js';
import type { ConnectionOptions } from './options.js';
import type { Inlet, Outlet } from './outlet.js';
import { Outlets } from './outlets.js';
import * as Piece from './piece-kinds.js';
import { PACED_FORMAT_VERSION } from './pieces.js';
import type { Probation } from './probation.js';
import { RequestLane } from './request-lane.js';
import type { StallDetector } from './stall-detector.js';
import type { StreamLane } from './stream-lane.js';

/** How long `close` waits for queued bytes to be sent, in ms. */
const CLOSE_TIMEOUT_MS = 1_000;

/** The result of a handshake. */
export interface Opening {
  readonly dialled: boolean;
  readonly remote: RemoteIdentity;
  readonly remoteHello: Uint8Array;
  /** The smaller of the limits of both sides. */
  readonly remoteLimits: Pick<TransportLimits, 'frameBytesMax' | 'requestsInFlightMax'>;
  /** The version of the format. */
  readonly version: number;
  /** How long the other side took to answer, in ms. */
  readonly roundTripMs: number;
  /** Called once, when the connection has ended. */
  readonly ended: (connection: MultiplexedConnection) => void;
  readonly probation?: Probation | undefined;
  /** The last message of the dialler's handshake is still to come. */
  readonly awaitsReady?: boolean;
}

/** A missed probe may have been lost; the next one is retransmitted until it arrives. */
const MISSED_PROBES = 1;

/**
 * A Connection over any carrier of whole messages. Frames, requests and streams are sent in pieces of at most 64 KiB.
 * On a carrier with a single channel, the lanes take turns. On a carrier with several, each lane and each stream has
 * its own channel.
 */
export class MultiplexedConnection implements Connection, MessageReaderHost, LivenessHost {
  readonly remote: RemoteIdentity;
  readonly remoteHello: Uint8Array;
  readonly dialled: boolean;
  readonly address: string;
  readonly limits: TransportLimits;
  readonly sendLimits: Pick<TransportLimits, 'frameBytesMax' | 'requestsInFlightMax'>;
  readonly metrics: TransportMetrics;
  /** That of the channel of frames. */
  readonly flow: FlowControl;
  readonly #socket: MessageSocket;
  readonly #options: ConnectionOptions;
  readonly #ended: Opening['ended'];
  readonly #outlets: Outlets;
  /** The channel for keep-alive, and for all lanes if there is only one. */
  readonly #main: Inlet;
  readonly #framesOutlet: Outlet;
  readonly #frames: FrameLanes;
  readonly #requests: RequestLane;
  readonly #incomingRequests: IncomingRequests | undefined;
  /** Made for the first stream. Most connections never have one. */
  #streams: StreamLane | undefined;
  /** Undefined if the carrier has a single channel. */
  readonly #channels: LaneChannels | undefined;
  readonly #reader: MessageReader;

  #state: 'open' | 'closing' | 'closed' = 'open';
  #events: ConnectionEvents | undefined;
  #probation: Probation | undefined;
  #awaitsReady: boolean;
  /** Messages that arrived before `attach`, and the end if it arrived too. */
  #early: { readonly bytes: Uint8Array; readonly inlet: Inlet }[] = [];
  #earlyEnd: CloseReason | undefined;
  #closeReason: CloseReason | undefined;
  readonly #closeWaiters: (() => void)[] = [];
  #socketEnded = false;

  #closeTimer: Timer | undefined;
  readonly #liveness: Liveness | undefined;
  readonly #stalls: StallDetector | undefined;

  constructor(socket: MessageSocket, options: ConnectionOptions, opening: Opening) {
    this.#socket = socket;
    this.#options = options;
    this.#ended = opening.ended;
    this.#probation = opening.probation;
    this.#awaitsReady = opening.awaitsReady === true;
    this.remote = opening.remote;
    this.address = opening.remote.address;
    this.remoteHello = opening.remoteHello;
    this.dialled = opening.dialled;
    this.limits = options.limits;
    this.metrics = options.metrics;
    this.sendLimits = {
      frameBytesMax: Math.min(options.limits.frameBytesMax, opening.remoteLimits.frameBytesMax),
      requestsInFlightMax: Math.min(options.limits.requestsInFlightMax, opening.remoteLimits.requestsInFlightMax),
    };
    const isPaced = opening.version >= PACED_FORMAT_VERSION;
    const flowHost: FlowHost = {
      address: this.address,
      runtime: options.runtime,
      isPaced,
      roundTripMs: opening.roundTripMs,
      isQueued: (priority) => this.#frames.isQueued(priority),
      ping: () => this.#ping(),
      heardAtMs: options.runtime.now(),
      partAtMs: -Infinity,
    };
    this.#outlets = new Outlets(this.metrics, flowHost, {
      sent: () => this.#sent(),
      overflowed: (error) => this.destroy(error),
    });
    const { channels } = socket;
    const main = this.#outlets.add(socket);
    const { parts, LaneChannels: Channels } = options;
    this.#channels =
      channels &&
      Channels &&
      new Channels(channels, this.#outlets, {
        address: this.address,
        isAnonymous: opening.probation !== undefined,
        message: (bytes, inlet) => this.#message(bytes, inlet),
        abort: (error) => this.#abort(error),
      });
    this.#main = { outlet: main, lane: this.#channels?.mainLane, stream: undefined };
    const frames = this.#channels?.frames ?? main;
    this.#framesOutlet = frames;
    this.flow = frames.flow;
    const requests = this.#channels?.requests ?? main;
    this.#frames = new FrameLanes(this, frames, isPaced);
    this.#requests = new RequestLane(this, requests);
    this.#incomingRequests = parts && new parts.IncomingRequests(this, requests, this.#requests);
    requests.carry(this.#requests);
    this.#reader = new MessageReader(this, {
      frames: this.#frames,
      requests: this.#requests,
      incomingRequests: this.#incomingRequests,
      keepAlive: main,
    });
    this.metrics.connectionsOpen++;
    if (opening.dialled) this.metrics.connectionsDialled++;
    else this.metrics.connectionsAccepted++;
    socket.attach({
      message: (bytes) => this.#message(bytes, this.#main),
      sent: () => this.#outlets.roomAgain(main),
      closed: (reason) => this.#socketClosed(reason),
      heard: () => {
        this.#liveness?.heard();
        this.#stalls?.probeHeard();
      },
    });
    options.runtime.nextTurn(() => this.#requireAttached());
    const { keepAlive } = options;
    if (keepAlive === undefined) return;
    this.#liveness = new Liveness(keepAlive, this);
    options.keepAliveChecks?.add(this.#liveness);
    if (channels !== undefined && isPaced)
      this.#stalls = parts && new parts.StallDetector(this.address, keepAlive, main.flow, channels);
  }

  streamLane(): StreamLane | undefined {
    const { parts } = this.#options;
    if (this.#streams !== undefined || parts === undefined) return this.#streams;
    const { outlet } = this.#main;
    this.#streams = new parts.StreamLane(this, this.#channels ?? outlet);
    if (this.#channels === undefined) outlet.carry(this.#streams);
    return this.#streams;
  }

  attach(events: ConnectionEvents): void {
    if (this.#events !== undefined)
      throw new InvariantViolation(`attach was called twice on the connection with ${this.address}`);
    this.#events = events;
    if (this.#state === 'open') this.#channels?.listen();
    if (this.#early.length > 0 || this.#earlyEnd !== undefined) microtask(() => this.#deliverEarly());
    else if (this.#closeReason !== undefined) this.#reportClosedSoon(this.#closeReason);
  }

  admit(): void {
    this.#probation?.passed();
    this.#probation = undefined;
  }

  #requireAttached(): void {
    if (this.#events !== undefined || this.#state === 'closed') return;
    const error = new InvariantViolation(
      `the connection with ${this.address} was not attached in the turn in which it was delivered`,
    );
    this.report(error);
    this.destroy(error);
  }

  #deliverEarly(): void {
    const early = this.#early;
    this.#early = [];
    for (const { bytes, inlet } of early) this.#message(bytes, inlet);
    if (this.#earlyEnd !== undefined) this.#socketClosed(this.#earlyEnd);
  }

  // Sending

  sendFrame(frame: Uint8Array, priority?: FramePriority): boolean {
    if (!this.#queueFrame(frame, priority)) return false;
    this.#framesOutlet.wake();
    return true;
  }

  sendFrameNow(frame: Uint8Array, priority?: FramePriority): boolean {
    if (!this.#queueFrame(frame, priority)) return false;
    this.#outlets.sendNow(this.#framesOutlet);
    // Callbacks never come during a call, so `drained` must wait for the end of the turn.
    if (this.flow.isDrainAwaited || this.#frames.hasRefused) this.#framesOutlet.wake();
    return true;
  }

  #queueFrame(frame: Uint8Array, priority: FramePriority | undefined): boolean {
    if (frame.length > this.sendLimits.frameBytesMax) {
      throw tooManyBytes('frameBytesMax', this.sendLimits.frameBytesMax, frame.length);
    }
    if (this.#state !== 'open' || !this.#frames.push(frame, priority)) {
      this.metrics.framesRefused++;
      return false;
    }
    return true;
  }

  get queued(): { readonly frames: number; readonly bytes: number } {
    return this.#frames.queued;
  }

  request(body: Uint8Array, options?: { readonly signal?: AbortSignal }): Promise<Uint8Array> {
    if (this.#state !== 'open') return Promise.reject(this.#closedError());
    return this.#requests.request(body, options?.signal);
  }

  openStream(header: Uint8Array, options?: { readonly signal?: AbortSignal }): Promise<OutgoingStream> {
    if (this.#state !== 'open') return Promise.reject(this.#closedError());
    const streams = this.streamLane();
    if (streams === undefined) return Promise.reject(invalidOption('transports', 'must support streams'));
    return streams.open(header, options?.signal);
  }

  #closedError(): FlotillaError<'ConnectionClosed'> {
    return connectionEnded(this.address, this.#closeReason ?? { by: 'local', error: undefined }, 'definite');
  }

  #sent(): void {
    if (this.#state === 'closing') this.#endWhenSent();
    if (this.#state !== 'open') return;
    const isEmptied = this.flow.isDrainAwaited && this.#frames.takeEmptied();
    if (!this.#frames.takeDrained() && !isEmptied) return;
    this.flow.isDrainAwaited = false;
    this.call(() => this.#events?.drained());
  }

  // Receiving

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  #message(bytes: Uint8Array, inlet: Inlet): void {
    if (this.#state !== 'open') return;
    if (this.#awaitsReady && bytes.length === 1 && bytes[0] === Piece.READY) return void (this.#awaitsReady = false);
    if (this.#events === undefined || this.#early.length > 0) {
      this.#early.push({ bytes, inlet });
      return;
    }
    this.#liveness?.heard();
    inlet.outlet.flow.received(bytes.length);
    this.metrics.messagesReceived++;
    this.metrics.bytesReceived += bytes.length;
    try {
      this.#probation?.received(bytes.length);
      this.#reader.read(bytes, this.#events, inlet);
    } catch (error) {
      this.#abort(malformedBy(this.address, error));
    }
  }

  /** The other side violated the protocol. */
  #abort(error: Error): void {
    this.metrics.malformed++;
    this.break(error);
  }

  /** Calls a user's callback. If it throws, only its connection ends. */
  call(callback: () => void): void {
    try {
      callback();
    } catch (error) {
      this.report(asError(error));
      this.destroy(
        internalError('a callback of the connection threw', {
          message: `a callback of the connection with ${this.address} threw`,
          cause: error,
        }),
      );
    }
  }

  /** Reports the failure of a user's callback. */
  report(error: Error): void {
    this.#options.observe({ type: 'callback-failed', address: this.address, error });
  }

  // Keep-alive

  checkChannels(): Error | undefined {
    return this.#stalls?.check(this.#outlets.flows);
  }

  ask(missed: number): void {
    const probed = this.#socket.channels?.probe() === true;
    if (!probed || missed > MISSED_PROBES) this.#ping();
  }

  #ping(): void {
    this.#main.outlet.control.push(Piece.PING);
    this.#main.outlet.wake();
  }

  // The end

  close(): Promise<void> {
    if (this.#state === 'open') {
      this.#state = 'closing';
      const reason: CloseReason = { by: 'local', error: undefined };
      this.#closeReason = reason;
      this.#endLanes(reason);
      this.#closeTimer = this.#options.runtime.setTimer(CLOSE_TIMEOUT_MS, () => {
        this.#socket.destroy(this.#closedError());
        this.#finish(reason);
      });
      this.#outlets.flush();
    }
    if (this.#state === 'closed') return Promise.resolve();
    return new Promise((resolve) => this.#closeWaiters.push(resolve));
  }

  destroy(error: Error): void {
    if (this.#state === 'closed') return;
    this.#socket.destroy(error);
    this.#finish(this.#closeReason ?? { by: 'broken', error });
  }

  break(error: Error): void {
    if (this.#state === 'open') this.destroy(error);
  }

  #endWhenSent(): void {
    if (this.#outlets.pendingBytes > 0 || this.#socketEnded) return;
    this.#socketEnded = true;
    this.#socket.end();
  }

  #socketClosed(reason: CloseReason): void {
    if (this.#state === 'closed') return;
    if (this.#events === undefined || this.#early.length > 0) this.#earlyEnd = reason;
    else this.#finish(this.#closeReason ?? reason);
  }

  #endLanes(reason: CloseReason): void {
    this.#requests.end(reason);
    this.#incomingRequests?.end(reason);
    this.#streams?.end(reason);
  }

  #finish(reason: CloseReason): void {
    this.#closeReason = reason;
    if (this.#state === 'open') this.#endLanes(reason);
    this.#state = 'closed';
    this.#outlets.stop();
    if (this.#liveness !== undefined) this.#options.keepAliveChecks?.delete(this.#liveness);
    this.#closeTimer?.cancel();
    this.#frames.clear();
    this.#requests.clear();
    this.metrics.connectionsOpen--;
    if (reason.by === 'broken') {
      this.metrics.connectionsBroken++;
      const error = reason.error ?? connectionEnded(this.address, reason, 'unknown');
      this.#options.observe({ type: 'connection-broken', address: this.address, error });
    }
    this.#probation?.ended();
    this.#ended(this);
    if (this.#events !== undefined) this.#reportClosedSoon(reason);
    for (const resolve of this.#closeWaiters.splice(0)) resolve();
  }

  /** Reports the end once, after the current call. */
  #reportClosedSoon(reason: CloseReason): void {
    microtask(() => {
      try {
        this.#events?.closed(reason);
      } catch (error) {
        this.report(asError(error));
      }
    });
  }
}
