import type { Connection, Handshake } from '../transport.js';
import type { PeerProof } from '../proof/peer-proof.js';
import type { MultiplexedConnection } from './connection.js';
import { DialledHello } from './dial-handshake.js';
import { abortError, OwnAbort, transportClosed } from './errors.js';
import { handshakeTimeout } from './hello-exchange.js';
import { IntervalChecks } from './interval-checks.js';
import { LaneChannels } from './lane-channels.js';
import type { MessageSocket } from './message-socket.js';
import type { ConnectionOptions } from './options.js';

/** Options for a dial. */
export interface DialOptions {
  readonly handshake: Handshake;
  readonly signal?: AbortSignal;
  /** The only IP address of the host to connect to (default: any). */
  readonly ip?: string | undefined;
  /** Answers a challenge (default: none, so a challenge fails the dial). */
  readonly proof?: PeerProof | undefined;
}

/** Opens a socket. `timeoutMs` is the time after which the signal fires. */
type Connect = (signal: AbortSignal, timeoutMs: number) => Promise<MessageSocket>;

/**
 * Connecting is slow beyond this share of the handshake timeout. QUIC ends a little early, with an error of its own.
 */
const SLOW_SHARE = 0.9;

/** `DialledConnections` without the code for several channels, which a WebSocket client does not need. */
export class BasicDialledConnections {
  protected readonly options: ConnectionOptions;
  protected readonly open: Set<MultiplexedConnection> = new Set();
  readonly #dials = new Set<AbortController>();
  /** Addresses that may be far away, because connecting was slow. */
  readonly #slowAddresses = new Set<string>();
  protected closed = false;

  constructor(options: ConnectionOptions) {
    const { runtime, keepAlive } = options;
    this.options = { ...options, keepAliveChecks: keepAlive && new IntervalChecks(runtime, keepAlive.intervalMs) };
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
  async dial(address: string, options: DialOptions, connect: Connect): Promise<Connection> {
    const { signal } = options;
    if (this.closed) throw transportClosed(`dialling ${address}`);
    if (signal?.aborted === true) throw abortError(`dialling ${address}`, signal);
    const dial = new AbortController();
    const onAbort = (): void => dial.abort(signal?.reason);
    signal?.addEventListener('abort', onAbort);
    this.#dials.add(dial);
    try {
      return await this.#shakeHands(address, await this.#connect(address, dial, connect), dial, options);
    } finally {
      signal?.removeEventListener('abort', onAbort);
      this.#dials.delete(dial);
    }
  }

  /**
   * TCP, TLS and HTTP take three round trips, and show no progress. So an address that was too slow gets twice the time
   * at its next dial. If that fails too, the address is probably dead, and the dial after it is short again.
   */
  async #connect(address: string, dial: AbortController, connect: Connect): Promise<MessageSocket> {
    const { runtime, limits } = this.options;
    const wasSlow = this.#slowAddresses.delete(address);
    const timeoutMs = (wasSlow ? 2 : 1) * limits.handshakeTimeoutMs;
    const startMs = runtime.now();
    const isSlow = (): boolean => runtime.now() - startMs > SLOW_SHARE * limits.handshakeTimeoutMs;
    const timer = runtime.setTimer(timeoutMs, () => timeOut(dial, address, timeoutMs));
    try {
      const socket = await connectOrAbort(address, dial.signal, (signal) => connect(signal, timeoutMs));
      if (isSlow()) this.#slowAddresses.add(address);
      return socket;
    } catch (error) {
      if (isSlow() && !wasSlow) this.#slowAddresses.add(address);
      throw error;
    } finally {
      timer.cancel();
    }
  }

  async #shakeHands(
    address: string,
    socket: MessageSocket,
    dial: AbortController,
    { handshake, proof }: DialOptions,
  ): Promise<Connection> {
    const { runtime, limits } = this.options;
    const timer = runtime.setTimer(limits.handshakeTimeoutMs, () => timeOut(dial, address, limits.handshakeTimeoutMs));
    let connection: MultiplexedConnection | undefined;
    const ended = (): void => {
      if (connection !== undefined) this.open.delete(connection);
    };
    try {
      const hello = new DialledHello(socket, handshake, this.options, { signal: dial.signal, proof, ended });
      connection = await hello.connection;
      if (connection.isOpen) this.open.add(connection);
      return connection;
    } finally {
      timer.cancel();
    }
  }

  /** Closes all connections gracefully and aborts handshakes and dials. */
  async close(): Promise<void> {
    this.abandonPending(transportClosed('the handshake'));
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

/** The connections that a transport has dialled, including handshakes in progress. */
export class DialledConnections extends BasicDialledConnections {
  constructor(options: ConnectionOptions) {
    super({ ...options, LaneChannels });
  }
}

function timeOut(dial: AbortController, address: string, ms: number): void {
  dial.abort(new OwnAbort(handshakeTimeout(address, ms)));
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
