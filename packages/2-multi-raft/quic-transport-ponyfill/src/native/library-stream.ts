import { streamError } from '../errors.js';
import { atMost } from './cancellation.js';
import { Mailbox } from './mailbox.js';
import type { NativeDirection, NativeStream } from './native-session.js';

/** The library's functions for one connection on either side. */
export interface LibraryConnection {
  /** @returns how many bytes were accepted (1 for a bare FIN); 0 if there is no room */
  send(streamId: number, bytes: Uint8Array, fin: boolean): number;
  closeStream(streamId: number, code: number): void;
  /**
   * Returns undefined if the peer allows no more streams. Undefined if the library cannot tell; ids are then counted
   * here.
   */
  openBidirectional: (() => number | undefined) | undefined;
  sendDatagram(bytes: Uint8Array): boolean;
  ping(): void;
  /** Resolves when the library reports that it has released the connection. */
  close(code: number, reason: string): Promise<void>;
}

/** Number of bytes passed to the library per call. */
const PIECE_BYTES = 64 * 1024;
/** Number of bytes passed before the event loop gets a turn, in which the library can report that it is full. */
const TURN_BYTES = 256 * 1024;
/** Interval after which a blocked stream tries again, in ms, because the library sometimes omits its drain event. */
const RETRY_MS = 100;
/**
 * Maximum size of unread data in bytes. The library reads from the network whether or not the data is read here, so
 * QUIC's flow control does not reach the peer. Protocols above must limit what is sent; this limits what a hostile peer
 * can do.
 */
const MAX_WAITING_BYTES = 16 * 1024 * 1024;

/** What a stream needs from its session. */
export interface LibraryStreamOwner {
  /** Both directions have ended. */
  over(): void;
  /** The number of unread bytes has changed by this amount. */
  unread(change: number): void;
}

/** A stream of @currentspace/http3, without its Duplex. It has one pending write and distinguishes ends from resets. */
export class LibraryStream implements NativeStream {
  readonly id: number;
  readonly direction: NativeDirection;
  readonly #connection: LibraryConnection;
  readonly #owner: LibraryStreamOwner;
  readonly #incoming = new Mailbox<Uint8Array>();
  #waitingBytes = 0;
  #discarding = false;
  #readOver: boolean;
  #writeOver: boolean;
  #writeError: Error | undefined;
  #full = false;
  #sentThisTurn = 0;
  #wake: (() => void) | undefined;

  constructor(id: number, direction: NativeDirection, connection: LibraryConnection, owner: LibraryStreamOwner) {
    this.id = id;
    this.direction = direction;
    this.#connection = connection;
    this.#owner = owner;
    this.#readOver = direction === 'outgoing';
    this.#writeOver = direction === 'incoming';
    if (this.#readOver) this.#incoming.end();
  }

  async write(bytes: Uint8Array, fin: boolean): Promise<void> {
    let at = 0;
    while (at < bytes.length || (fin && bytes.length === 0)) {
      this.#assertWritable();
      if (this.#full) await this.#waitForRoom();
      this.#assertWritable();
      const piece = bytes.subarray(at, at + PIECE_BYTES);
      const last = at + piece.length === bytes.length;
      const taken = this.#connection.send(this.id, piece, fin && last);
      at += Math.min(taken, piece.length);
      if (taken > 0 && bytes.length === 0) break;
      if (taken === 0) this.#full = true;
      else await this.#turn(taken);
    }
    if (!fin) return;
    this.#writeOver = true;
    this.#maybeOver();
  }

  async read(): Promise<Uint8Array | undefined> {
    const bytes = await this.#incoming.take();
    // Data dropped meanwhile is no longer counted.
    if (bytes !== undefined) this.#waiting(-Math.min(bytes.length, this.#waitingBytes));
    return bytes;
  }

  /** The library resets both directions, so the peer's data ends here too. */
  reset(code: number): void {
    if (this.#writeOver) return;
    this.#connection.closeStream(this.id, code);
    this.#writeError = streamError('SessionClosed', 'this side has reset the stream');
    this.#drop(streamError('StreamReset', 'the library resets both directions', 0));
    this.#allOver();
  }

  /**
   * The peer is not notified on a bidirectional stream, since the library could only reset both directions. Its data is
   * dropped here.
   */
  stop(code: number): void {
    if (this.#readOver) return;
    this.#discarding = true;
    this.#incoming.end();
    while (this.#incoming.shift() !== undefined);
    this.#waiting(-this.#waitingBytes);
    if (this.direction !== 'incoming') return;
    this.#connection.closeStream(this.id, code);
    this.#allOver();
  }

  /** Data from the peer arrived. */
  received(bytes: Uint8Array): void {
    if (this.#readOver || this.#discarding) return;
    this.#waiting(bytes.length);
    if (this.#waitingBytes > MAX_WAITING_BYTES) {
      this.#connection.closeStream(this.id, 0);
      this.lost(streamError('ProtocolViolation', `${MAX_WAITING_BYTES} bytes are unread`));
      return;
    }
    this.#incoming.push(bytes);
  }

  /** The peer's FIN arrived. */
  ended(): void {
    if (this.#readOver) return;
    this.#readOver = true;
    this.#incoming.end();
    this.#maybeOver();
  }

  /** The peer's RESET_STREAM arrived. */
  wasReset(code: number): void {
    if (this.#readOver) return;
    this.#readOver = true;
    const error = streamError('StreamReset', `the peer reset the stream with code ${code}`, code);
    this.#drop(error);
    this.#maybeOver();
  }

  /** The peer's STOP_SENDING arrived. */
  wasStopped(code: number): void {
    if (this.#writeOver) return;
    this.#writeOver = true;
    this.#writeError = streamError('StreamStopped', `the peer cancelled the stream with code ${code}`, code);
    this.#wakeUp();
    this.#maybeOver();
  }

  /** The stream ended with its session, or the library dropped it. */
  lost(error: Error): void {
    this.#writeError ??= error;
    this.#drop(error);
    this.#allOver();
  }

  blocked(): void {
    this.#full = true;
  }

  unblocked(): void {
    this.#full = false;
    this.#wakeUp();
  }

  /** The library's queue, which all streams share, has room. */
  roomMade(): void {
    this.#wakeUp();
  }

  #waiting(change: number): void {
    this.#waitingBytes += change;
    this.#owner.unread(change);
  }

  /**
   * Drops unread data and ends with an error, unless the stream has ended before: then everything up to that end can be
   * read.
   */
  #drop(error: Error): void {
    if (this.#incoming.ended) return;
    this.#incoming.fail(error);
    this.#waiting(-this.#waitingBytes);
  }

  #assertWritable(): void {
    if (this.#writeError !== undefined) throw this.#writeError;
    if (this.#writeOver) throw streamError('SessionClosed', 'this side of the stream has ended');
  }

  /** Waits until another attempt makes sense. */
  async #waitForRoom(): Promise<void> {
    await atMost(RETRY_MS, new Promise<void>((resolve) => (this.#wake = resolve)));
    this.#wake = undefined;
    this.#full = false;
  }

  async #turn(bytes: number): Promise<void> {
    this.#sentThisTurn += bytes;
    if (this.#sentThisTurn < TURN_BYTES) return;
    this.#sentThisTurn = 0;
    await new Promise<void>((resolve) => {
      setTimeout(resolve, 0);
    });
  }

  #wakeUp(): void {
    this.#wake?.();
  }

  #maybeOver(): void {
    if (this.#readOver && this.#writeOver) this.#owner.over();
  }

  #allOver(): void {
    this.#readOver = true;
    this.#writeOver = true;
    this.#wakeUp();
    this.#owner.over();
  }
}
