import { isArrayBuffer } from '@flotilla/errors/internal';
import { microtask, type Runtime, type Timer } from '@flotilla/runtime/internal';
import type { CloseReason, RemoteIdentity, TransportMetrics } from '@flotilla/transport';
import { WAITED_FOR_BYTES } from '@flotilla/transport/internal';
import type { MessageSocket, MessageSocketEvents } from '@flotilla/transport/multiplex';
import { protocolViolated } from '@flotilla/transport/internal/multiplex';
import { CLOSE_BROKEN, CLOSE_NORMAL, closeReason } from './close-codes.js';

/** Polling interval for a full socket, in ms: the web's WebSocket has no event for free space. */
const POLL_MS = 2;

/** The part of the web's WebSocket that is used here. */
export interface WebSocketLike {
  binaryType: string;
  readonly bufferedAmount: number;
  readonly protocol?: string;
  onopen: ((event: never) => void) | null;
  onmessage: ((event: { readonly data: unknown }) => void) | null;
  onerror: ((event: never) => void) | null;
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null;
  send(data: Uint8Array): void;
  close(code?: number, reason?: string): void;
}

/** Messages over an open WebSocket of the web. */
export class BrowserMessageSocket implements MessageSocket {
  readonly remote: RemoteIdentity;
  greetedInMs: number | undefined;
  readonly #socket: WebSocketLike;
  readonly #runtime: Runtime;
  readonly #metrics: TransportMetrics;
  #events: MessageSocketEvents | undefined;
  #early: (() => void)[] = [];
  #over = false;
  #ended = false;
  #pollTimer: Timer | undefined;

  constructor(socket: WebSocketLike, remote: RemoteIdentity, runtime: Runtime, metrics: TransportMetrics) {
    this.remote = remote;
    this.#socket = socket;
    this.#runtime = runtime;
    this.#metrics = metrics;
    socket.binaryType = 'arraybuffer';
    socket.onmessage = (event) => this.#message(event.data);
    socket.onerror = () => {};
    socket.onclose = (event) => this.#closed(closeReason(this.remote.address, event.code, this.#ended));
  }

  attach(events: MessageSocketEvents): void {
    this.#events = events;
    for (const early of this.#early.splice(0)) microtask(early);
  }

  get unsentBytes(): number {
    return this.#socket.bufferedAmount;
  }

  send(message: Uint8Array): void {
    if (this.#over || this.#ended) return;
    this.#socket.send(message);
    if (this.#pollTimer === undefined && this.unsentBytes > WAITED_FOR_BYTES) this.#schedulePoll();
  }

  #schedulePoll(): void {
    this.#pollTimer = this.#runtime.setTimer(POLL_MS, () => {
      this.#pollTimer = undefined;
      if (this.unsentBytes > WAITED_FOR_BYTES) this.#schedulePoll();
      else this.#events?.sent();
    });
  }

  end(): void {
    if (this.#over || this.#ended) return;
    this.#ended = true;
    this.#socket.close(CLOSE_NORMAL);
  }

  destroy(error: Error): void {
    if (this.#over) return;
    this.#socket.close(CLOSE_BROKEN, 'broken');
    microtask(() => this.#closed({ by: 'broken', error }));
  }

  #message(data: unknown): void {
    if (this.#over) return;
    if (this.#events === undefined) {
      this.#early.push(() => this.#message(data));
    } else if (isArrayBuffer(data)) {
      this.#events.message(new Uint8Array(data));
    } else {
      this.#metrics.malformed++;
      this.destroy(protocolViolated(this.remote.address, 'unexpected text message'));
    }
  }

  #closed(reason: CloseReason): void {
    if (this.#over) return;
    if (this.#events === undefined) {
      this.#early.push(() => this.#closed(reason));
      return;
    }
    this.#over = true;
    this.#pollTimer?.cancel();
    this.#events.closed(reason);
  }
}
