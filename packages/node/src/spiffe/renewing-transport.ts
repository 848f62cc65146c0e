import type { Runtime, Timer } from '@flotilla/runtime';
import type { Connection, Listener, Transport } from '@flotilla/transport';
import { type CertifiedTransport, isSameTls, type TlsFiles } from '../transports/web-socket.js';

/** How often the files of an SVID are read by a side that listens (ms). */
export const SVID_RELOAD_MS = 1_000;

/** Where a transport's certificates come from. */
export interface TlsSource {
  /** Those that it was created with. */
  readonly first: TlsFiles;
  /** Reads and validates the present ones. */
  readonly read: () => Promise<TlsFiles>;
}

/**
 * A transport that follows the files of its certificates: before each dial, and periodically once it listens. It is for
 * programs without a server, which has a `CertificateReloader`.
 */
export class RenewingTransport implements Transport {
  readonly schemes: readonly string[];
  readonly #inner: CertifiedTransport;
  readonly #runtime: Runtime;
  readonly #read: TlsSource['read'];
  #tls: TlsFiles;
  #renewing: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(inner: CertifiedTransport, { first, read }: TlsSource, runtime: Runtime) {
    this.schemes = inner.schemes;
    this.#inner = inner;
    this.#runtime = runtime;
    this.#read = read;
    this.#tls = first;
  }

  async listen(...args: Parameters<Transport['listen']>): Promise<Listener> {
    const listener = await this.#inner.listen(...args);
    if (this.#timer === undefined) this.#poll();
    return listener;
  }

  async dial(...args: Parameters<Transport['dial']>): Promise<Connection> {
    await this.#renew();
    return await this.#inner.dial(...args);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    return this.#inner.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #poll(): void {
    if (this.#isClosed) return;
    this.#timer = this.#runtime.setTimer(SVID_RELOAD_MS, () => void this.#renew().then(() => this.#poll()));
  }

  #renew(): Promise<void> {
    this.#renewing ??= this.#read()
      .then((tls) => {
        if (!isSameTls(tls, this.#tls)) this.#inner.reloadTls(tls);
        this.#tls = tls;
      })
      // Most likely the files are being replaced. The previous certificate serves until the next look.
      .catch(() => undefined)
      .finally(() => (this.#renewing = undefined));
    return this.#renewing;
  }
}
