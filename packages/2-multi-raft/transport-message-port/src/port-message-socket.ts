import { connectionClosed, isArrayBuffer } from '@flotilla/errors/internal';
import { microtask } from '@flotilla/runtime/internal';
import type { CloseReason, RemoteIdentity, TransportMetrics } from '@flotilla/transport';
import { WAITED_FOR_BYTES } from '@flotilla/transport/internal';
import type { MessageSocket, MessageSocketEvents } from '@flotilla/transport/multiplex';
import { MESSAGE_BYTES_MAX, protocolViolated } from '@flotilla/transport/internal/multiplex';
import type { PortLike, PortMessage } from './port.js';

/**
 * What is sent over a port in addition to messages, which are ArrayBuffers. A number acknowledges the bytes read since
 * the last one, because ports have no back-pressure. A text reports the end of the connection.
 */
const END = 'end';
const ENDED = 'ended';
const RESET = 'reset';

/** Messages over one port. */
export class PortMessageSocket implements MessageSocket {
  readonly remote: RemoteIdentity;
  readonly #port: PortLike;
  readonly #metrics: TransportMetrics;
  #events: MessageSocketEvents | undefined;
  /** An end that occurred before anyone attached. */
  #unreported: CloseReason | undefined;
  #state: 'open' | 'ended' | 'closed' = 'open';
  #unsentBytes = 0;
  #takenBytes = 0;

  constructor(port: PortLike, remote: RemoteIdentity, metrics: TransportMetrics) {
    this.remote = remote;
    this.#port = port;
    this.#metrics = metrics;
    port.addEventListener?.('close', () => this.#lost());
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  attach(events: MessageSocketEvents): void {
    this.#events = events;
    // A port keeps messages until it has a listener.
    this.#port.onmessage ??= ({ data }: PortMessage) => this.#receive(data);
    const unreported = this.#unreported;
    this.#unreported = undefined;
    if (unreported !== undefined) microtask(() => this.#events?.closed(unreported));
  }

  send(message: Uint8Array): void {
    if (this.#state !== 'open') return;
    this.#unsentBytes += message.length;
    // Copy the message, which may be a view of a larger buffer. The copy is then transferred without another copy.
    const { buffer } = message.slice();
    this.#port.postMessage(buffer, [buffer]);
  }

  end(): void {
    if (this.#state !== 'open') return;
    this.#state = 'ended';
    this.#port.postMessage(END);
  }

  destroy(error: Error): void {
    if (this.#state === 'closed') return;
    this.#port.postMessage(RESET);
    this.#close({ by: 'broken', error });
  }

  #receive(data: unknown): void {
    if (this.#state === 'closed') return;
    if (isArrayBuffer(data) && data.byteLength <= MESSAGE_BYTES_MAX) return this.#message(new Uint8Array(data));
    if (typeof data === 'number' && data > 0 && data <= this.#unsentBytes) return this.#acknowledged(data);
    if (data === RESET) return this.#lost();
    if (data === ENDED && this.#state === 'ended') return this.#close({ by: 'local', error: undefined });
    if (data === END) {
      const by = this.#state === 'ended' ? 'local' : 'remote';
      this.#port.postMessage(ENDED);
      return this.#close({ by, error: undefined });
    }
    this.#metrics.malformed++;
    this.destroy(protocolViolated(this.remote.address, `unexpected port message of type ${typeof data}`));
  }

  #message(message: Uint8Array): void {
    if (this.#takenBytes === 0) microtask(() => this.#acknowledge());
    this.#takenBytes += message.length;
    if (this.#state === 'open') this.#events?.message(message);
  }

  /** Acknowledges everything that was read in this turn. */
  #acknowledge(): void {
    if (this.#state === 'closed') return;
    this.#port.postMessage(this.#takenBytes);
    this.#takenBytes = 0;
  }

  #acknowledged(bytes: number): void {
    const waited = this.#unsentBytes > WAITED_FOR_BYTES;
    this.#unsentBytes -= bytes;
    if (waited && this.#state === 'open') this.#events?.sent();
  }

  #lost(): void {
    this.#close({
      by: 'broken',
      error: connectionClosed(
        this.remote.address,
        `the connection with ${this.remote.address} broke: the other end of the port was closed`,
      ),
    });
  }

  #close(reason: CloseReason): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    // Deferred, because a port may drop messages posted just before it is closed, and callbacks must not happen during
    // a call.
    microtask(() => {
      this.#port.close();
      if (this.#events === undefined) this.#unreported = reason;
      else this.#events.closed(reason);
    });
  }
}
