import type { ByteReader } from '@flotilla/bytes';
import { isBytes } from '@flotilla/errors/internal';
import type { CloseReason, ConnectionEvents } from '../transport.js';
import { asError, connectionEnded, operationAborted, protocolViolated, tooManyBytes } from './errors.js';
import * as Failure from './failure-reasons.js';
import type { LaneHost, LaneOutlet } from './lane-host.js';
import * as Piece from './piece-kinds.js';
import type { RequestLane } from './request-lane.js';

/** A request of the other side that has not been answered yet. */
interface HandledRequest {
  readonly controller: AbortController;
  readonly bodyBytes: number;
}

/** The requests of the other side, from their arrival until they are answered or cancelled. */
export class IncomingRequests {
  readonly #host: LaneHost;
  readonly #outlet: LaneOutlet;
  readonly #lane: RequestLane;
  readonly #handled = new Map<number, HandledRequest>();
  #lastReceivedNumber = 0;
  #handledBytes = 0;

  constructor(host: LaneHost, outlet: LaneOutlet, lane: RequestLane) {
    this.#host = host;
    this.#outlet = outlet;
    this.#lane = lane;
  }

  /** Reads a request and calls its handler, unless too many are unanswered. */
  read(reader: ByteReader, events: ConnectionEvents): void {
    const number = reader.varint();
    if (number <= this.#lastReceivedNumber) {
      throw protocolViolated(this.#host.address, `request ${number} after ${this.#lastReceivedNumber}`);
    }
    this.#lastReceivedNumber = number;
    const body = this.#lane.readBody(reader);
    this.#host.metrics.requestsReceived++;
    const { requestsInFlightMax, queuedBytesMax } = this.#host.limits;
    const tooMany = this.#handled.size >= requestsInFlightMax;
    const backlog = this.#handledBytes + this.#lane.replyBytes;
    if (tooMany || (backlog > 0 && backlog + body.length > queuedBytesMax)) {
      this.#host.metrics.requestsRefused++;
      this.#fail(number, Failure.OVERLOADED, tooMany ? requestsInFlightMax : queuedBytesMax, 0);
      return;
    }
    const controller = new AbortController();
    this.#handled.set(number, { controller, bodyBytes: body.length });
    this.#handledBytes += body.length;
    try {
      events.request(body, controller.signal).then(
        (reply) => this.#reply(number, reply),
        (error: unknown) => this.#handlerFailed(number, error),
      );
    } catch (error) {
      this.#handlerFailed(number, error);
    }
  }

  #reply(number: number, reply: Uint8Array): void {
    if (!isBytes(reply)) {
      this.#handlerFailed(number, new TypeError('a request handler must resolve to a Uint8Array'));
      return;
    }
    if (!this.#finish(number)) return;
    const { frameBytesMax } = this.#host.sendLimits;
    if (reply.length > frameBytesMax) {
      this.#host.report(tooManyBytes('frameBytesMax (of a reply)', frameBytesMax, reply.length, 'unknown'));
      this.#fail(number, Failure.REPLY_TOO_LARGE, frameBytesMax, reply.length);
      return;
    }
    this.#lane.reply(number, reply);
  }

  /** The requester gets `Internal` without any details. */
  #handlerFailed(number: number, error: unknown): void {
    if (!this.#finish(number)) return;
    this.#host.report(asError(error));
    this.#fail(number, Failure.INTERNAL, 0, 0);
  }

  /**
   * Removes a request from the list of unanswered ones. Returns false if it was cancelled or the connection has ended.
   */
  #finish(number: number): boolean {
    const handled = this.#handled.get(number);
    if (handled === undefined) return false;
    this.#handled.delete(number);
    this.#handledBytes -= handled.bodyBytes;
    return true;
  }

  #fail(number: number, reason: number, maximum: number, actual: number): void {
    this.#outlet.control.push(Piece.FAILURE, number, reason, maximum, actual);
    this.#outlet.wake();
  }

  /** The requester cancelled the request. */
  readCancel(reader: ByteReader): void {
    const number = reader.varint();
    if (number > this.#lastReceivedNumber) {
      throw protocolViolated(this.#host.address, `cancellation of unknown request ${number}`);
    }
    const handled = this.#handled.get(number);
    if (handled === undefined || !this.#finish(number)) return;
    this.#fail(number, Failure.CANCELLED, 0, 0);
    handled.controller.abort(operationAborted('the request', undefined, 'unknown'));
  }

  /** The connection has ended: aborts all handlers. */
  end(reason: CloseReason): void {
    const handled = [...this.#handled.values()];
    this.#handled.clear();
    this.#handledBytes = 0;
    for (const request of handled) {
      request.controller.abort(connectionEnded(this.#host.address, reason, 'unknown'));
    }
  }
}
