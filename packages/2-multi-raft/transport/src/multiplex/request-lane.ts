import type { ByteReader, ByteWriter } from '@flotilla/bytes';
import { internalError } from '@flotilla/errors/internal';
import type { CloseReason } from '../transport.js';
import { Assembly } from './assembly.js';
import { connectionEnded, operationAborted, protocolViolated, tooMany, tooManyBytes } from './errors.js';
import * as Failure from './failure-reasons.js';
import type { LaneHost, LaneOutlet } from './lane-host.js';
import * as Piece from './piece-kinds.js';
import { PART_BYTES_MIN, PIECE_BYTES_MAX } from './pieces.js';
import { Queue } from './queue.js';

/** A kind, a number, a length. */
const HEADER_BYTES = 14;

/** A request of this side: `queued` until its first byte is sent, `sent` after its last. */
interface PendingRequest {
  readonly number: number;
  readonly resolve: (reply: Uint8Array) => void;
  readonly reject: (error: Error) => void;
  readonly signal: AbortSignal | undefined;
  onAbort: (() => void) | undefined;
  state: 'queued' | 'sending' | 'sent';
  /** Already rejected. Its slot is free once the other side has answered. */
  abandoned: boolean;
}

/** A body to be sent. `pending` is set for requests and undefined for replies. */
interface QueuedBody {
  readonly number: number;
  readonly body: Uint8Array;
  readonly pending: PendingRequest | undefined;
}

/** The lane of requests and replies. Each request gets exactly one REPLY or FAILURE, even if it was cancelled. */
export class RequestLane {
  readonly #host: LaneHost;
  readonly #outlet: LaneOutlet;
  readonly #assembly: Assembly;
  readonly #queue = new Queue<QueuedBody>();
  /** Number of bytes of the first body that were already sent as parts. */
  #offset = 0;
  #requestBytes = 0;
  #replyBytes = 0;

  readonly #pending = new Map<number, PendingRequest>();
  #lastSentNumber = 0;

  constructor(host: LaneHost, outlet: LaneOutlet) {
    this.#host = host;
    this.#outlet = outlet;
    this.#assembly = new Assembly('frameBytesMax', host.limits.frameBytesMax);
  }

  /** Sends a request; see `Connection.request`. */
  request(body: Uint8Array, signal: AbortSignal | undefined): Promise<Uint8Array> {
    const refusal = this.#refusalOf(body, signal);
    if (refusal !== undefined) return Promise.reject(refusal);
    return new Promise((resolve, reject) => {
      const pending: PendingRequest = {
        number: ++this.#lastSentNumber,
        resolve,
        reject,
        signal,
        onAbort: undefined,
        state: 'queued',
        abandoned: false,
      };
      if (signal !== undefined) {
        pending.onAbort = () => this.#abort(pending);
        signal.addEventListener('abort', pending.onAbort);
      }
      this.#pending.set(pending.number, pending);
      this.#requestBytes += body.length;
      this.#host.metrics.requestsSent++;
      this.#enqueue({ number: pending.number, body, pending });
    });
  }

  #refusalOf(body: Uint8Array, signal: AbortSignal | undefined): Error | undefined {
    if (signal?.aborted === true) return operationAborted('the request', signal.reason, 'definite');
    if (body.length > this.#host.sendLimits.frameBytesMax) {
      return tooManyBytes('frameBytesMax', this.#host.sendLimits.frameBytesMax, body.length);
    }
    const { requestsInFlightMax } = this.#host.sendLimits;
    if (this.#pending.size >= requestsInFlightMax) return tooMany('requests in flight', requestsInFlightMax);
    const { queuedBytesMax } = this.#host.limits;
    if (this.#requestBytes > 0 && this.#requestBytes + body.length > queuedBytesMax) {
      return tooMany('queued request bytes', queuedBytesMax);
    }
    return undefined;
  }

  /** Size of the replies that are queued, in bytes. */
  get replyBytes(): number {
    return this.#replyBytes;
  }

  reply(number: number, body: Uint8Array): void {
    this.#replyBytes += body.length;
    this.#enqueue({ number, body, pending: undefined });
  }

  #enqueue(item: QueuedBody): void {
    this.#queue.push(item);
    this.#outlet.wake();
  }

  #abort(pending: PendingRequest): void {
    const unsent = pending.state === 'queued';
    this.#settle(pending);
    pending.abandoned = true;
    if (unsent) this.#pending.delete(pending.number);
    else if (pending.state === 'sent') this.#cancel(pending);
    pending.reject(operationAborted('the request', pending.signal?.reason, unsent ? 'definite' : 'unknown'));
  }

  #cancel(pending: PendingRequest): void {
    this.#outlet.control.push(Piece.CANCEL, pending.number);
    this.#outlet.wake();
  }

  #settle(pending: PendingRequest): void {
    if (pending.onAbort !== undefined) pending.signal?.removeEventListener('abort', pending.onAbort);
    pending.onAbort = undefined;
  }

  /** The most that `write` would write now, in bytes. */
  get pendingBytes(): number {
    if (this.#queue.length === 0) return 0;
    return this.#requestBytes + this.#replyBytes - this.#offset + this.#queue.length * HEADER_BYTES + 64;
  }

  /** Writes bodies or a part of one, at most `room` bytes. */
  write(writer: ByteWriter, room: number): void {
    const end = writer.length + room;
    for (let item = this.#queue.first; item !== undefined; item = this.#queue.first) {
      const { pending, body } = item;
      if (pending !== undefined && pending.abandoned && pending.state === 'queued') {
        this.#dequeue(item);
        continue;
      }
      const rest = this.#offset === 0 ? body : body.subarray(this.#offset);
      const space = Math.min(end - writer.length - HEADER_BYTES, PIECE_BYTES_MAX);
      if (rest.length > space) {
        if (space < PART_BYTES_MIN) break;
        writer.u8(Piece.REQUEST_PART);
        writer.bytes(rest.subarray(0, space));
        this.#offset += space;
        if (pending !== undefined) pending.state = 'sending';
        break;
      }
      writer.u8(pending === undefined ? Piece.REPLY : Piece.REQUEST);
      writer.varint(item.number);
      writer.bytes(rest);
      this.#dequeue(item);
      if (pending !== undefined) {
        pending.state = 'sent';
        if (pending.abandoned) this.#cancel(pending);
      }
    }
  }

  #dequeue(item: QueuedBody): void {
    this.#queue.shift();
    this.#offset = 0;
    if (item.pending === undefined) this.#replyBytes -= item.body.length;
    else this.#requestBytes -= item.body.length;
  }

  /** Adds a received part. @throws {FlotillaError} LimitExceeded */
  readPart(reader: ByteReader): void {
    this.#assembly.add(reader.bytes(PIECE_BYTES_MAX));
  }

  /** Reads the last part of a body and returns the whole. @throws {FlotillaError} LimitExceeded */
  readBody(reader: ByteReader): Uint8Array {
    return this.#assembly.finish(reader.bytes(PIECE_BYTES_MAX));
  }

  readReply(reader: ByteReader): void {
    const number = reader.varint();
    const reply = this.readBody(reader);
    const pending = this.#answered(number);
    if (!pending.abandoned) pending.resolve(reply);
  }

  /** A request failed on the other side. */
  readFailure(reader: ByteReader): void {
    const number = reader.varint();
    const error = this.#failure(reader.u8(), reader.varint(), reader.varint());
    const pending = this.#answered(number);
    if (!pending.abandoned) pending.reject(error);
  }

  #failure(reason: number, maximum: number, actual: number): Error {
    const { address } = this.#host;
    switch (reason) {
      case Failure.INTERNAL:
        return internalError('the request handler failed', {
          message: `the request handler at ${address} failed; see its log`,
        });
      case Failure.OVERLOADED:
        return tooMany(`requests handled by ${address}`, maximum);
      case Failure.REPLY_TOO_LARGE:
        return tooManyBytes('frameBytesMax (of a reply)', maximum, actual, 'unknown');
      case Failure.CANCELLED:
        return operationAborted('the request', undefined, 'unknown');
      default:
        throw protocolViolated(address, `unexpected failure reason ${reason}`);
    }
  }

  #answered(number: number): PendingRequest {
    const pending = this.#pending.get(number);
    if (pending === undefined || pending.state !== 'sent') {
      throw protocolViolated(this.#host.address, `unexpected answer to request ${number}`);
    }
    this.#pending.delete(number);
    this.#settle(pending);
    return pending;
  }

  /** The connection has ended: no more answers can arrive or be sent. Queued bodies stay queued. */
  end(reason: CloseReason): void {
    const pending = [...this.#pending.values()];
    this.#pending.clear();
    for (const request of pending) {
      this.#settle(request);
      if (request.abandoned) continue;
      request.abandoned = true;
      const outcome = request.state === 'queued' ? 'definite' : 'unknown';
      request.reject(connectionEnded(this.#host.address, reason, outcome));
    }
  }

  /** Drops all queued bodies. */
  clear(): void {
    this.#queue.clear();
    this.#offset = 0;
    this.#requestBytes = 0;
    this.#replyBytes = 0;
  }
}
