import { connect, createServer, type Server, type Socket } from 'node:net';
import { carries, type Direction } from './direction.js';
import { Pipe } from './pipe.js';

/** Options for `LinkProxy`. */
export interface LinkProxyOptions {
  /** The real port of the listening member on the loopback address. */
  readonly port: number;
  /** From the member that connects to the one that listens. */
  readonly there: Direction;
  readonly back: Direction;
}

/** Forwards the connections that one member opens to another. */
export class LinkProxy {
  readonly #options: LinkProxyOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** Connection attempts that stay unanswered, as one of the directions is cut. */
  readonly #unanswered = new Set<Socket>();

  private constructor(options: LinkProxyOptions) {
    this.#options = options;
    this.#server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => this.#dialled(socket));
    const changed = (): void => this.#answer();
    options.there.watchers.add(changed);
    options.back.watchers.add(changed);
  }

  /** Listens on a free port of the loopback address. */
  static async start(options: LinkProxyOptions): Promise<LinkProxy> {
    const proxy = new LinkProxy(options);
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

  #dialled(socket: Socket): void {
    this.#keep(socket);
    this.#unanswered.add(socket);
    socket.once('close', () => this.#unanswered.delete(socket));
    const { there, back } = this.#options;
    if (!carries(there.traffic) || !carries(back.traffic)) there.tally.unansweredDials++;
    this.#answer();
  }

  /** Opening a connection is a round trip, so it requires both directions. */
  #answer(): void {
    const { there, back, port } = this.#options;
    if (!carries(there.traffic) || !carries(back.traffic)) return;
    for (const dialler of this.#unanswered) {
      this.#unanswered.delete(dialler);
      const listener = connect({ port, host: '127.0.0.1', noDelay: true });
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
    const { there, back } = this.#options;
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
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}
