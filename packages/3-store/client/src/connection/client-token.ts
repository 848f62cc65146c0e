import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  awaitsToken,
  invalidConfig,
  isError,
  toFlotillaError,
  unauthorized,
  unreachable,
} from '@flotilla/errors/internal';
import { readServerFrame } from '@flotilla/protocol';
import { decodeJsonReply, encodeTokenRequest, isGreeting, TOKEN_BYTES_MAX } from '@flotilla/protocol/internal';
import { type Runtime, type Timer, withDeadline } from '@flotilla/runtime';
import type { CloseReason, Connection, ConnectionEvents, Handshake, Transport } from '@flotilla/transport';
import { noAnswer } from '../client-errors.js';
import type { TokenSource } from '../client-options.js';
import { inCallerContext } from '../request/caller-context.js';
import { helloWithToken } from './client-handshake.js';

/**
 * A token is renewed when this part of its time has passed. A renewal that fails is repeated at this part of the rest.
 */
const RENEW_AT = 2 / 3;
const RENEW_MS_MIN = 100;
/** Longer timers overflow. */
const RENEW_MS_MAX = 86_400_000;
const JWT = /^[\w-]+\.[\w-]+\.[\w-]*$/;

/** The token of one client. It is presented on each connection before anything else, and renewed on all of them. */
export class ClientToken {
  readonly #source: TokenSource;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #connections = new Set<Connection>();
  #current: Promise<string> | undefined;
  #timer: Timer | undefined;
  /** When the token on the open connections expires, on the runtime's clock. Servers say how long it has left. */
  #expiresAt = Infinity;
  #wasAccepted = false;

  constructor(source: TokenSource, runtime: Runtime, timeoutMs: number) {
    this.#source = typeof source === 'string' ? source : inCallerContext(source);
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
  }

  /** The transport, with connections that have presented the token. */
  presentedBy(transport: Transport): Transport {
    return {
      schemes: transport.schemes,
      listen: (address, options) => transport.listen(address, options),
      dial: (address, options) => this.#dial(transport, address, options),
      close: () => transport.close(),
      [Symbol.asyncDispose]: () => transport.close(),
    };
  }

  async #dial(transport: Transport, address: string, options: Parameters<Transport['dial']>[1]): Promise<Connection> {
    if (/^ws:\/\/(?!(localhost|127\.\d+\.\d+\.\d+|\[::1\])(:|\/|$))/.test(address)) {
      throw invalidConfig('token', `anybody on the way to ${address} could read the token; use wss:`);
    }
    // Without connections, nothing has renewed it.
    if (this.#connections.size === 0 && this.#expiresAt !== Infinity) this.#forget();
    const token = await this.#get();
    const connection = await transport.dial(address, { ...options, handshake: anonymous(options.handshake, token) });
    const greeted = Promise.withResolvers<void>();
    const later = attachLater(connection, greeted.resolve, () => this.#closed(connection));
    const presented = this.#present(connection, token, options.signal).catch((error: unknown) => {
      connection.destroy(toFlotillaError(error));
      this.#current = undefined;
      throw error;
    });
    try {
      // A server greets once it has accepted the token. If that was in the hello, the reply comes a round trip later.
      await Promise.race([presented, greeted.promise]);
    } catch (error) {
      // A function that has worked may return a fresh token later. Unauthorized would end the watches for good.
      if (!awaitsToken(error) || !this.#wasAccepted || typeof this.#source === 'string') throw error;
      const message = `the function that gets the token returned one that was refused: ${error.details.reason}`;
      throw unreachable('token', message, { cause: error });
    }
    this.#wasAccepted = true;
    this.#connections.add(connection);
    return later;
  }

  #get(): Promise<string> {
    const source = this.#source;
    const fetched = async (): Promise<unknown> => {
      const value = typeof source === 'string' ? source : await source();
      // If a function that has worked returns something else, such as the error page of a proxy, it has only failed.
      return this.#wasAccepted ? checkedToken(value) : value;
    };
    const expired = (): FlotillaError => unreachable('token', `it gave no answer within ${this.#timeoutMs} ms`);
    return (this.#current ??= withDeadline(this.#runtime, { ms: this.#timeoutMs, expired }, fetched)
      .then(checkedToken, (cause: unknown) => {
        throw unreachable(
          'token',
          `the function that gets the token failed: ${isError(cause) ? cause.message : String(cause)}`,
          { cause },
        );
      })
      .catch((error: unknown) => {
        this.#current = undefined;
        throw error;
      }));
  }

  async #present(connection: Connection, token: string, outer?: AbortSignal): Promise<void> {
    const sentAt = this.#runtime.now();
    const deadline = { ms: this.#timeoutMs, signal: outer, expired: () => noAnswer(connection.remote.address) };
    const reply = await withDeadline(this.#runtime, deadline, (signal) =>
      connection.request(encodeTokenRequest(token), { signal }),
    );
    const expiresAt = sentAt + leftMsIn(reply, connection.remote.address);
    if (expiresAt >= this.#expiresAt || typeof this.#source === 'string') return;
    this.#expiresAt = expiresAt;
    this.#scheduleRenewal(expiresAt);
  }

  #scheduleRenewal(expiresAt: number): void {
    const ms = Math.min(Math.max((expiresAt - this.#runtime.now()) * RENEW_AT, RENEW_MS_MIN), RENEW_MS_MAX);
    this.#timer?.cancel();
    this.#timer = this.#runtime.setTimer(ms, () => void this.#renew());
  }

  /** A server ends a connection whose token it refuses or finds expired, and the next dial reports why. */
  async #renew(): Promise<void> {
    const expiresAt = this.#expiresAt;
    this.#forget();
    const presented = this.#get().then((token) =>
      Promise.all([...this.#connections].map((connection) => this.#present(connection, token))),
    );
    await presented.catch(() => {
      if (this.#connections.size > 0) this.#scheduleRenewal((this.#expiresAt = Math.min(this.#expiresAt, expiresAt)));
    });
  }

  #forget(): void {
    this.#current = undefined;
    this.#expiresAt = Infinity;
  }

  #closed(connection: Connection): void {
    this.#connections.delete(connection);
    if (this.#connections.size === 0) this.#timer?.cancel();
  }
}

/** The token replaces a certificate. */
function anonymous(handshake: Handshake, token: string): Handshake {
  return {
    ...handshake,
    anonymous: true,
    hello: (remote) => helloWithToken(handshake.hello(remote), token),
    refused: (bytes, remote) => withoutTokens(handshake.refused(bytes, remote), remote.address),
  };
}

/** Releases without tokens understand neither an empty proof nor a token. */
function withoutTokens<E>(error: E, address: string): E | FlotillaError {
  return isFlotillaError(error, 'MalformedFrame') ? unauthorized(`${address} runs a release without tokens`) : error;
}

/** The error never shows the value: it may be another secret. */
function checkedToken(value: unknown): string {
  const token = typeof value === 'string' ? value.trim() : '';
  if (token.length <= TOKEN_BYTES_MAX && JWT.test(token)) return token;
  throw invalidConfig(
    'token',
    `must be a JWT of at most ${TOKEN_BYTES_MAX} characters, or a function that returns one`,
  );
}

function leftMsIn(reply: Uint8Array, address: string): number {
  try {
    return Number(decodeJsonReply(reply));
  } catch (error) {
    throw withoutTokens(error, address);
  }
}

/** A connection must be attached at once, but its owner gets it only after the token. */
function attachLater(connection: Connection, greeted: () => void, closed: () => void): Connection {
  let owner: ConnectionEvents | undefined;
  let end: CloseReason | undefined;
  /** Until then a server sends two frames at most: the announcement of its relay, and its greeting. */
  let early: readonly Uint8Array[] = [];
  connection.attach({
    frames: (frames) => {
      if (owner !== undefined) return owner.frames(frames);
      early = [...early, ...frames].slice(-2);
      for (const frame of frames) readServerFrame(frame, (message) => isGreeting(message) && greeted());
    },
    request: (body, signal) => owner?.request(body, signal) ?? Promise.reject(unauthorized('no requests are served')),
    stream: (stream) => owner?.stream(stream),
    drained: () => owner?.drained(),
    closed: (reason) => {
      end = reason;
      closed();
      owner?.closed(reason);
    },
  });
  return {
    remote: connection.remote,
    remoteHello: connection.remoteHello,
    dialled: connection.dialled,
    get queued() {
      return connection.queued;
    },
    attach: (events) => {
      owner = events;
      if (early.length > 0) void Promise.resolve().then(() => events.frames(early));
      const reason = end;
      if (reason !== undefined) void Promise.resolve().then(() => (closed(), events.closed(reason)));
    },
    sendFrame: (frame, priority) => connection.sendFrame(frame, priority),
    flow: connection.flow,
    request: (body, options) => connection.request(body, options),
    openStream: (header, options) => connection.openStream(header, options),
    close: () => connection.close(),
    destroy: (error) => connection.destroy(error),
  };
}
