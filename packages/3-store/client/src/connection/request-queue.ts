import { CLIENT_FRAME_BYTES_TARGET, ClientFrameWriter } from '@flotilla/protocol/internal';
import type { FlotillaError } from '@flotilla/errors';
import { type Connection, FrameScheduler } from '@flotilla/transport/internal';

/** A request on a link. */
export interface LinkRequest {
  /** Its id on the link, which the link sets; 0 until it is sent. */
  linkId: number;
  /** The node may forward it. */
  readonly mayRelay?: boolean;
  /** About its size; absent if it is short. */
  readonly bytes?: number;
  /** On a full link, requests with the same number (≥ 0) stay in order. Others may pass each other. */
  readonly orderKey?: number | undefined;
  /** It does not wait for the limit of requests in flight. */
  readonly isUrgent?: boolean;
  /** Its answer may wait for a change, as the events of a watch do. So it leaves its room in flight to others. */
  readonly isLongPoll?: boolean;
  /** Appends the request; called once for each time that it is sent. */
  write(writer: ClientFrameWriter, id: number): void;
  /** The body of the answer. */
  answered(body: Uint8Array): void;
  /** No answer will come. `sent`: the node may have received it. */
  lost(error: FlotillaError, sent: boolean): void;
  /** The node stopped answering. The request stays where it is unless it is cancelled. */
  unanswered(): void;
}

/** The approximate size of a request without its command. */
const REQUEST_BYTES = 32;

/** Writes a request under a new id, and returns that. */
type WriteRequest = (request: LinkRequest, writer: ClientFrameWriter) => number;

/**
 * The requests of a link, from `add` to their answer. They wait while the in-flight limit is reached or the link has no
 * room. A request that waits is not encoded yet, so cancelling it costs no traffic, and its outcome is definite.
 */
export class RequestQueue {
  /** The frame being collected. */
  readonly writer: ClientFrameWriter = new ClientFrameWriter();
  readonly inFlight: Map<number, LinkRequest> = new Map();
  readonly #inFlightMax: number;
  readonly #write: WriteRequest;
  /** The ids of the long polls in flight. */
  readonly #polls = new Set<number>();
  readonly #urgent = new Set<LinkRequest>();
  readonly #waiting = new Set<LinkRequest>();
  /** Those that the scheduler holds, by a number that tells this turn in it from a cancelled one. */
  readonly #held = new Map<LinkRequest, number>();
  #holds = 0;
  #scheduler: FrameScheduler | undefined;

  constructor(inFlightMax: number, write: WriteRequest) {
    this.#inFlightMax = inFlightMax;
    this.#write = write;
  }

  /** Requests that are not sent yet. */
  get unsent(): number {
    return this.#urgent.size + this.#waiting.size + this.#held.size;
  }

  /** Requests in flight whose answers are due. */
  get due(): number {
    return this.inFlight.size - this.#polls.size;
  }

  /** Whether requests wait for room on the link. */
  get isHolding(): boolean {
    return this.#held.size > 0;
  }

  /** The requests that are in flight, or wait for room on the link. */
  started(): LinkRequest[] {
    return [...this.inFlight.values(), ...this.#held.keys()];
  }

  add(request: LinkRequest): void {
    (request.isUrgent === true ? this.#urgent : this.#waiting).add(request);
  }

  /** Returns false if the request is not among the unsent ones. */
  deleteUnsent(request: LinkRequest): boolean {
    return this.#waiting.delete(request) || this.#held.delete(request) || this.#urgent.delete(request);
  }

  /** Returns false if no request in flight has this id. */
  deleteSent(id: number): boolean {
    this.#polls.delete(id);
    return this.inFlight.delete(id);
  }

  /** Sends what may be sent now. @throws {FlotillaError} LimitExceeded if the transport can never take a frame */
  flush(connection: Connection): void {
    const scheduler = (this.#scheduler ??= new FrameScheduler(connection));
    scheduler.drained();
    for (const request of this.#urgent) this.#start(request, scheduler);
    this.#urgent.clear();
    for (const request of this.#waiting) {
      if (this.due + this.#held.size >= this.#inFlightMax) break;
      this.#waiting.delete(request);
      this.#start(request, scheduler);
      if (this.writer.length >= CLIENT_FRAME_BYTES_TARGET) scheduler.flush(this.writer.take());
    }
    scheduler.flush(this.writer.take());
  }

  #start(request: LinkRequest, scheduler: FrameScheduler): void {
    const bytes = REQUEST_BYTES + (request.bytes ?? 0);
    if (scheduler.admit(bytes)) return this.#send(request);
    const hold = ++this.#holds;
    this.#held.set(request, hold);
    scheduler.hold(request.orderKey ?? -hold, bytes, () => {
      if (this.#held.get(request) !== hold) return undefined;
      this.#held.delete(request);
      // The collected frame has just been sent, so the writer is empty.
      this.#send(request);
      return this.writer.take();
    });
  }

  #send(request: LinkRequest): void {
    const id = this.#write(request, this.writer);
    this.inFlight.set(id, request);
    if (request.isLongPoll === true) this.#polls.add(id);
  }

  /** Hands the held requests to the connection, which is about to close. */
  releaseAll(): void {
    this.#scheduler?.releaseAll();
  }

  /** The connection is gone. Returns the requests that were sent on it, and empties the frame. */
  takeSent(): LinkRequest[] {
    const sent = [...this.inFlight.values()];
    this.inFlight.clear();
    this.#polls.clear();
    this.#scheduler = undefined;
    this.writer.take();
    return sent;
  }

  /** Empties the queue. */
  takeUnsent(): LinkRequest[] {
    const unsent = [...this.#urgent, ...this.#held.keys(), ...this.#waiting];
    for (const requests of [this.#urgent, this.#held, this.#waiting]) requests.clear();
    return unsent;
  }
}
