import { awaitsRenewal, isFlotillaError, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import type { Connection, Listener, Transport } from '@flotilla/transport';
import { type CertifiedTransport, isSameTls, type TlsFiles } from '../transports/web-socket.js';

/** The codes of TLS for a server whose authority is not in the bundle, as when a new bundle is late. */
const UNKNOWN_AUTHORITY = /^(UNABLE_TO_|SELF_SIGNED_CERT_IN_CHAIN|CERT_SIGNATURE_FAILURE)/;

/** Where a transport's certificates come from. */
export interface TlsSource {
  /** Those that it was created with. */
  readonly first: TlsFiles;
  /** Reads and validates the present ones. */
  readonly read: () => Promise<TlsFiles>;
}

/**
 * A client's transport that reads the files of its certificates before each dial. A server has a `CertificateReloader`.
 */
export class RenewingTransport implements Transport {
  readonly schemes: readonly string[];
  readonly #inner: CertifiedTransport;
  readonly #read: TlsSource['read'];
  #tls: TlsFiles;
  #renewing: Promise<string | undefined> | undefined;

  constructor(inner: CertifiedTransport, { first, read }: TlsSource) {
    this.schemes = inner.schemes;
    this.#inner = inner;
    this.#read = read;
    this.#tls = first;
  }

  listen(...args: Parameters<Transport['listen']>): Promise<Listener> {
    return this.#inner.listen(...args);
  }

  async dial(...args: Parameters<Transport['dial']>): Promise<Connection> {
    this.#renewing ??= this.#renew().finally(() => (this.#renewing = undefined));
    const fault = await this.#renewing;
    try {
      return await this.#inner.dial(...args);
    } catch (error) {
      if (!isFlotillaError(error, 'Unauthorized')) throw error;
      const { reason } = error.details;
      if (fault === undefined && !UNKNOWN_AUTHORITY.test(reason)) throw error;
      const message =
        fault === undefined ? reasonOf(error) : `${reasonOf(error)}; this client's files are not usable: ${fault}`;
      throw awaitsRenewal('certificate', reason, { message, cause: error });
    }
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @returns why the files cannot be used. They may just be being replaced, so the previous certificate is tried */
  async #renew(): Promise<string | undefined> {
    try {
      const tls = await this.#read();
      if (!isSameTls(tls, this.#tls)) this.#inner.reloadTls(tls);
      this.#tls = tls;
      return undefined;
    } catch (error) {
      return reasonOf(toFlotillaError(error));
    }
  }
}
