import { isQuicError, QuicError, violation } from '../errors.js';
import type { CloseKind, ControlFrame, ControlFrameReader, PeerLimits } from '../framing/control-frames.js';
import { atMost, untilAborted } from '../native/cancellation.js';
import type { NativeSession, NativeStream } from '../native/native-session.js';
import type { CloseInfo } from '../session.js';
import { ControlChannel } from './control-channel.js';
import { type Ending, endingOf, errorOf, peerEnding, quicClose, quicEndingOf } from './ending.js';
import { FramedStreams, type GrantedLimits } from './framed-streams.js';
import { type HelloSide, helloOfClient, helloOfServer, type OpenControl } from './hello.js';
import { KeepAlive } from './keep-alive.js';
import type { SessionCore } from './session-core.js';
import type { ReceivingHalf, SendingHalf, SessionStream } from './session-stream.js';

/** Options for `FramedCore`. */
export interface FramedOptions {
  readonly hello: HelloSide;
  readonly limits: { readonly granted: GrantedLimits; readonly idleTimeoutMs: number; readonly keepAliveMs: number };
  /**
   * `quic`: CONNECTION_CLOSE contains code and reason in our own format. `webtransport`: the carrier transfers them
   * itself.
   */
  readonly carrier: 'quic' | 'webtransport';
}

/** How long the peer has to answer a close, in ms. After that, the connection is closed. */
const CLOSE_MS = 500;

/**
 * A session with framed streams. It implements ends, aborts, credit and closes itself, because QUIC implementations
 * differ in theirs.
 */
export class FramedCore implements SessionCore {
  readonly native: NativeSession;
  readonly #draining = Promise.withResolvers<void>();
  readonly draining: Promise<void> = this.#draining.promise;
  readonly #ended = Promise.withResolvers<Ending>();
  readonly ended: Promise<Ending> = this.#ended.promise;
  readonly gone: Promise<void>;
  readonly #options: FramedOptions;
  #control: ControlChannel | undefined;
  readonly #streams: FramedStreams;
  #keepAlive: KeepAlive | undefined;
  #pings = 0;
  #ending: Ending | undefined;

  constructor(native: NativeSession, options: FramedOptions) {
    this.native = native;
    this.#options = options;
    this.#streams = new FramedStreams(native, options.hello.side, options.limits.granted, {
      heard: () => this.#keepAlive?.heard(),
      send: (frame) => this.#control?.send(frame),
      forget: (id) => this.#control?.forget(id),
      violated: (error) => this.#violated(error),
    });
    this.gone = native.closed.then((close) =>
      this.#end(options.carrier === 'quic' ? quicEndingOf(close, options.hello.side) : endingOf(close)),
    );
  }

  async start(signal: AbortSignal): Promise<Uint8Array | undefined> {
    const ended = this.ended.then((ending) => Promise.reject(errorOf(ending)));
    try {
      const certificate = await untilAborted(Promise.race([this.#hello(), ended]), signal);
      this.#serve();
      return certificate;
    } catch (error) {
      const reason = signal.aborted ? error : await this.#endedInstead(error);
      this.#explain(reason);
      throw reason;
    } finally {
      ended.catch(() => undefined); // the race above reports it
    }
  }

  /**
   * An operation may fail before the end of the connection is reported. The connection's own reason is more
   * informative.
   */
  async #endedInstead(error: unknown): Promise<unknown> {
    if (!isQuicError(error, 'SessionClosed', 'ConnectionLost')) return error;
    const ending = await atMost(CLOSE_MS, this.ended);
    return ending === undefined ? error : errorOf(ending);
  }

  openBidirectional(signal: AbortSignal | undefined): Promise<SessionStream> {
    return this.#streams.openBidirectional(signal);
  }

  openUnidirectional(signal: AbortSignal | undefined): Promise<SendingHalf> {
    return this.#streams.openUnidirectional(signal);
  }

  acceptBidirectional(): Promise<SessionStream | undefined> {
    return this.#streams.acceptBidirectional();
  }

  acceptUnidirectional(): Promise<ReceivingHalf | undefined> {
    return this.#streams.acceptUnidirectional();
  }

  async receiveDatagram(): Promise<Uint8Array | undefined> {
    const bytes = await this.native.receiveDatagram();
    this.#keepAlive?.heard();
    return this.#ending === undefined ? bytes : undefined;
  }

  drain(): void {
    this.#control?.send({ type: 'drain' });
  }

  close(info: CloseInfo): void {
    if (this.#ending !== undefined) return;
    this.#shutDown('application', info, { type: 'closed', info });
  }

  async #hello(): Promise<Uint8Array | undefined> {
    const { hello } = this.#options;
    const { maxBidirectional, maxUnidirectional, windows } = this.#options.limits.granted;
    const limits: PeerLimits = { maxBidirectional, maxUnidirectional, windowBytes: windows.firstBytes };
    const open: OpenControl = (stream, begun) => this.#openControl(stream, begun);
    const heard =
      hello.side === 'client'
        ? await helloOfClient(this.native, hello, limits, open)
        : await helloOfServer(this.native, hello, limits, open);
    this.#streams.begin(heard.limits);
    this.#readControl(heard.stream, heard.frames).catch((error: unknown) => this.#violated(error));
    return heard.certificate;
  }

  #openControl(stream: NativeStream, begun: boolean): ControlChannel {
    const control = new ControlChannel(stream, begun, (error) => this.#violated(error));
    this.#control = control;
    return control;
  }

  /** Tells the peer why its hello was refused, and ends. */
  #explain(error: unknown): void {
    if (this.#ending !== undefined) return;
    const quicError = isQuicError(error) ? error : new QuicError('ConnectFailed', 'given up', { cause: error });
    const kind = isQuicError(error, 'PeerUnproven')
      ? 'refused'
      : isQuicError(error, 'ProtocolViolation')
        ? 'violation'
        : 'application';
    this.#shutDown(
      kind,
      { closeCode: 0, reason: quicError.message.slice(0, 256) },
      { type: 'failed', error: quicError },
    );
  }

  #serve(): void {
    if (this.#ending !== undefined) return;
    this.native.admit?.();
    const { idleTimeoutMs, keepAliveMs } = this.#options.limits;
    this.#keepAlive = new KeepAlive({
      idleTimeoutMs,
      keepAliveMs,
      ping: () => this.#control?.send({ type: 'ping', token: ++this.#pings }),
      idle: () => this.#idle(),
    });
    this.#streams.serve();
  }

  #idle(): void {
    const reason = `nothing was received for ${this.#options.limits.idleTimeoutMs} ms`;
    const error = new QuicError('IdleTimeout', reason);
    this.#shutDown('timeout', { closeCode: 0, reason }, { type: 'failed', error });
  }

  async #readControl(stream: NativeStream, frames: ControlFrameReader): Promise<void> {
    for (;;) {
      for (let frame = frames.next(); frame !== undefined; frame = frames.next()) this.#handle(frame);
      const bytes = await stream.read();
      if (bytes === undefined) return; // the connection's end says why
      this.#keepAlive?.heard();
      frames.add(bytes);
    }
  }

  #handle(frame: ControlFrame): void {
    switch (frame.type) {
      case 'credit':
      case 'stop':
      case 'max-streams':
        this.#streams.handle(frame);
        return;
      case 'ping':
        this.#control?.send({ type: 'pong', token: frame.token });
        return;
      case 'pong':
        return; // only its arrival matters
      case 'drain':
        this.#draining.resolve();
        return;
      case 'close': {
        const ending = peerEnding(frame.kind, frame.code, frame.reason, this.#options.hello.side);
        this.#end(ending);
        this.#answerClose(frame.kind, { closeCode: frame.code, reason: frame.reason });
        return;
      }
      case 'client-hello':
      case 'server-hello':
        throw violation('a second hello');
    }
  }

  #violated(error: unknown): void {
    if (this.#ending !== undefined) return;
    const known = isQuicError(error, 'ProtocolViolation');
    if (!known) {
      // The control stream failed. If the connection is still open, it can no longer be used.
      const lost = isQuicError(error)
        ? error
        : new QuicError('ConnectionLost', 'the control stream failed', { cause: error });
      this.#shutDownSoon(lost);
      return;
    }
    this.#shutDown('violation', { closeCode: 0, reason: error.message }, { type: 'failed', error });
  }

  /**
   * Waits briefly for the connection to report how it ended, which is more informative than the failure of a stream.
   */
  #shutDownSoon(error: QuicError): void {
    const timer = setTimeout(
      () => this.#shutDown('violation', { closeCode: 0, reason: error.message }, { type: 'failed', error }),
      CLOSE_MS,
    );
    void this.ended.then(() => clearTimeout(timer));
  }

  /** Ends the session immediately on this side, and gives the peer time to receive the reason. */
  #shutDown(kind: CloseKind, info: CloseInfo, ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#end(ending);
    const control = this.#control;
    if (control === undefined) {
      this.#closeNative(kind, info);
      return;
    }
    // CONNECTION_CLOSE is sent once and can be lost; the control stream retransmits. The peer answers by closing.
    this.#sendClose(control, kind, info);
  }

  /**
   * The side that learns of the end closes the connection. With WebTransport, that is always the client: Chromium 156
   * can crash a page if the listener closes a session with recently opened streams, so the listener only confirms.
   */
  #answerClose(kind: CloseKind, info: CloseInfo): void {
    const control = this.#control;
    const { carrier, hello } = this.#options;
    if (control === undefined || carrier === 'quic' || hello.side === 'client') this.#closeNative(kind, info);
    else this.#sendClose(control, kind, info);
  }

  #sendClose(control: ControlChannel, kind: CloseKind, info: CloseInfo): void {
    control.send({ type: 'close', kind, code: info.closeCode, reason: info.reason });
    const timer = setTimeout(() => this.#closeNative(kind, info), CLOSE_MS);
    void this.native.closed.then(() => clearTimeout(timer));
  }

  #closeNative(kind: CloseKind, info: CloseInfo): void {
    if (this.#options.carrier === 'quic') {
      const { code, reason } = quicClose(kind, info);
      this.native.close(code, reason);
      return;
    }
    this.native.close(info.closeCode, info.reason);
  }

  #end(ending: Ending): void {
    if (this.#ending !== undefined) return;
    this.#ending = ending;
    this.#keepAlive?.stop();
    this.#streams.end(errorOf(ending));
    this.#ended.resolve(ending);
  }
}
