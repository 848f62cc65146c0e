import type { Timer } from '@flotilla/runtime';
import type { Connection, Handshake } from '../transport.js';
import type { PeerProof } from '../proof/peer-proof.js';
import type { MultiplexedConnection } from './connection.js';
import { DialledHello } from './dial-handshake.js';
import { abortError, OwnAbort, shutdown } from './errors.js';
import { handshakeTimeout } from './hello-exchange.js';
import type { MessageSocket } from './message-socket.js';
import type { ConnectionOptions } from './options.js';

/** Options for a dial. */
export interface DialOptions {
  readonly handshake: Handshake;
  readonly signal?: AbortSignal;
  /** Answers a challenge (default: none, so a challenge fails the dial). */
  readonly proof?: PeerProof | undefined;
}

/** The connections that a transport has dialled, including handshakes in progress. */
export class DialledConnections {
  protected readonly options: ConnectionOptions;
  protected readonly open: Set<MultiplexedConnection> = new Set();
  readonly #dials = new Set<AbortController>();
  /** Addresses whose next dial gets twice the time. TCP, TLS and HTTP take three round trips, and show no progress. */
  readonly #far = new Set<string>();
  protected closed = false;

  constructor(options: ConnectionOptions) {
    this.options = options;
  }

  /** Number of open connections and handshakes. */
  get size(): number {
    return this.open.size + this.#dials.size;
  }

  /**
   * Connects and runs the dialling side of the handshake. Each of the two steps gets the handshake timeout.
   *
   * @param connect Returns the socket, or rejects after its signal fires: the dial was aborted or timed out, or the set
   * was closed.
   * @throws any error of `connect` or of the handshake; Timeout; Aborted; Shutdown
   */
  async dial(
    address: string,
    { handshake, signal, proof }: DialOptions,
    connect: (signal: AbortSignal) => Promise<MessageSocket>,
  ): Promise<Connection> {
    if (this.closed) throw shutdown(`dialling ${address}`);
    if (signal?.aborted === true) throw abortError(`dialling ${address}`, signal);
    const { runtime, limits } = this.options;
    const dial = new AbortController();
    const onAbort = (): void => dial.abort(signal?.reason);
    signal?.addEventListener('abort', onAbort);
    const timeOutIn = (ms: number, isFar: boolean): Timer =>
      runtime.setTimer(ms, () => {
        if (isFar) this.#far.add(address);
        dial.abort(new OwnAbort(handshakeTimeout(address, ms)));
      });
    const mayBeFar = this.#far.delete(address);
    let timer = timeOutIn((mayBeFar ? 2 : 1) * limits.handshakeTimeoutMs, !mayBeFar);
    const startMs = runtime.now();
    this.#dials.add(dial);
    try {
      const socket = await connectOrAbort(address, dial.signal, connect);
      if (runtime.now() - startMs > limits.handshakeTimeoutMs) this.#far.add(address);
      timer.cancel();
      timer = timeOutIn(limits.handshakeTimeoutMs, false);
      let connection: MultiplexedConnection | undefined = undefined;
      let hasEnded = false;
      const ended = (): void => {
        hasEnded = true;
        if (connection !== undefined) this.open.delete(connection);
      };
      connection = await new DialledHello(socket, handshake, this.options, { signal: dial.signal, proof, ended })
        .connection;
      if (!hasEnded) this.open.add(connection);
      return connection;
    } finally {
      timer.cancel();
      signal?.removeEventListener('abort', onAbort);
      this.#dials.delete(dial);
    }
  }

  /** Closes all connections gracefully and aborts handshakes and dials. */
  async close(): Promise<void> {
    this.abandonPending(shutdown('the handshake'));
    await Promise.all([...this.open].map((connection) => connection.close()));
  }

  /** Breaks all connections immediately. */
  destroy(error: Error): void {
    this.abandonPending(error);
    for (const connection of this.open) connection.destroy(error);
  }

  protected abandonPending(error: Error): void {
    this.closed = true;
    for (const dial of this.#dials) dial.abort(new OwnAbort(error));
  }
}

async function connectOrAbort(
  address: string,
  signal: AbortSignal,
  connect: (signal: AbortSignal) => Promise<MessageSocket>,
): Promise<MessageSocket> {
  let socket: MessageSocket;
  try {
    socket = await connect(signal);
  } catch (error) {
    throw signal.aborted ? abortError(`dialling ${address}`, signal) : error;
  }
  if (!signal.aborted) return socket;
  const error = abortError(`dialling ${address}`, signal);
  socket.destroy(error);
  throw error;
}
