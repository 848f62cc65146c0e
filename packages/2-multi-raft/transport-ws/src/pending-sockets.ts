import type { Socket } from 'node:net';
import type { Timer } from '@flotilla/runtime';
import { unprovenMax } from '@flotilla/transport/internal';
import type { MultiplexOptions } from '@flotilla/transport/multiplex';

interface PendingSocket {
  readonly socket: Socket;
  readonly deadline: Timer;
  /** Between two plain HTTP requests. */
  readonly isIdle: boolean;
}

/**
 * Sockets whose handshake is not finished, from the first byte of TLS to the end of the hello. Each step has a
 * deadline, and their number is limited. If there are too many, the oldest one is dropped, so that silent sockets
 * cannot keep others out.
 */
export class PendingSockets {
  readonly #options: MultiplexOptions;
  readonly #expired: (socket: Socket) => void;
  /** By remote address and port, in order of arrival: TLS uses another object for the same socket. */
  readonly #pending = new Map<string, PendingSocket>();
  readonly #watched = new WeakSet<Socket>();

  constructor(options: MultiplexOptions, expired: (socket: Socket) => void) {
    this.#options = options;
    this.#expired = expired;
  }

  /** Adds a socket that begins TLS and HTTP, or the hellos. */
  add(socket: Socket): void {
    this.#add(socket, this.#options.limits.handshakeTimeoutMs, false);
  }

  /** Adds a socket whose plain HTTP request was answered. It may wait this long for the next one. */
  addIdle(socket: Socket, ms: number): void {
    this.#add(socket, ms, true);
  }

  #add(socket: Socket, ms: number, isIdle: boolean): void {
    if (socket.destroyed) return;
    const key = keyOf(socket);
    const { runtime, limits } = this.#options;
    this.remove(socket, key);
    this.#pending.set(key, { socket, isIdle, deadline: runtime.setTimer(ms, () => this.#drop(key)) });
    if (!this.#watched.has(socket)) socket.once('close', () => this.remove(socket, key));
    this.#watched.add(socket);
    if (this.#pending.size > unprovenMax(limits)) this.dropOldest();
  }

  /** Destroys the oldest socket. Returns false if there is none. */
  dropOldest(): boolean {
    const [oldest] = this.#pending.keys();
    if (oldest !== undefined) this.#drop(oldest);
    return oldest !== undefined;
  }

  #drop(key: string): void {
    const pending = this.#pending.get(key);
    if (pending === undefined) return;
    this.remove(pending.socket, key);
    if (!pending.isIdle) this.#expired(pending.socket);
    pending.socket.destroy();
  }

  /** Removes a socket that has finished its handshake or ended. */
  remove(socket: Pick<Socket, 'remoteAddress' | 'remotePort'>, key: string = keyOf(socket)): void {
    this.#pending.get(key)?.deadline.cancel();
    this.#pending.delete(key);
  }

  /** Destroys all sockets. */
  close(): void {
    for (const [key, { socket }] of this.#pending) {
      this.remove(socket, key);
      socket.destroy();
    }
  }
}

function keyOf(socket: Pick<Socket, 'remoteAddress' | 'remotePort'>): string {
  return `${socket.remoteAddress} ${socket.remotePort}`;
}
