import { Mailbox } from '../native/mailbox.js';
import type { NativeSession, NativeStream } from '../native/native-session.js';
import type { SessionRequest } from '../session.js';
import { type ConnectRequest, readRequest } from './connect-request.js';
import { Http3Connection } from './connection.js';
import { H3_NO_ERROR, H3_REQUEST_REJECTED, Http3Error, malformed } from './error-code.js';
import { takeFramingParameter } from './framing-parameter.js';
import { HTTP3_LIMITS, type Http3Limits } from './limits.js';
import { type AcceptPolicy, requestValidator } from './origin-policy.js';
import type { Field } from './qpack.js';
import { DataFrames, encodeHeaders, readHeaders } from './request-messages.js';
import { H3_DATAGRAM } from './settings.js';
import type { StreamReader } from './stream-reader.js';
import { WebTransportSession } from './web-transport-session.js';

/**
 * Minimum time for a response to be sent before a connection without a session is closed, in ms. Matters if the
 * decision took long.
 */
const ANSWER_MS = 100;

/** A session opened by a client. */
export interface AcceptedSession {
  readonly session: WebTransportSession;
  readonly request: SessionRequest;
  /** Whether the client uses this package, so that frames are expected. */
  readonly framed: boolean;
}

/** The server side of an HTTP/3 connection. */
export interface Http3Server {
  /** The next session; `undefined` after the connection has ended. Make one call at a time. */
  accept(): Promise<AcceptedSession | undefined>;
  /** Sends GOAWAY: no new sessions, and existing ones should end. */
  drain(): void;
  /** Resolves when the connection has ended. */
  readonly closed: Promise<void>;
}

/** Options for {@link serveHttp3}. */
export interface ServeOptions extends AcceptPolicy {
  readonly limits?: Partial<Http3Limits>;
}

/**
 * Serves WebTransport over a QUIC connection with ALPN h3. Requests that open no session are answered with 404, 405 or
 * 501. A peer that violates HTTP/3 loses this connection. A connection without a session is closed after
 * `requestTimeoutMs`, or `lingerMs` after its last session.
 *
 * @throws QuicError `InvalidArgument`
 */
export function serveHttp3(native: NativeSession, options: ServeOptions = {}): Http3Server {
  return new Server(native, requestValidator(options), { ...HTTP3_LIMITS, ...options.limits });
}

class Server implements Http3Server {
  readonly closed: Promise<void>;
  readonly #connection: Http3Connection;
  readonly #check: (request: SessionRequest) => Promise<number | undefined>;
  readonly #limits: Http3Limits;
  readonly #accepted = new Mailbox<AcceptedSession>();
  /** Number of requests that may still become sessions. */
  #pendingChecks = 0;
  #lastRequest = 0;
  #draining = false;
  #idle: ReturnType<typeof setTimeout> | undefined;
  /** When a connection without a session is closed (in `performance.now` time). */
  #idleUntil = 0;

  constructor(
    native: NativeSession,
    check: (request: SessionRequest) => Promise<number | undefined>,
    limits: Http3Limits,
  ) {
    this.#check = check;
    this.#limits = limits;
    this.#connection = new Http3Connection(
      native,
      { side: 'server', request: (stream, reader, firstType) => this.#request(stream, reader, firstType) },
      limits,
    );
    this.#connection.onSessionEnded(() => this.#allowIdle(limits.lingerMs));
    this.#allowIdle(limits.requestTimeoutMs);
    this.closed = native.closed.then(() => {
      clearTimeout(this.#idle);
      this.#accepted.end();
    });
  }

  accept(): Promise<AcceptedSession | undefined> {
    return this.#accepted.take();
  }

  drain(): void {
    if (this.#draining) return;
    this.#draining = true;
    this.#connection.goAway(this.#lastRequest);
    this.#allowIdle(this.#limits.lingerMs);
  }

  #allowIdle(ms: number): void {
    this.#idleUntil = performance.now() + ms;
    this.#closeWhenIdle();
  }

  /** Whether the connection has no session and its time to open one is over. */
  get #overdue(): boolean {
    return this.#connection.sessionCount === 0 && performance.now() > this.#idleUntil;
  }

  /**
   * A request that opens no session does not extend the deadline. Otherwise, occasional requests could keep a
   * connection forever.
   */
  #closeWhenIdle(): void {
    clearTimeout(this.#idle);
    if (this.#connection.sessionCount > 0 || this.#pendingChecks > 0) return;
    const leftMs = Math.max(ANSWER_MS, this.#idleUntil - performance.now());
    this.#idle = setTimeout(() => {
      if (this.#pendingChecks === 0) this.#connection.close(H3_NO_ERROR, 'no session');
    }, leftMs);
  }

  async #request(stream: NativeStream, reader: StreamReader, firstType: number): Promise<void> {
    if (this.#draining && stream.id >= this.#lastRequest) {
      throw new Http3Error('stream', H3_REQUEST_REJECTED, 'the listener accepts no more sessions');
    }
    this.#lastRequest = Math.max(this.#lastRequest, stream.id + 4);
    let opened = false;
    try {
      opened = await this.#answer(stream, reader, await this.#readFields(reader, firstType));
    } finally {
      if (!opened) this.#connection.refuseSession(stream.id);
    }
  }

  /** Reads the fields, with a timeout. */
  async #readFields(reader: StreamReader, firstType: number): Promise<readonly Field[] | undefined> {
    // Once the stream is aborted, its reader sees a truncated frame. That error would close the whole connection.
    const late = Promise.withResolvers<never>();
    const timer = setTimeout(() => {
      late.reject(new Http3Error('stream', H3_REQUEST_REJECTED, 'the fields of a request did not arrive in time'));
    }, this.#limits.requestTimeoutMs);
    try {
      return await Promise.race([readHeaders(reader, this.#limits.fieldSectionBytes, firstType), late.promise]);
    } finally {
      clearTimeout(timer);
    }
  }

  /** @returns whether a session was opened */
  async #answer(stream: NativeStream, reader: StreamReader, fields: readonly Field[] | undefined): Promise<boolean> {
    if (fields === undefined) return refuse(stream, 431);
    const reading = readRequest(fields);
    if (reading.type === 'refused') return refuse(stream, reading.status);
    if (this.#connection.sessionCount + this.#pendingChecks >= this.#limits.sessions) {
      throw new Http3Error('stream', H3_REQUEST_REJECTED, 'too many sessions on this connection');
    }
    if (this.#overdue) throw new Http3Error('stream', H3_REQUEST_REJECTED, 'the time to open a session is over');
    this.#pendingChecks += 1;
    try {
      const settings = await this.#connection.peerSettings;
      if (settings.get(H3_DATAGRAM) !== 1) {
        throw malformed('the client did not enable HTTP datagrams');
      }
      const { path, framed } = takeFramingParameter(reading.request.path);
      const request = { path, authority: reading.request.authority, origin: reading.request.origin };
      const status = await this.#check(request);
      if (status !== undefined) return await refuse(stream, status);
      await stream.write(encodeHeaders(acceptance(reading.request)), false);
      this.#open(stream, reader, request, framed);
      return true;
    } finally {
      this.#pendingChecks -= 1;
      this.#closeWhenIdle();
    }
  }

  #open(stream: NativeStream, reader: StreamReader, request: SessionRequest, framed: boolean): void {
    const capsules = new DataFrames(reader, this.#limits.fieldSectionBytes);
    const session = new WebTransportSession(this.#connection, stream, capsules);
    this.#accepted.push({ session, request, framed });
    this.#connection.addSession(session);
  }
}

/** Status 200, with the additional field that clients of draft 02 expect. */
function acceptance(request: ConnectRequest): readonly Field[] {
  const draft02 = request.fields.some(([name]) => name === 'sec-webtransport-http3-draft02');
  const draft: readonly Field[] = draft02 ? [['sec-webtransport-http3-draft', 'draft02']] : [];
  return [[':status', '200'], ...draft];
}

async function refuse(stream: NativeStream, status: number): Promise<false> {
  await stream.write(encodeHeaders([[':status', String(status)]]), true);
  // The response is complete, so the rest of the request is not needed (RFC 9114, section 4.1).
  stream.stop(H3_NO_ERROR);
  return false;
}
