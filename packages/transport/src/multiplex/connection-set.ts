import type { ProofVerifier } from '../proof/peer-proof.js';
import type { Connection, Handshake } from '../transport.js';
import { AcceptedHello } from './accept-handshake.js';
import type { MultiplexedConnection } from './connection.js';
import { DialledConnections } from './dialled-connections.js';
import { shutdown } from './errors.js';
import { IncomingRequests } from './incoming-requests.js';
import type { MessageSocket } from './message-socket.js';
import type { MultiplexOptions } from './options.js';
import { StreamLane } from './stream-lane.js';

/** Options for an accepted socket. */
export interface AcceptOptions {
  readonly handshake: Handshake;
  /** Time limit for the handshake, in ms. */
  readonly timeoutMs: number;
  /** Challenges the dialler, whose identity is otherwise unknown. Undefined: no challenge. */
  readonly proofs?: ProofVerifier | undefined;
  accept(connection: Connection): void;
  /** Called when the dialler is known: just before `accept`, or for an anonymous one when it is admitted. */
  readonly verified?: (() => void) | undefined;
}

/** The connections of a listener or a transport, with all lanes, including handshakes in progress. */
export class ConnectionSet extends DialledConnections {
  readonly #pending = new Set<AcceptedHello>();

  constructor(options: MultiplexOptions) {
    super({ ...options, parts: { StreamLane, IncomingRequests } });
  }

  override get size(): number {
    return super.size + this.#pending.size;
  }

  /** Runs the accepting side of the handshake on a new socket. */
  accept(socket: MessageSocket, accepting: AcceptOptions): void {
    if (this.closed) return socket.destroy(shutdown('accepting'));
    let connection: MultiplexedConnection | undefined;
    const pending = new AcceptedHello(socket, accepting.handshake, this.options, {
      timeoutMs: accepting.timeoutMs,
      proofs: accepting.proofs,
      verified: accepting.verified,
      accept: (accepted) => {
        connection = accepted;
        this.#pending.delete(pending);
        this.open.add(accepted);
        accepting.accept(accepted);
      },
      ended: () => {
        this.#pending.delete(pending);
        if (connection !== undefined) this.open.delete(connection);
      },
    });
    this.#pending.add(pending);
  }

  protected override abandonPending(error: Error): void {
    super.abandonPending(error);
    for (const pending of this.#pending) pending.abandon(error);
  }
}
