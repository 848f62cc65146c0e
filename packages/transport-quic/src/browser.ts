import type { Connection } from '@flotilla/transport';
import { ConnectionSet, type DialOptions } from '@flotilla/transport/multiplex';
import { invalidOption, PageTransport } from '@flotilla/transport/internal/multiplex';
import { quicAddress } from './address.js';
import { connectSession } from './dial.js';
import { type CheckedOptions, checkedOptions, type QuicTransport, type QuicTransportOptions } from './options.js';

export type { CertificateHashes, QuicTls, QuicTransport, QuicTransportOptions } from './options.js';

/**
 * Creates a transport that dials `wt:` with the browser's WebTransport, for pages and workers. It cannot listen. It
 * trusts the browser's authorities, or `serverCertificateHashes`.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function quicTransport(options: QuicTransportOptions = {}): QuicTransport {
  const given = (['tls', 'authority'] as const).find((name) => options[name] !== undefined);
  if (given !== undefined) throw invalidOption(given, 'must be omitted in pages: the browser manages certificates');
  return new BrowserTransport(checkedOptions(options));
}

class BrowserTransport extends PageTransport implements QuicTransport {
  readonly schemes: readonly string[] = ['wt:'];
  readonly certificateHash: undefined = undefined;
  readonly #options: CheckedOptions;

  constructor(options: CheckedOptions) {
    super(options, new ConnectionSet(options));
    this.#options = options;
  }

  async dial(text: string, options: DialOptions): Promise<Connection> {
    const address = quicAddress(text);
    if (address.mode !== 'webtransport')
      throw invalidOption('address', `must begin with wt: in pages, got ${address.url}`);
    return this.connections.dial(address.url, { ...options, proof: this.#options.proof }, (signal, timeoutMs) =>
      connectSession(
        address,
        { checked: this.#options, timeoutMs, tls: undefined, identity: undefined, probePort: undefined },
        signal,
      ),
    );
  }
}
