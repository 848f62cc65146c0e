import { type MessageSocket, type MessageSocketEvents, WAITED_FOR_BYTES } from '../multiplex/message-socket.js';
import type { CloseReason, RemoteIdentity } from '../transport.js';
import type { Link } from './link.js';
import type { MemoryNode } from './memory-node.js';

/** Transports the messages of a socket. */
export interface SocketCarrier {
  message(from: MemorySocket, bytes: Uint8Array): void;
  end(from: MemorySocket): void;
  reset(from: MemorySocket): void;
  /** The socket has reported its end, or is about to. */
  closed(socket: MemorySocket): void;
}

/** One end of a connection in the memory network. */
export class MemorySocket implements MessageSocket {
  readonly remote: RemoteIdentity;
  /** The node that this end belongs to. */
  readonly node: MemoryNode;
  /** The link to the other end. */
  readonly link: Link;
  /** Arrival time of the last message sent. Later ones cannot overtake it. */
  lastArrival = 0;
  /** A message was lost, and the other side does not know yet. */
  lossy = false;
  /** A message was lost, so no later one can be delivered. */
  gap = false;
  /** Messages in transit to this end are not delivered. */
  deaf = false;
  /**
   * The network has nothing more to report: the socket has ended, or its node has been notified but has not processed
   * that yet.
   */
  over = false;
  #undeliveredBytes = 0;
  /** A sender may wait for `sent`. */
  #wasFull = false;
  readonly #carrier: SocketCarrier;
  #peer: MemorySocket | undefined;
  #events: MessageSocketEvents | undefined;
  #state: 'open' | 'ended' | 'closed' = 'open';
  /** An end that occurred before anyone attached. */
  #unreported: CloseReason | undefined;

  constructor(node: MemoryNode, link: Link, remote: RemoteIdentity, carrier: SocketCarrier) {
    this.node = node;
    this.link = link;
    this.remote = remote;
    this.#carrier = carrier;
  }

  /** The other end. */
  get peer(): MemorySocket {
    if (this.#peer === undefined) throw new Error('the memory socket is not connected');
    return this.#peer;
  }

  /** Connects two sockets. */
  static join(a: MemorySocket, b: MemorySocket): void {
    a.#peer = b;
    b.#peer = a;
  }

  get unsentBytes(): number {
    const bytes = Math.max(0, this.#undeliveredBytes - this.link.hiddenBytes);
    this.#wasFull ||= bytes > WAITED_FOR_BYTES;
    return bytes;
  }

  /** Whether it has reported its end. */
  get closed(): boolean {
    return this.#state === 'closed';
  }

  attach(events: MessageSocketEvents): void {
    this.#events = events;
    const unreported = this.#unreported;
    this.#unreported = undefined;
    if (unreported !== undefined) this.node.enqueue(() => events.closed(unreported));
  }

  send(message: Uint8Array): void {
    if (this.#state !== 'open') return;
    this.#undeliveredBytes += message.length;
    this.#carrier.message(this, message);
  }

  end(): void {
    if (this.#state !== 'open') return;
    this.#state = 'ended';
    this.#carrier.end(this);
  }

  destroy(error: Error): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.over = true;
    this.node.enqueue(() => this.#report({ by: 'broken', error }));
    this.#carrier.reset(this);
    this.#carrier.closed(this);
  }

  #report(reason: CloseReason): void {
    if (this.#events === undefined) this.#unreported = reason;
    else this.#events.closed(reason);
  }

  /** A message from the other end arrived. */
  receive(message: Uint8Array): void {
    if (this.#state === 'open') this.#events?.message(message);
  }

  /** A message from this end was delivered. */
  taken(bytes: number): void {
    const waited = this.#wasFull;
    this.#wasFull = false;
    this.#undeliveredBytes -= bytes;
    if (waited && this.#state === 'open') this.node.enqueue(() => this.#events?.sent());
  }

  /** Ends the socket and reports that once. */
  close(reason: CloseReason): void {
    if (this.#state === 'closed') return;
    const by = this.#state === 'ended' && reason.by === 'remote' ? 'local' : reason.by;
    this.#state = 'closed';
    this.over = true;
    this.#carrier.closed(this);
    this.#report({ by, error: reason.error });
  }
}
