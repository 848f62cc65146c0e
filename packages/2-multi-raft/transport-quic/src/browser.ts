import type { QuicSession } from '@flotilla/quic-transport-ponyfill';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Connection, Transport } from '@flotilla/transport';
import { ConnectionSet } from '@flotilla/transport/multiplex';
import { invalidOption, OwnAbort, PageTransport, transportClosed } from '@flotilla/transport/internal/multiplex';
import { quicAddress } from './address.js';
import { connectSession, openSession } from './dial.js';
import { HandshakePacer } from './handshake-pacer.js';
import { type CheckedOptions, checkedOptions, type QuicTransport, type QuicTransportOptions } from './options.js';
import { PacedSessions } from './paced-sessions.js';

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

/** The part of a page or a worker that is used here. */
interface Page {
  readonly navigator?: { readonly userAgent: string };
  addEventListener(type: 'online', listener: () => void): void;
}

let pacerOfPage: HandshakePacer | undefined;

/** Undefined outside of Chromium, whose throttle the pacer is made for. */
function pagePacer(): HandshakePacer | undefined {
  const page = globalThis as unknown as Page;
  if (pacerOfPage === undefined && page.navigator?.userAgent.includes('Chrome/') === true) {
    const pacer = (pacerOfPage = new HandshakePacer(systemRuntime));
    page.addEventListener('online', () => pacer.networkReturned());
  }
  return pacerOfPage;
}

class BrowserTransport extends PageTransport implements QuicTransport {
  readonly schemes: readonly string[] = ['wt:'];
  readonly certificateHash: undefined = undefined;
  readonly #options: CheckedOptions;
  readonly #sessions: PacedSessions<QuicSession> | undefined;
  readonly #closing = new AbortController();

  constructor(options: CheckedOptions) {
    super(options, new ConnectionSet(options));
    this.#options = options;
    const pacer = pagePacer();
    this.#sessions = pacer && new PacedSessions(options.runtime, pacer, openSession);
  }

  async dial(text: string, options: Parameters<Transport['dial']>[1]): Promise<Connection> {
    const address = quicAddress(text);
    if (address.mode !== 'webtransport')
      throw invalidOption('address', `must begin with wt: in pages, got ${address.url}`);
    const waiting = AbortSignal.any([this.#closing.signal, ...(options.signal ? [options.signal] : [])]);
    if (options.isMember === true) pagePacer()?.expectMember();
    const paced = this.#sessions && (await this.#sessions.begin(address.url, waiting));
    const context = { checked: this.#options, tls: undefined, identity: undefined, probePort: undefined, paced };
    return await this.connections
      .dial(address.url, { ...options, proof: this.#options.proof }, (signal, timeoutMs) =>
        connectSession(address, { ...context, timeoutMs }, signal),
      )
      .finally(paced?.release);
  }

  override close(): Promise<void> {
    this.#closing.abort(new OwnAbort(transportClosed('dialling')));
    return super.close();
  }
}
