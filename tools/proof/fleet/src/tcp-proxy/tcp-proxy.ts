import { connect, createServer, type Server, type Socket } from 'node:net';
import { carries, Direction } from './direction.js';
import { Pipe } from './pipe.js';

/** Options for `TcpProxy`. */
interface TcpProxyOptions {
  /** The port on the loopback address that connections are forwarded to. It can also be set later. */
  readonly target?: number;
  /** From the side that connects to the one that listens. Several proxies may share a direction. */
  readonly there?: Direction;
  readonly back?: Direction;
}

/** Forwards connections on loopback, and can delay, throttle, hold or lose their bytes in each direction. */
export class TcpProxy implements AsyncDisposable {
  target: number;
  readonly #directions: { readonly there: Direction; readonly back: Direction };
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Connection attempts that stay unanswered, as one of the directions is cut. */
  readonly #unanswered = new Set<Socket>();

  private constructor({ target = 0, there = new Direction(), back = new Direction() }: TcpProxyOptions) {
    this.target = target;
    this.#directions = { there, back };
    this.#server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => this.#dialled(socket));
    const changed = (): void => this.#answer();
    there.watchers.add(changed);
    back.watchers.add(changed);
  }

  /** Listens on a free port of the loopback address. */
  static async start(options: TcpProxyOptions = {}): Promise<TcpProxy> {
    const proxy = new TcpProxy(options);
    await new Promise<void>((resolve, reject) => {
      proxy.#server.once('error', reject);
      proxy.#server.listen(0, '127.0.0.1', () => resolve());
    });
    return proxy;
  }

  /** The port on which it listens. */
  get port(): number {
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('the proxy is not listening');
    return address.port;
  }

  /** Sets the delay, and the bandwidth of each connection in each direction. */
  setSpeed({ roundTripMs, mbit }: { readonly roundTripMs: number; readonly mbit: number }): void {
    const { there, back } = this.#directions;
    there.traffic = back.traffic = { kind: 'slow', latencyMs: roundTripMs / 2, bytesPerSecond: mbit * 125_000 };
  }

  #dialled(socket: Socket): void {
    this.#keep(socket);
    this.#unanswered.add(socket);
    socket.once('close', () => this.#unanswered.delete(socket));
    const { there, back } = this.#directions;
    if (!carries(there.traffic) || !carries(back.traffic)) there.tally.unansweredDials++;
    this.#answer();
  }

  /** Opening a connection is a round trip, so it requires both directions. */
  #answer(): void {
    const { there, back } = this.#directions;
    if (!carries(there.traffic) || !carries(back.traffic)) return;
    for (const dialler of this.#unanswered) {
      this.#unanswered.delete(dialler);
      const listener = connect({ port: this.target, host: '127.0.0.1', noDelay: true });
      this.#keep(listener);
      const refused = (): void => void dialler.destroy();
      listener.once('close', refused);
      listener.once('connect', () => {
        listener.off('close', refused);
        if (dialler.destroyed) listener.destroy();
        else this.#join(dialler, listener);
      });
    }
  }

  #join(dialler: Socket, listener: Socket): void {
    const reset = (): void => {
      dialler.resetAndDestroy();
      listener.resetAndDestroy();
    };
    const { there, back } = this.#directions;
    new Pipe(dialler, listener, there, reset);
    new Pipe(listener, dialler, back, reset);
    dialler.resume();
  }

  #keep(socket: Socket): void {
    this.#sockets.add(socket);
    socket.on('close', () => this.#sockets.delete(socket));
    // The other end notices the failure when the connection closes.
    socket.on('error', () => undefined);
  }

  /** Resets all connections and stops listening. */
  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}
