import { ByteReader, ByteWriter } from '@flotilla/bytes';
import { type FlotillaError, isFlotillaError } from '@flotilla/errors';
import { incompatibleVersion, timedOut, unreachable } from '@flotilla/errors/internal';
import type { CloseReason, Handshake, RemoteIdentity, TransportLimits } from '../transport.js';
import { MultiplexedConnection, type Opening } from './connection.js';
import { asError, malformedBy, protocolViolated, tooManyBytes } from './errors.js';
import type { MessageSocket } from './message-socket.js';
import type { ConnectionOptions } from './options.js';
import * as Piece from './piece-kinds.js';
import { FORMAT_VERSION_MAX, FORMAT_VERSION_MIN, HELLO_BYTES_MAX, MAGIC } from './pieces.js';

/** A kind, the magic number, two versions, two limits. */
const HELLO_HEADER_BYTES = 15;

/** Maximum size of a message before both hellos are verified, in bytes. Without proofs, it also limits the total. */
export const HANDSHAKE_BYTES_MAX: number = HELLO_BYTES_MAX + HELLO_HEADER_BYTES + 1;

/** The part of a hello's piece, after its kind, that belongs to the `Handshake`. */
export function handshakeBytesOf(piece: Uint8Array): Uint8Array {
  return piece.subarray(HELLO_HEADER_BYTES - 1);
}

/** The first message of a side. @throws {FlotillaError} LimitExceeded */
export function helloPiece(hello: Uint8Array, limits: TransportLimits): Uint8Array {
  if (hello.length > HELLO_BYTES_MAX) throw tooManyBytes('a hello', HELLO_BYTES_MAX, hello.length);
  const writer = new ByteWriter(HELLO_HEADER_BYTES + hello.length);
  writer.u8(Piece.HELLO);
  writer.u32(MAGIC);
  writer.u8(FORMAT_VERSION_MIN);
  writer.u8(FORMAT_VERSION_MAX);
  writer.u32(limits.frameBytesMax);
  writer.u32(Math.min(limits.requestsInFlightMax, 0xffff_ffff));
  writer.raw(hello);
  return writer.take();
}

/** The contents of the other side's hello. */
export interface RemoteHello {
  readonly hello: Uint8Array;
  /** The highest version of the format that both sides support. */
  readonly version: number;
  readonly limits: Pick<TransportLimits, 'frameBytesMax' | 'requestsInFlightMax'>;
}

/** Verifies the hellos of both sides on a new socket. Subclasses implement the differences between the two sides. */
export abstract class HelloExchange {
  protected readonly socket: MessageSocket;
  protected readonly handshake: Handshake;
  protected readonly options: ConnectionOptions;
  protected remote: RemoteIdentity;
  readonly #side: 'dialled' | 'accepted';
  protected over = false;
  /** When this side last sent something that the other side answers. */
  #sentAtMs = 0;

  constructor(side: 'dialled' | 'accepted', socket: MessageSocket, handshake: Handshake, options: ConnectionOptions) {
    this.socket = socket;
    this.handshake = handshake;
    this.options = options;
    this.remote = socket.remote;
    this.#side = side;
  }

  /** Starts listening to the socket. */
  protected start(): void {
    this.socket.attach({
      message: (bytes) => this.#message(bytes),
      sent: () => {},
      closed: (reason) => this.#closed(reason),
    });
  }

  #message(bytes: Uint8Array): void {
    if (this.over) return;
    try {
      if (bytes.length > HANDSHAKE_BYTES_MAX) {
        throw tooManyBytes('a handshake message', HANDSHAKE_BYTES_MAX, bytes.length);
      }
      const reader = new ByteReader(bytes);
      const kind = reader.u8();
      if (kind === Piece.REFUSED) this.#refused(reader.raw(reader.remaining));
      else this.read(kind, reader);
    } catch (error) {
      this.options.metrics.malformed++;
      this.abandon(malformedBy(this.remote.address, error));
    }
  }

  protected abstract read(kind: number, reader: ByteReader): void;

  #refused(bytes: Uint8Array): void {
    let error: Error;
    try {
      error = this.handshake.refused(bytes, this.remote);
    } catch (thrown) {
      error = asError(thrown);
    }
    this.socket.end();
    this.#fail(error);
  }

  #closed(reason: CloseReason): void {
    if (this.over) return;
    const { address } = this.remote;
    // The carrier's own error says more than that the connection closed.
    const { error } = reason;
    if (isFlotillaError(error, 'Unauthorized') || isFlotillaError(error, 'Overloaded')) return this.#fail(error);
    const why = error === undefined ? '' : `: ${error.message}`;
    this.#fail(unreachable(address, `${address} closed the connection before it was open${why}`, { cause: error }));
  }

  /** Sends a piece whose bytes fill the rest of the message. */
  protected sendPiece(kind: number, bytes: Uint8Array): void {
    this.#sentAtMs = this.options.runtime.now();
    this.socket.send(Uint8Array.of(kind, ...bytes));
  }

  /** Abandons the handshake if the hello cannot be made. */
  protected sendHello(theirs?: Uint8Array): void {
    try {
      this.#sentAtMs = this.options.runtime.now();
      this.socket.send(helloPiece(this.handshake.hello(this.remote, theirs), this.options.limits));
    } catch (error) {
      this.abandon(asError(error));
    }
  }

  /** The hello has left with the opening of the socket, and the answer follows at once. */
  protected helloWasSent(roundTripMs: number): void {
    this.#sentAtMs = this.options.runtime.now() - roundTripMs;
  }

  /** Reads and verifies the other side's hello. Returns undefined after sending a refusal. */
  protected verifyHello(reader: ByteReader): RemoteHello | undefined {
    const magic = reader.u32();
    if (magic !== MAGIC) throw protocolViolated(this.remote.address, 'not a hello');
    const versionMin = reader.u8();
    const versionMax = reader.u8();
    const limits = { frameBytesMax: reader.u32(), requestsInFlightMax: reader.u32() };
    const hello = reader.raw(reader.remaining);
    try {
      if (versionMin > FORMAT_VERSION_MAX || versionMax < FORMAT_VERSION_MIN) {
        throw incompatibleFormat(this.remote.address, versionMin, versionMax);
      }
      this.handshake.verify(hello, this.remote);
    } catch (error) {
      this.refuse(asError(error));
      return undefined;
    }
    return { hello, limits, version: Math.min(versionMax, FORMAT_VERSION_MAX) };
  }

  protected refuse(error: Error): void {
    const writer = new ByteWriter(64);
    writer.u8(Piece.REFUSED);
    try {
      const refusal = this.handshake.refusal(error);
      if (refusal.length > HELLO_BYTES_MAX) throw tooManyBytes('a refusal', HELLO_BYTES_MAX, refusal.length);
      writer.raw(refusal);
    } catch (thrown) {
      this.options.observe({ type: 'callback-failed', address: this.remote.address, error: asError(thrown) });
    }
    this.socket.send(writer.take());
    this.socket.end();
    this.#fail(error);
  }

  /** Aborts the handshake and breaks the socket. */
  abandon(error: Error): void {
    if (this.over) return;
    this.socket.destroy(error);
    this.#fail(error);
  }

  #fail(error: Error): void {
    this.end();
    this.options.metrics.handshakesFailed++;
    this.options.observe({ type: 'handshake-failed', side: this.#side, address: this.remote.address, error });
    this.failed(error);
  }

  protected abstract failed(error: Error): void;

  /** Both hellos are verified: turns the socket into a connection. */
  protected open(
    remote: RemoteHello,
    ended: Opening['ended'],
    accepted?: Pick<Opening, 'probation' | 'awaitsReady'>,
  ): MultiplexedConnection {
    this.end();
    return new MultiplexedConnection(this.socket, this.options, {
      dialled: this.#side === 'dialled',
      remote: this.remote,
      remoteHello: remote.hello,
      remoteLimits: remote.limits,
      version: remote.version,
      roundTripMs: this.options.runtime.now() - this.#sentAtMs,
      ended,
      ...accepted,
    });
  }

  /** Stops reading and reporting. */
  protected end(): void {
    this.over = true;
  }
}

/** @returns the error for a handshake that took too long. */
export function handshakeTimeout(address: string, ms: number): FlotillaError<'Timeout'> {
  return timedOut('handshake', ms, { message: `no connection with ${address} within ${ms} ms`, outcome: 'definite' });
}

function incompatibleFormat(address: string, min: number, max: number): FlotillaError<'IncompatibleVersion'> {
  const ours = `transport format ${FORMAT_VERSION_MIN} to ${FORMAT_VERSION_MAX}`;
  const theirs = `transport format ${min} to ${max}`;
  return incompatibleVersion(ours, theirs, `${address} supports ${theirs}, this side ${ours}`);
}
