import {
  listen,
  type PeerAddress,
  type QuicListener as SessionListener,
  type QuicSession,
} from '@flotilla/quic-transport-ponyfill';
import { isLoopbackAddress, type Listener, type ProofVerifier, type RemoteIdentity } from '@flotilla/transport';
import {
  Acceptor,
  type ListenOptions,
  peerAddress,
  reportRefusal,
  unprovenMax,
  withPort,
} from '@flotilla/transport/internal';
import { asError, invalidOption } from '@flotilla/transport/internal/multiplex';
import { ALPN, type QuicAddress, WEB_TRANSPORT_PATH } from './address.js';
import { CloseCode } from './close-codes.js';
import { type CheckedOptions, sessionLimits } from './options.js';
import { sessionError } from './session-errors.js';
import { SessionSocket } from './session-socket.js';
import { peerIdentity, type TlsMaterial } from './tls.js';

/** Time between attempts to bind a port again, in ms. */
const REBIND_MS = 200;

/** Options for `QuicListener.listen`. */
export interface ListenerOptions {
  readonly checked: CheckedOptions;
  readonly tls: TlsMaterial;
  readonly listening: ListenOptions;
  /** Called once, when it has stopped. */
  stopped(listener: QuicListener): void;
}

/** Accepts QUIC connections on a UDP port and delivers those whose handshake succeeds. */
export class QuicListener implements Listener {
  readonly #address: QuicAddress;
  readonly #options: ListenerOptions;
  #connections: Acceptor;
  /** Sessions whose hello is not verified yet, in order of arrival. */
  readonly #unproven = new Set<QuicSession>();
  #sessions: SessionListener;
  readonly #boundAddress: string;
  #tls: TlsMaterial;
  /** The port is briefly released to be bound again with new certificates. */
  #rebinding: Promise<void> = Promise.resolve();
  #closing: Promise<void> | undefined;

  private constructor(address: QuicAddress, options: ListenerOptions, sessions: SessionListener) {
    this.#address = address;
    this.#options = options;
    this.#tls = options.tls;
    this.#sessions = sessions;
    this.#boundAddress = withPort(address.parsed, sessions.address.port);
    this.#connections = new Acceptor(options.checked, options.listening);
    void this.#acceptEach(sessions);
  }

  /** Binds the port and starts listening. @throws {FlotillaError} AddressInUse, InvalidConfig */
  static async listen(address: QuicAddress, options: ListenerOptions): Promise<QuicListener> {
    const sessions = await bind(address, address.port, options.checked, options.tls);
    // On `quic:`, TLS keeps all others out if it requires certificates.
    const admitsVisitors = address.mode === 'webtransport' || !options.tls.clientCertificatesRequired;
    if (admitsVisitors && sessions.mayMisdeliver === true) {
      const problem =
        `${withPort(address.parsed, sessions.address.port)} may send replies for a client that has just left to one that has just come. ` +
        'Use wss:, or run the server on Linux, and on Deno with --allow-net for all hosts and --allow-sys=networkInterfaces';
      if (!isLoopbackAddress(sessions.address.hostname)) {
        await sessions.close();
        throw invalidOption('address', problem);
      }
      options.checked.warn(problem);
    }
    return new QuicListener(address, options, sessions);
  }

  get address(): string {
    return this.#boundAddress;
  }

  async #acceptEach(sessions: SessionListener): Promise<void> {
    try {
      for await (const session of sessions) {
        // A session that ends at once is handled by its socket.
        session.closed.catch(() => {});
        try {
          this.#accept(session);
        } catch (error) {
          this.#refuse(session, CloseCode.BROKEN, asError(error).message);
        }
      }
    } catch (error) {
      this.#reportFailure(error);
    }
  }

  #accept(session: QuicSession): void {
    if (!this.#connections.admits()) return this.#refuse(session, CloseCode.FULL, 'full');
    const { runtime, metrics } = this.#options.checked;
    const remote: RemoteIdentity = {
      address: addressOf(this.#address, session.remoteAddress),
      tls: peerIdentity(session),
      loopback: isLoopbackAddress(session.remoteAddress?.hostname ?? ''),
    };
    const forget = (): void => void this.#unproven.delete(session);
    this.#unproven.add(session);
    session.closed.then(forget, forget);
    this.#evictOldest();
    const socket = new SessionSocket(session, { side: 'accepted', remote, runtime, metrics });
    this.#connections.add(socket, this.#proofs, forget);
  }

  /** Closes the oldest unproven session if there are too many, so that silent peers cannot keep others out. */
  #evictOldest(): void {
    const [oldest] = this.#unproven;
    if (oldest === undefined || this.#unproven.size <= unprovenMax(this.#options.checked.limits)) return;
    this.#unproven.delete(oldest);
    this.#refuse(oldest, CloseCode.BROKEN, 'the handshake took too long');
  }

  /** Browsers have no client certificates, so diallers must prove that they have one. */
  get #proofs(): ProofVerifier | undefined {
    const isPages = this.#address.mode === 'webtransport' && this.#tls.clientCertificatesRequired;
    return isPages ? this.#options.checked.proofs : undefined;
  }

  #reportFailure(error: unknown): void {
    this.#options.checked.observe({ type: 'listener-failed', address: this.#boundAddress, error: asError(error) });
  }

  #refuse(session: QuicSession, closeCode: number, reason: string): void {
    reportRefusal(this.#options.checked, addressOf(this.#address, session.remoteAddress), reason);
    session.close({ closeCode, reason });
  }

  /**
   * Uses new certificates. QUIC implementations cannot replace those of a bound port. The port is therefore bound
   * again, and connections are closed gracefully, so that the other sides reconnect.
   */
  reloadTls(tls: TlsMaterial): void {
    if (sameMaterial(this.#tls, tls)) return;
    this.#tls = tls;
    this.#rebinding = this.#rebinding.then(() => this.#rebind(tls));
  }

  async #rebind(tls: TlsMaterial): Promise<void> {
    if (this.#closing !== undefined || tls !== this.#tls) return;
    const { checked, listening } = this.#options;
    const port = this.#sessions.address.port;
    // If the old endpoint fails to close, binding is still retried until it succeeds.
    await this.#leavePort().catch((error: unknown) => this.#reportFailure(error));
    this.#connections = new Acceptor(checked, listening);
    let reported = '';
    while (this.#closing === undefined) {
      try {
        this.#sessions = await bind(this.#address, port, checked, tls);
        void this.#acceptEach(this.#sessions);
        return;
      } catch (thrown) {
        const error = asError(thrown);
        // Retry until it succeeds, but report the same error only once.
        if (error.message !== reported) this.#reportFailure(error);
        reported = error.message;
        await new Promise<void>((resolve) => checked.runtime.setTimer(REBIND_MS, resolve));
      }
    }
  }

  async #leavePort(): Promise<void> {
    await this.#connections.close();
    await this.#sessions.close({ closeCode: CloseCode.NORMAL, reason: '' });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#rebinding;
    await this.#leavePort();
    this.#options.stopped(this);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function sameMaterial(a: TlsMaterial, b: TlsMaterial): boolean {
  return a.ca === b.ca && a.cert === b.cert && a.key === b.key;
}

async function bind(
  address: QuicAddress,
  port: number,
  checked: CheckedOptions,
  tls: TlsMaterial,
): Promise<SessionListener> {
  const clientAuth = address.mode === 'quic' && tls.clientCertificatesRequired ? 'require' : 'none';
  try {
    return await listen({
      ...sessionLimits(checked),
      mode: address.mode,
      hostname: address.parsed.host,
      port,
      ...(address.mode === 'quic'
        ? { alpn: ALPN }
        : {
            allowedOrigins: ['*'],
            accept: ({ origin }) => origin === undefined || checked.allowsOrigin(origin),
            paths: [WEB_TRANSPORT_PATH],
          }),
      tls: { ca: tls.ca, cert: tls.cert, key: tls.key, clientAuth },
      backend: checked.backend,
      onRefused: ({ remoteAddress, error }) =>
        reportRefusal(checked, addressOf(address, remoteAddress), asError(error).message),
      maxSessions: checked.limits.connectionsMax + unprovenMax(checked.limits),
    });
  } catch (error) {
    throw sessionError(address.url, error);
  }
}

function addressOf(listener: QuicAddress, peer: PeerAddress | undefined): string {
  return peerAddress(listener.parsed.scheme, peer?.hostname, peer?.port);
}
