import { TcpProxy } from '@flotilla/fleet';

/** Routes URLs on loopback through proxies that delay all bytes. The handshake of TCP is not delayed. */
export class LongLinks implements AsyncDisposable {
  readonly #roundTripMs: number;
  readonly #proxies = new Map<string, TcpProxy>();

  constructor(roundTripMs: number) {
    this.#roundTripMs = roundTripMs;
  }

  /** Opens a proxy to each URL. Resolves to their URLs. */
  async open(urls: readonly string[]): Promise<string[]> {
    for (const url of urls) {
      const proxy = await TcpProxy.start({ target: Number(new URL(url).port) });
      proxy.setSpeed({ roundTripMs: this.#roundTripMs, mbit: Infinity });
      this.#proxies.set(url, proxy);
    }
    return urls.map(this.route);
  }

  /** The proxy of a URL. No connection may go around the delay, so another URL is an error. */
  readonly route = (url: string): string => {
    const proxy = this.#proxies.get(url);
    if (proxy === undefined) throw new Error(`there is no proxy for ${url}`);
    return `${new URL(url).protocol}//127.0.0.1:${proxy.port}`;
  };

  async [Symbol.asyncDispose](): Promise<void> {
    for (const proxy of this.#proxies.values()) await proxy[Symbol.asyncDispose]();
  }
}
