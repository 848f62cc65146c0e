import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

/** Proxies on loopback that delay all bytes. The handshake of TCP is not delayed. */
export class LongLinks implements Disposable {
  readonly #roundTripMs: number;
  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #proxies = new Map<string, string>();

  constructor(roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
  }

  /** Opens a proxy to each URL. Resolves to their URLs. */
  open(urls: readonly string[]): Promise<string[]> {
    return Promise.all(urls.map((url) => this.#open(url)));
  }

  async #open(url: string): Promise<string> {
    const { protocol, hostname: host, port } = new URL(url);
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host, port: Number(port), noDelay: true });
      this.#carry(near, far);
      this.#carry(far, near);
    });
    this.#servers.push(server.listen(0, host));
    await once(server, 'listening');
    const proxy = `${protocol}//${host}:${(server.address() as AddressInfo).port}`;
    this.#proxies.set(url, proxy);
    return proxy;
  }

  /** The proxy of a URL. No connection may go around the delay, so another URL is an error. */
  readonly route = (url: string): string => {
    const proxy = this.#proxies.get(url);
    if (proxy === undefined) throw new Error(`there is no proxy for ${url}`);
    return proxy;
  };

  /** Timers of equal length fire in their order, so the bytes keep theirs. */
  #carry(from: Socket, to: Socket): void {
    const oneWayMs = this.#roundTripMs / 2;
    this.#sockets.add(from);
    from.on('data', (bytes) => setTimeout(() => to.write(bytes), oneWayMs));
    // `close` follows.
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      setTimeout(() => to.end(), oneWayMs);
    });
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}
