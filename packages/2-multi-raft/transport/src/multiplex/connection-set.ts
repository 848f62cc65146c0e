import type { ProofVerifier } from '../proof/peer-proof.js';
import type { Connection, Handshake } from '../transport.js';
import { AcceptedHello } from './accept-handshake.js';
import { type CarrierOptions, KEEP_ALIVE_DEFAULT, multiplexOptions } from './carrier-options.js';
import type { MultiplexedConnection } from './connection.js';
import { DialledConnections } from './dialled-connections.js';
import { tooMany, transportClosed } from './errors.js';
import { IncomingRequests } from './incoming-requests.js';
import type { MessageSocket } from './message-socket.js';
import type { MultiplexOptions } from './options.js';
import { StallDetector } from './stall-detector.js';
import { StreamLane } from './stream-lane.js';

/** Options for an accepted socket. */
export interface AcceptOptions {
  readonly handshake: Handshake;
  /** Time limit for the handshake, in ms (default: `limits.handshakeTimeoutMs`). */
  readonly timeoutMs?: number;
  /** Challenges the dialler, whose identity is otherwise unknown. Undefined: no challenge. */
  readonly proofs?: ProofVerifier | undefined;
  accept(connection: Connection): void;
  /** Called when the dialler is known: just before `accept`, or for an anonymous one when it is admitted. */
  readonly verified?: (() => void) | undefined;
}

/** The connections of a listener or a transport, with all lanes, including handshakes in progress. */
export class ConnectionSet extends DialledConnections {
  readonly #pending = new Set<AcceptedHello>();
  /** Accepted sockets that have not ended. Dialled ones do not count against `connectionsMax`. */
  #accepted = 0;
  readonly #acceptedEnded = (connection: MultiplexedConnection): void => {
    this.#accepted--;
    this.open.delete(connection);
  };

  /** @throws {FlotillaError} InvalidConfig */
  constructor(options: CarrierOptions | MultiplexOptions = {}) {
    const complete = 'metrics' in options ? options : multiplexOptions(options, KEEP_ALIVE_DEFAULT);
    super({ ...complete, parts: { StreamLane, IncomingRequests, StallDetector } });
  }

  override get size(): number {
    return super.size + this.#pending.size;
  }

  /** Whether `limits.connectionsMax` leaves room to accept another socket. Counts a refusal if it does not. */
  admits(): boolean {
    if (this.#accepted < this.options.limits.connectionsMax) return true;
    this.options.metrics.connectionsRefused++;
    return false;
  }

  /** Runs the accepting side of the handshake on a new socket. Destroys the socket if the set is full or closed. */
  accept(socket: MessageSocket, accepting: AcceptOptions): void {
    if (this.closed) return socket.destroy(transportClosed('accepting'));
    const { limits } = this.options;
    if (!this.admits()) return socket.destroy(tooMany('connections', limits.connectionsMax));
    this.#accepted++;
    const pending = new AcceptedHello(socket, accepting.handshake, this.options, {
      timeoutMs: accepting.timeoutMs ?? limits.handshakeTimeoutMs,
      proofs: accepting.proofs,
      verified: accepting.verified,
      accept: (accepted) => {
        this.#pending.delete(pending);
        this.open.add(accepted);
        accepting.accept(accepted);
      },
      ended: this.#acceptedEnded,
      failed: () => {
        this.#accepted--;
        this.#pending.delete(pending);
      },
    });
    this.#pending.add(pending);
  }

  protected override abandonPending(error: Error): void {
    super.abandonPending(error);
    for (const pending of this.#pending) pending.abandon(error);
  }
}
