import { addressInUse, type FlotillaError } from '@flotilla/errors/internal';
import type { ProofVerifier } from '../proof/peer-proof.js';
import type { Transport, TransportLimits } from '../transport.js';
import { invalidOption } from './carrier-options.js';
import { ConnectionSet } from './connection-set.js';
import { unauthorizedPeer } from './errors.js';
import type { MessageSocket } from './message-socket.js';
import type { MultiplexOptions } from './options.js';

export type ListenOptions = Parameters<Transport['listen']>[1];

/** The connections of one listener. */
export class Acceptor extends ConnectionSet {
  readonly #listening: ListenOptions;

  constructor(options: MultiplexOptions, listening: ListenOptions) {
    super(options);
    this.#listening = listening;
  }

  /** Runs the handshake and delivers the connection. `verified` is called once the dialler is known. */
  add(socket: MessageSocket, proofs?: ProofVerifier, verified?: () => void): void {
    this.accept(socket, {
      handshake: this.#listening.handshake,
      proofs,
      verified,
      accept: (connection) => this.#listening.accept(connection),
    });
  }
}

/** Maximum number of peers of one listener whose handshake is not finished, or that are not admitted yet. */
export function unprovenMax({ connectionsMax }: TransportLimits): number {
  return Math.max(64, Math.ceil(connectionsMax / 4));
}

/** Reports a peer that was refused before its hello. */
export function reportRefusal({ metrics, observe }: MultiplexOptions, address: string, reason: string): void {
  metrics.handshakesFailed++;
  observe({ type: 'handshake-failed', side: 'accepted', address, error: unauthorizedPeer(address, reason) });
}

/** The address of an accepted peer. An IPv4 address that is mapped to IPv6 is written as IPv4. */
export function peerAddress(scheme: string, hostname: string = 'unknown', port: number = 0): string {
  const ip = hostname.replace(/^::ffff:(?=\d+\.)/i, '');
  return `${scheme}//${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
}

export function bindFailed(url: string, cause: Error, isInUse: boolean): FlotillaError {
  if (!isInUse) return invalidOption('listen', `cannot bind ${url}: ${cause.message}`, cause);
  return addressInUse(url, `${url} is in use by another process; choose another port, or 0 for a free one`, { cause });
}
