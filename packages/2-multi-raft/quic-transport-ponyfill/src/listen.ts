import {
  checkAuthorityIsSet,
  checkedAlpn,
  DEFAULT_ALPN,
  stackStreams,
  type WholeLimits,
  wholeLimits,
} from './defaults.js';
import { reasonOf, whenAborted, withDeadline } from './native/cancellation.js';
import { invalidArgument, QuicError } from './errors.js';
import type { ProofContext } from './framing/proof.js';
import type { Http3Server } from './http3/index.js';
import type { QuicListener } from './listener.js';
import { Mailbox } from './native/mailbox.js';
import type { NativeListener, NativeSession } from './native/native-session.js';
import { selectBackend } from './native/select-backend.js';
import type { ListenOptions } from './options.js';
import type { CloseInfo, PeerAddress, PeerCertificate, QuicSession, SessionRequest } from './session.js';
import { BareCore } from './session/bare-core.js';
import { closeInfo, quicClose } from './session/ending.js';
import { FramedCore } from './session/framed-core.js';
import type { HelloSide } from './session/hello.js';
import type { SessionCore } from './session/session-core.js';
import { UnprovenConnections } from './session/unproven-connections.js';
import { WebSession } from './session/web-session.js';

/** The share of a listener's sessions whose handshake may be unfinished. With a low limit, slightly more. */
const UNPROVEN_SHARE = 1 / 4;
const UNPROVEN_MIN = 16;
const TOO_MANY_UNPROVEN = 'too many connections without a hello; dropped the oldest';

/**
 * Listens for sessions on a UDP port, on Node and Deno.
 *
 * @throws QuicError `InvalidArgument`, `ListenFailed`, `NativeLibraryMissing`, `Unsupported` (a browser), the signal's
 * reason
 */
export async function listen(options: ListenOptions): Promise<QuicListener> {
  if (!('process' in globalThis) && !('Deno' in globalThis)) {
    throw new QuicError('Unsupported', 'a browser cannot listen');
  }
  options.signal?.throwIfAborted();
  const { mode = 'quic', tls } = options;
  const limits = wholeLimits(options);
  const alpn = mode === 'quic' ? checkedAlpn(options.alpn ?? DEFAULT_ALPN) : 'h3';
  if (tls.clientAuth === undefined) checkAuthorityIsSet(tls, 'admit clients without a certificate');
  const clientAuth = tls.clientAuth ?? (tls.ca === undefined ? 'none' : 'require');
  if (clientAuth === 'require' && tls.ca === undefined) {
    throw invalidArgument('client certificates cannot be required without tls.ca');
  }
  const { maxSessions = 1024 } = options;
  if (!Number.isInteger(maxSessions) || maxSessions < 1) {
    throw invalidArgument(`maxSessions must be an integer ≥ 1, got ${maxSessions}`);
  }
  if (mode === 'webtransport') {
    // Check the policy now, not when the first peer connects.
    const { requestValidator } = await import('./http3/index.js');
    requestValidator(options);
  }
  const proof = await import('./framing/proof.js');
  const { readPeerCertificate } = await import('./framing/peer-certificate.js');
  const identity = proof.readIdentity(tls.cert, tls.key);
  const backend = await selectBackend(options.backend ?? 'auto', { clientCertificates: clientAuth === 'require' });
  const native = await backend.listen({
    hostname: options.hostname ?? '0.0.0.0',
    port: options.port ?? 0,
    alpn: [alpn],
    cert: tls.cert,
    key: tls.key,
    clientAuth,
    ca: tls.ca,
    idleTimeoutMs: limits.idleTimeoutMs,
    maxStreams: stackStreams(limits.granted),
    maxSessions,
  });
  const unproven = new UnprovenConnections(Math.max(UNPROVEN_MIN, Math.floor(maxSessions * UNPROVEN_SHARE)));
  if (options.signal?.aborted === true) {
    await native.close();
    throw reasonOf(options.signal);
  }
  return new SessionListener(native, {
    mode,
    alpn,
    limits,
    clientAuth,
    chain: identity.chain,
    sign: (context) => proof.signProof(identity, context),
    readCertificate: readPeerCertificate,
    unproven,
    listen: options,
  });
}

interface ListenerOptions {
  readonly mode: 'quic' | 'webtransport';
  readonly alpn: string;
  readonly limits: WholeLimits;
  readonly clientAuth: 'none' | 'require';
  /** This side's certificates (DER), and a function that signs with its key. */
  readonly chain: readonly Uint8Array[];
  readonly sign: (context: ProofContext) => Uint8Array;
  /** @throws QuicError `PeerUnproven` */
  readonly readCertificate: (der: Uint8Array) => PeerCertificate;
  readonly unproven: UnprovenConnections;
  readonly listen: ListenOptions;
}

class SessionListener implements QuicListener {
  readonly address: PeerAddress;
  readonly mayMisdeliver: boolean;
  readonly #native: NativeListener;
  readonly #options: ListenerOptions;
  readonly #ready = new Mailbox<QuicSession>();
  /** All open sessions, including those that are not ready yet. */
  readonly #sessions = new Set<WebSession>();
  readonly #http3 = new Set<Http3Server>();
  #closing: Promise<void> | undefined;
  readonly #unlisten: () => void;

  constructor(native: NativeListener, options: ListenerOptions) {
    this.#native = native;
    this.#options = options;
    this.address = native.address;
    this.mayMisdeliver = native.mayMisdeliver === true;
    this.#unlisten = whenAborted(options.listen.signal, () => void this.close());
    void this.#serve();
  }

  async *[Symbol.asyncIterator](): AsyncIterator<QuicSession> {
    for (;;) {
      const session = await this.#ready.take();
      if (session === undefined) return;
      yield session;
    }
  }

  drain(): void {
    for (const session of this.#sessions) session.drain();
    for (const connection of this.#http3) connection.drain();
  }

  close(info: Partial<CloseInfo> = {}): Promise<void> {
    const whole = closeInfo(info);
    this.#closing ??= this.#close(whole);
    return this.#closing;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(info: CloseInfo): Promise<void> {
    this.#unlisten();
    this.#ready.end();
    const ends = [...this.#sessions].map(async (session) => {
      session.close(info);
      await session[Symbol.asyncDispose]();
    });
    await Promise.all(ends);
    await this.#native.close();
  }

  async #serve(): Promise<void> {
    for (let native = await this.#native.accept(); native !== undefined; native = await this.#native.accept()) {
      if (this.#options.mode === 'quic') this.#serveQuic(native);
      else void this.#serveHttp3(native);
    }
    this.#ready.end();
  }

  #serveQuic(connection: NativeSession): void {
    this.#options.unproven.add(connection, () => {
      const { code, reason } = quicClose('application', { closeCode: 0, reason: TOO_MANY_UNPROVEN });
      connection.close(code, reason);
    });
    this.#admit(this.#framed(connection, 'quic'), undefined, connection);
  }

  async #serveHttp3(connection: NativeSession): Promise<void> {
    const { H3_EXCESSIVE_LOAD, serveHttp3 } = await import('./http3/index.js');
    this.#options.unproven.add(connection, () => connection.close(H3_EXCESSIVE_LOAD, TOO_MANY_UNPROVEN));
    const { allowedOrigins, paths, accept } = this.#options.listen;
    const server = serveHttp3(connection, { allowedOrigins, paths, accept });
    this.#http3.add(server);
    void server.closed.then(() => this.#http3.delete(server));
    for (let accepted = await server.accept(); accepted !== undefined; accepted = await server.accept()) {
      const { session, request, framed } = accepted;
      const core = framed
        ? this.#framed(session, 'webtransport')
        : new BareCore(session, this.#options.limits.keepAliveMs);
      this.#admit(core, request, connection);
    }
  }

  #framed(native: NativeSession, carrier: 'quic' | 'webtransport'): FramedCore {
    const { limits, clientAuth, chain, sign, readCertificate } = this.#options;
    const hello: HelloSide = {
      side: 'server',
      prove: (nonce) => {
        const [clientLeaf] = native.peerCertificates;
        // TLS has requested a certificate. If the implementation does not show it, the client must not count as one
        // without.
        if (clientAuth === 'require' && clientLeaf === undefined) {
          throw new QuicError('PeerUnproven', 'the client has no certificate');
        }
        if (carrier === 'webtransport') return { chain: [], signature: new Uint8Array(0) };
        // Check the client before sending anything, so that it gets the refusal instead of a hello.
        if (clientLeaf !== undefined) checkDates(readCertificate(clientLeaf), Date.now());
        return { chain, signature: sign({ nonce, clientLeaf }) };
      },
    };
    return new FramedCore(native, { hello, limits, carrier });
  }

  /** Creates a session for a connection, and delivers it once it is ready. */
  #admit(core: SessionCore, request: SessionRequest | undefined, connection: NativeSession): void {
    const { limits, mode, alpn, readCertificate, unproven, listen: options } = this.#options;
    const session = new WebSession(
      async (signal) => ({
        core,
        certificate: await withDeadline(
          (deadline) => core.start(deadline),
          limits.connectTimeoutMs,
          () => new QuicError('HelloTimeout', `no hello within ${limits.connectTimeoutMs} ms`),
          signal,
        ),
      }),
      {
        mode,
        protocol: alpn,
        request,
        incomingDatagrams: limits.incomingDatagrams,
        signal: undefined,
        readCertificate: async (der) => readCertificate(der),
      },
    );
    this.#sessions.add(session);
    if (this.#closing !== undefined) session.close();
    void core.gone.then(() => this.#sessions.delete(session));
    session.ready.then(
      () => {
        unproven.proven(connection);
        this.#ready.push(session);
      },
      (error: unknown) => options.onRefused?.({ remoteAddress: core.native.remoteAddress, error }),
    );
  }
}

/**
 * TLS checks a certificate only at the first connection, and not again when a session is resumed, as Deno's clients do.
 */
function checkDates({ notBefore, notAfter }: PeerCertificate, now: number): void {
  if (now < notBefore) throw new QuicError('PeerUnproven', "the client's certificate is not valid yet");
  if (now > notAfter) throw new QuicError('PeerUnproven', "the client's certificate has expired");
}
