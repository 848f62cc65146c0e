import type * as Http3 from '@currentspace/http3';
import type { QuicClientSession, QuicServer, QuicServerSession } from '@currentspace/http3';
import { invalidArgument, isQuicError, messageOf, QuicError } from '../errors.js';
import type { PeerAddress } from '../session.js';
import { untilAborted } from './cancellation.js';
import { LIBRARY_EVENT, type LibraryEvent, LibrarySession } from './library-session.js';
import type { LibraryConnection } from './library-stream.js';
import { Mailbox } from './mailbox.js';
import type {
  NativeBackend,
  NativeConnectOptions,
  NativeListener,
  NativeListenOptions,
  NativeSession,
} from './native-session.js';
import { resolveHost } from './resolve.js';
import { withSecondAttempt } from './second-attempt.js';
import { tlsFailure } from './tls-failure.js';

/** The native library's exports. */
export type Library = typeof Http3;

/** Internal parts of the library's event loop that are used here. They are the same in all versions 0.9. */
interface EventLoop {
  streamSend(...args: readonly (number | Uint8Array | boolean)[]): number;
  streamClose(...args: readonly number[]): void;
  openStream?(): number;
}

/**
 * Events are handled before the library creates Duplex streams from them, which confuse the reset of one direction with
 * the end of both.
 */
interface Dispatching {
  _dispatchEvents(events: readonly LibraryEvent[]): void;
  _eventLoop: EventLoop | null;
}

const HOW_TO_GET_IT =
  'QUIC needs the optional package @currentspace/http3 on Node, and on Deno for listeners that request client certificates: ' +
  'npm install @currentspace/http3@0.9.0 (binaries exist for Linux x64 and arm64 with glibc 2.34 or later, and macOS arm64).';

/** The package is installed but has no binary for this platform. */
const NO_BINARY = /native binding|prebuild|GLIBC|dlopen|cannot open shared object/iu;

const HOW_TO_PERMIT =
  '--allow-ffi and --allow-read for the folder of the package, --allow-read=/usr/bin/ldd, and --allow-net for the addresses';

/** Makes the library's own idle timeout longer than ours, so that ours fires first. */
const SLACK = 1.5;

/**
 * The library does not report the end of a refused handshake in about one of fifty cases. After this time in ms, a
 * second attempt is made.
 */
const SECOND_ATTEMPT_MS = 1_000;

/** @returns the backend. Loads the library on first use through `load`. @throws QuicError `NativeLibraryMissing` */
export async function libraryBackend(
  // Most bundlers tolerate a missing package if the import itself handles the error. Turbopack needs the comment.
  load: () => Promise<Library> = () =>
    import(/* webpackIgnore: true */ '@currentspace/http3').catch((cause: unknown) => Promise.reject(cause)),
): Promise<NativeBackend> {
  let library: Library;
  try {
    library = await load();
  } catch (cause) {
    throw notPermitted(cause) ?? new QuicError('NativeLibraryMissing', HOW_TO_GET_IT, { cause });
  }
  // Deno exposes a CommonJS module only as its default export.
  const exports = 'connectQuic' in library ? library : (library as { readonly default: Library }).default;
  return {
    name: '@currentspace/http3',
    connect: (options) => connect(exports, options),
    listen: (options) => listen(exports, options),
  };
}

async function connect(library: Library, options: NativeConnectOptions): Promise<NativeSession> {
  if (options.serverCertificateHashes !== undefined) {
    throw new QuicError(
      'Unsupported',
      '@currentspace/http3 does not show the server certificate, so it cannot check its hash',
    );
  }
  const address = await resolveHost(options.hostname);
  options.signal.throwIfAborted();
  return withSecondAttempt(
    (signal) => attemptUntilClear(library, address, { ...options, signal }),
    SECOND_ATTEMPT_MS,
    (session) => session.close(0, ''),
    options.signal,
  );
}

/**
 * If a certificate ended a handshake, the library does not say whose it was; that depends on whether the handshake was
 * finished on this side. When the peer refused immediately, this information was missing in about one of 25 cases. A
 * client with a certificate therefore tries again before it blames the server.
 */
async function attemptUntilClear(
  library: Library,
  address: string,
  options: NativeConnectOptions,
): Promise<NativeSession> {
  try {
    return await attempt(library, address, options);
  } catch (error) {
    const byCertificate = isQuicError(error, 'CertificateUntrusted', 'CertificateExpired', 'CertificateNameMismatch');
    if (options.cert === undefined || !byCertificate) throw error;
    return await attempt(library, address, options).catch((again: unknown) => {
      throw options.signal.aborted ? error : again;
    });
  }
}

async function attempt(library: Library, address: string, options: NativeConnectOptions): Promise<NativeSession> {
  const client = starting(() =>
    library.connectQuic(
      { address, port: options.port, servername: options.serverName },
      {
        runtimeMode: 'portable',
        alpn: [...options.alpn],
        ...(options.ca === undefined ? {} : { ca: options.ca }),
        ...(options.cert === undefined ? {} : { cert: options.cert }),
        ...(options.key === undefined ? {} : { key: options.key }),
        enableDatagrams: true,
        allow0RTT: false,
        connectTimeoutMs: 0, // the caller's signal is the deadline
        maxIdleTimeoutMs: Math.ceil(options.idleTimeoutMs * SLACK),
        initialMaxStreamsBidi: options.maxStreams.bidirectional,
      },
    ),
  );
  const session = new LibrarySession(clientConnection(client), {
    side: 'client',
    alpn: options.alpn[0] ?? '',
    remoteAddress: { hostname: address, port: options.port },
    peerCertificates: [],
  });
  let refusal: QuicError | undefined;
  interceptEvents(client, (event) => {
    if (event.eventType === LIBRARY_EVENT.sessionClose && !client.handshakeComplete) refusal ??= refusalOf(event);
    session.handle(event);
  });
  // `ready()` or a close event reports the same error.
  client.on('error', () => undefined);
  client.on('close', () => session.portClosed());
  try {
    await untilAborted(client.ready(), options.signal);
    return session;
  } catch (error) {
    client.close().catch(() => undefined); // the attempt has already failed
    options.signal.throwIfAborted();
    throw refusal ?? connectFailure(error);
  }
}

async function listen(library: Library, options: NativeListenOptions): Promise<NativeListener> {
  if (options.clientAuth === 'require' && options.ca === undefined) {
    throw invalidArgument('client certificates cannot be required without tls.ca');
  }
  const server = starting(() =>
    library.createQuicServer({
      runtimeMode: 'portable',
      alpn: [...options.alpn],
      cert: options.cert,
      key: options.key,
      ...(options.clientAuth === 'require' && options.ca !== undefined
        ? { ca: options.ca, clientAuth: 'require' as const }
        : { clientAuth: 'none' as const }),
      enableDatagrams: true,
      // A client must first show that it receives packets at its address (RFC 9000 section 8.1.2). Until then it takes
      // no memory.
      disableRetry: false,
      maxIdleTimeoutMs: Math.ceil(options.idleTimeoutMs * SLACK),
      initialMaxStreamsBidi: options.maxStreams.bidirectional,
      maxConnections: options.maxSessions,
    }),
  );
  const listener = new LibraryListener(server, options.alpn[0] ?? '');
  await listener.bind(options);
  return listener;
}

class LibraryListener implements NativeListener {
  #address: PeerAddress = { hostname: '', port: 0 };
  readonly #server: QuicServer;
  readonly #alpn: string;
  readonly #arrived = new Mailbox<NativeSession>();
  readonly #sessions = new Map<number, LibrarySession>();
  #closing: Promise<void> | undefined;

  constructor(server: QuicServer, alpn: string) {
    this.#server = server;
    this.#alpn = alpn;
    interceptEvents(server, (event) => {
      this.#sessions.get(event.connHandle)?.handle(event);
      if (event.eventType === LIBRARY_EVENT.sessionClose) this.#sessions.delete(event.connHandle);
    });
    server.on('session', (session: QuicServerSession) => this.#add(session));
    // Errors of connections that were never opened: port scans, broken packets.
    server.on('error', () => undefined);
  }

  get address(): PeerAddress {
    return this.#address;
  }

  async bind(options: NativeListenOptions): Promise<void> {
    try {
      const hostname = await resolveHost(options.hostname);
      const bound = await this.#server.listen(options.port, hostname);
      this.#address = { hostname: bound.address, port: bound.port };
    } catch (error) {
      if (isQuicError(error)) throw error;
      const at = `${options.hostname} port ${options.port}`;
      throw (
        loadFailure(error) ??
        new QuicError('ListenFailed', `cannot listen on ${at}: ${messageOf(error)}`, { cause: error })
      );
    }
  }

  accept(): Promise<NativeSession | undefined> {
    return this.#arrived.take();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  #add(session: QuicServerSession): void {
    session.on('error', () => undefined); // its close says the same
    const native = new LibrarySession(serverConnection(this.#server, session), {
      side: 'server',
      alpn: this.#alpn,
      remoteAddress: { hostname: session.remoteAddress, port: session.remotePort },
      peerCertificates: chainOf(session),
    });
    this.#sessions.set(session.connHandle, native);
    this.#arrived.push(native);
  }

  async #close(): Promise<void> {
    this.#arrived.end();
    for (const session of this.#sessions.values()) session.close(0, '');
    // The worker reports the ends of the sessions first, since its queue is ordered.
    await this.#server.close();
    for (const session of this.#sessions.values()) session.portClosed();
    this.#sessions.clear();
  }
}

/**
 * A certificate that TLS accepts but the platform cannot read counts as missing. Listeners that require one then refuse
 * the hello.
 */
function chainOf(session: Pick<QuicServerSession, 'getPeerCertificateChain'>): readonly Uint8Array[] {
  try {
    return session.getPeerCertificateChain().map((certificate) => new Uint8Array(certificate.raw));
  } catch {
    return [];
  }
}

/** Receives the library's events first. The library still gets the connection events that it needs itself. */
function interceptEvents(source: QuicClientSession | QuicServer, handle: (event: LibraryEvent) => void): void {
  const dispatching = source as unknown as Dispatching;
  const original = dispatching._dispatchEvents.bind(source);
  dispatching._dispatchEvents = (events) => {
    for (const event of events) {
      const begins =
        event.eventType === LIBRARY_EVENT.newSession || event.eventType === LIBRARY_EVENT.handshakeComplete;
      if (begins) original([event]);
      handle(event);
      if (event.eventType === LIBRARY_EVENT.sessionClose) original([event]);
    }
  };
}

function clientConnection(client: QuicClientSession): LibraryConnection {
  const loop = (): EventLoop | null => (client as unknown as Dispatching)._eventLoop;
  return {
    send: (id, bytes, fin) => loop()?.streamSend(id, asBuffer(bytes), fin) ?? 0,
    closeStream: (id, code) => loop()?.streamClose(id, code),
    openBidirectional: () => {
      try {
        return loop()?.openStream?.();
      } catch (error) {
        if (/StreamLimit/u.test(messageOf(error))) return undefined;
        throw new QuicError('ConnectionLost', `no stream could be opened: ${messageOf(error)}`, { cause: error });
      }
    },
    sendDatagram: (bytes) => client.sendDatagram(bytes),
    ping: () => void client.ping(),
    close: (code, reason) => client.close(code, reason),
  };
}

function serverConnection(server: QuicServer, session: QuicServerSession): LibraryConnection {
  const handle = session.connHandle;
  const loop = (): EventLoop | null => (server as unknown as Dispatching)._eventLoop;
  return {
    send: (id, bytes, fin) => loop()?.streamSend(handle, id, asBuffer(bytes), fin) ?? 0,
    closeStream: (id, code) => loop()?.streamClose(handle, id, code),
    openBidirectional: undefined,
    sendDatagram: (bytes) => session.sendDatagram(bytes),
    ping: () => void session.ping(),
    close: async (code, reason) => session.close(code, reason),
  };
}

/** Before the handshake is finished, either this side has refused, or the peer has no common protocol. */
function refusalOf(event: LibraryEvent): QuicError {
  const code = event.meta?.errorCode ?? 0;
  const reason = event.meta?.errorReason ?? '';
  if (code >= 0x100 && code <= 0x1ff) return tlsFailure(code - 0x100, 'this side', reason);
  return new QuicError(
    'ConnectFailed',
    `the connection was closed during the handshake: ${reason === '' ? code : reason}`,
  );
}

function connectFailure(error: unknown): QuicError {
  const message = messageOf(error);
  if (NO_BINARY.test(message)) return new QuicError('NativeLibraryMissing', HOW_TO_GET_IT, { cause: error });
  const invalid = /certificate|private key|PEM/iu.test(message);
  return new QuicError(invalid ? 'InvalidArgument' : 'ConnectFailed', message, { cause: error });
}

/** Converts Deno's error for a missing permission; undefined for other errors. */
function notPermitted(cause: unknown): QuicError | undefined {
  if (!(cause instanceof Error) || cause.name !== 'NotCapable') return undefined;
  const reason = `Deno has no permission to load @currentspace/http3 (${cause.message}): ${HOW_TO_PERMIT}`;
  return new QuicError('Unsupported', reason, { cause });
}

/** The binary is loaded on first use. Converts a failure to load it; undefined for other errors. */
function loadFailure(cause: unknown): QuicError | undefined {
  const isMissing = NO_BINARY.test(messageOf(cause));
  return (
    notPermitted(cause) ?? (isMissing ? new QuicError('NativeLibraryMissing', HOW_TO_GET_IT, { cause }) : undefined)
  );
}

/** Runs a function that checks options, and converts its errors. */
function starting<T>(start: () => T): T {
  try {
    return start();
  } catch (error) {
    throw loadFailure(error) ?? invalidArgument(messageOf(error), error);
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
