import type { Duplex, Writable } from 'node:stream';
import { ByteWriter } from '@flotilla/bytes';
import { isBytes } from '@flotilla/errors/internal';
import { microtask } from '@flotilla/runtime/internal';
import type { CloseReason, RemoteIdentity, TransportMetrics } from '@flotilla/transport';
import { Queue, WAITED_FOR_BYTES } from '@flotilla/transport/internal';
import type { MessageSocket, MessageSocketEvents } from '@flotilla/transport/multiplex';
import { MESSAGE_BYTES_MAX, protocolViolated } from '@flotilla/transport/internal/multiplex';
import type { ClientOptions, RawData, ServerOptions, WebSocket } from 'ws';
import { CLOSE_NORMAL, closeReason } from './close-codes.js';
import { frameOf, WholeFrames } from './whole-frames.js';

/** While more bytes than this are unsent, pongs are delayed, and only the last ping is answered (RFC 6455, 5.5.3). */
const PONG_UNSENT_BYTES_MAX = 16 * 1024;
/** Messages from this size reuse arrays. A new one for each would cause full garbage collections. */
const LENT_BYTES_MIN = 8_192;
/** Enough for the messages that two sockets send in one burst. */
const SPARE_WRITERS_MAX = 16;
/** How long the other side may take to answer a close frame, in ms. */
const CLOSE_TIMEOUT_MS = 1_000;

/** The library's types lack two of its options. */
type WsOptions = ClientOptions & ServerOptions & { readonly maxBufferedChunks: number; readonly closeTimeout: number };

/** Options for both sides: no compression (decompression bombs, CRIME), and limits on fragmented messages. */
export const wsOptions: WsOptions = {
  perMessageDeflate: false,
  maxPayload: MESSAGE_BYTES_MAX,
  autoPong: false,
  skipUTF8Validation: true,
  maxFragments: 256,
  maxBufferedChunks: 16_384,
  closeTimeout: CLOSE_TIMEOUT_MS,
};

/** The writers that are not lent. All sockets share them, so that one at rest holds none. */
const spareWriters: ByteWriter[] = [];

/** Messages over an open WebSocket of the library `ws`. */
export class NodeMessageSocket implements MessageSocket {
  readonly remote: RemoteIdentity;
  readonly takesViews = true;
  greetedInMs: number | undefined;
  readonly #socket: WebSocket;
  readonly #stream: Pick<Writable, 'cork' | 'uncork'>;
  readonly #metrics: TransportMetrics;
  #events: MessageSocketEvents | undefined;
  #early: (() => void)[] = [];
  /** See `receiveFirst`. Undefined once another message has come. */
  #kindOfFirst: number | undefined;
  #unsentBytes = 0;
  /** The messages that the system has not accepted yet. */
  readonly #unsent = new Queue<{ readonly bytes: number; readonly writer: ByteWriter | undefined }>();
  /** The writer that holds the next message. */
  #lent: ByteWriter | undefined;
  readonly #onSent = (): void => this.#sent();
  /** Payload of the last unanswered ping. */
  #ping: Buffer | undefined;
  #error: Error | undefined;
  #ended = false;
  #over = false;
  /** Set if short messages are framed here. */
  #direct: { readonly stream: Duplex; readonly hasZeroMask: boolean } | undefined;

  /** @param stream The TCP or TLS socket below the WebSocket. */
  constructor(
    socket: WebSocket,
    stream: Pick<Writable, 'cork' | 'uncork'>,
    remote: RemoteIdentity,
    metrics: TransportMetrics,
  ) {
    this.remote = remote;
    this.#socket = socket;
    this.#stream = stream;
    this.#metrics = metrics;
    socket.on('message', (data, isBinary) => this.#message(data, isBinary));
    socket.on('ping', (data) => {
      this.#ping = data;
      this.#answerPing();
    });
    socket.on('error', (error: Error & { code?: string }) => {
      if (error.code?.startsWith('WS_ERR_') === true) {
        metrics.malformed++;
        this.#error ??= protocolViolated(remote.address, error.message, error);
        socket.terminate();
      } else {
        this.#error ??= error;
      }
    });
    socket.on('close', (code) => this.#closed(closeReason(remote.address, code, this.#ended, this.#error)));
  }

  /**
   * Lets short binary frames bypass the library. Call it in the turn in which the WebSocket has opened.
   *
   * @param mask That of the frames which this side sends. Random ones are left to the library
   */
  passWholeFrames(stream: Duplex, mask: 'none' | 'zero' | 'random'): void {
    const [ofLibrary, ...others] = stream.listeners('data') as ((chunk: Buffer) => void)[];
    // The library reports an invalid frame only a tick later, and nothing behind one may be read (RFC 6455, 7.1.7).
    const { _receiver: receiver } = this.#socket as { readonly _receiver?: Pick<Writable, 'errored'> };
    // Another listener could be anybody's.
    if (ofLibrary === undefined || others.length > 0 || receiver?.errored !== null) return;
    const frames = new WholeFrames(mask === 'none', {
      message: (bytes) => this.#message(bytes, true),
      library: (chunk) => (ofLibrary.call(stream, chunk), receiver.errored === null),
    });
    stream.on('data', (chunk: Buffer) => frames.read(chunk)).off('data', ofLibrary);
    if (mask !== 'random') this.#direct = { stream, hasZeroMask: mask === 'zero' };
  }

  /**
   * Delivers a message that came with the upgrade. Call it before `attach`. If the next one is of the same kind, it is
   * dropped: behind a gateway that ends the WebSocket, the dialler may not know that the first has arrived.
   */
  receiveFirst(message: Uint8Array): void {
    this.#early.push(() => this.#deliver(message));
    this.#kindOfFirst = message[0];
  }

  attach(events: MessageSocketEvents): void {
    this.#events = events;
    for (const early of this.#early.splice(0)) microtask(early);
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  lendWriter(bytes: number): ByteWriter | undefined {
    if (bytes < LENT_BYTES_MIN) return undefined;
    this.#lent ??= spareWriters.pop() ?? new ByteWriter(bytes);
    this.#lent.reset();
    return this.#lent;
  }

  send(message: Uint8Array): void {
    if (this.#over || this.#ended || this.#socket.readyState !== this.#socket.OPEN) return;
    const direct = this.#direct;
    if (direct?.stream.writableLength === 0 && message.length < LENT_BYTES_MIN && this.#lent === undefined) {
      // Only this one message may then wait without being counted as unsent.
      direct.stream.write(frameOf(message, direct.hasZeroMask));
      return;
    }
    this.#unsentBytes += message.length;
    this.#unsent.push({ bytes: message.length, writer: this.#lent });
    this.#lent = undefined;
    if (message.length >= LENT_BYTES_MIN) {
      // A long message is usually one of a burst, which then takes one system call.
      this.#stream.cork();
      microtask(() => this.#stream.uncork());
    }
    this.#socket.send(message, this.#onSent);
  }

  #answerPing(): void {
    if (this.#ping === undefined || this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#socket.bufferedAmount >= PONG_UNSENT_BYTES_MAX) return;
    this.#socket.pong(this.#ping);
    this.#ping = undefined;
  }

  /** Called for each message in order, even if it could not be sent. */
  #sent(): void {
    const { bytes = 0, writer } = this.#unsent.shift() ?? {};
    if (writer !== undefined && spareWriters.length < SPARE_WRITERS_MAX) spareWriters.push(writer);
    const waited = this.#unsentBytes > WAITED_FOR_BYTES;
    this.#unsentBytes -= bytes;
    this.#answerPing();
    // The other messages of the burst are reported first, so that the sender finds room for a whole burst.
    if (waited) microtask(() => this.#reportSent());
  }

  #reportSent(): void {
    if (!this.#over) this.#events?.sent();
  }

  end(): void {
    if (this.#over || this.#ended) return;
    this.#ended = true;
    this.#socket.close(CLOSE_NORMAL);
  }

  destroy(error: Error): void {
    if (this.#over) return;
    this.#error ??= error;
    this.#socket.terminate();
  }

  #message(data: RawData | Uint8Array, isBinary: boolean): void {
    if (this.#over || this.#error !== undefined) return;
    if (this.#events === undefined) {
      this.#early.push(() => this.#message(data, isBinary));
    } else if (isBinary && isBytes(data)) {
      if (this.#kindOfFirst === undefined || data[0] !== this.#kindOfFirst) this.#deliver(data);
      this.#kindOfFirst = undefined;
    } else {
      this.#metrics.malformed++;
      this.destroy(protocolViolated(this.remote.address, 'unexpected text message'));
    }
  }

  #deliver({ buffer, byteOffset, byteLength }: Uint8Array): void {
    if (!this.#over && this.#error === undefined) this.#events?.message(new Uint8Array(buffer, byteOffset, byteLength));
  }

  #closed(reason: CloseReason): void {
    if (this.#over) return;
    if (this.#events === undefined) {
      this.#early.push(() => this.#closed(reason));
      return;
    }
    this.#over = true;
    this.#events.closed(reason);
  }
}
