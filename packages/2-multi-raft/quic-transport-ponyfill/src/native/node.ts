import type * as Http3 from '@currentspace/http3';
import { invalidArgument, isQuicError, messageOf, QuicError } from '../errors.js';
import { untilAborted } from './cancellation.js';
import { clientConnection, interceptEvents } from './library-connection.js';
import { LibraryListener } from './library-listener.js';
import { LIBRARY_EVENT, type LibraryEvent, LibrarySession } from './library-session.js';
import { loadLibrary, notLoaded } from './load-library.js';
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
import { trustAnchors } from './trust-anchors.js';

/** The native library's exports. */
export type Library = typeof Http3;

/** The package is installed but has no binary for this platform. */
const NO_BINARY = /native binding|prebuild|GLIBC|dlopen|cannot open shared object/iu;

const HOW_TO_PERMIT =
  '--allow-ffi and --allow-read for the folder of the package, --allow-read=/usr/bin/ldd, and --allow-net for the addresses';

/** Makes the library's own idle timeout longer than ours, so that ours fires first. */
const SLACK = 1.5;

/**
 * QUIC's own window for a stream that this side opens. Those of the peer's streams start at 2 MB and grow to it. It
 * must not be what limits a far link: our credit does that.
 */
const STREAM_WINDOW_BYTES = 8 * 1024 * 1024;

/**
 * The library does not report the end of a refused handshake in about one of fifty cases. After this time in ms, a
 * second attempt is made.
 */
const SECOND_ATTEMPT_MS = 1_000;

/** @returns the backend. Loads the library on first use through `load`. @throws QuicError `NativeLibraryMissing` */
export async function libraryBackend(load: () => Promise<Library> = loadLibrary): Promise<NativeBackend> {
  let library: Library;
  try {
    library = await load();
  } catch (cause) {
    throw notPermitted(cause) ?? notLoaded(cause);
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
        ...(options.ca === undefined ? {} : { ca: trustAnchors(options.ca) }),
        ...(options.cert === undefined ? {} : { cert: options.cert }),
        ...(options.key === undefined ? {} : { key: options.key }),
        enableDatagrams: true,
        allow0RTT: false,
        connectTimeoutMs: 0, // the caller's signal is the deadline
        maxIdleTimeoutMs: Math.ceil(options.idleTimeoutMs * SLACK),
        initialMaxStreamsBidi: options.maxStreams.bidirectional,
        initialMaxStreamDataBidiLocal: STREAM_WINDOW_BYTES,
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
        ? { ca: trustAnchors(options.ca), clientAuth: 'require' as const }
        : { clientAuth: 'none' as const }),
      enableDatagrams: true,
      // A client must first show that it receives packets at its address (RFC 9000 section 8.1.2). Until then it takes
      // no memory.
      disableRetry: false,
      maxIdleTimeoutMs: Math.ceil(options.idleTimeoutMs * SLACK),
      initialMaxStreamsBidi: options.maxStreams.bidirectional,
      initialMaxStreamDataBidiLocal: STREAM_WINDOW_BYTES,
      maxConnections: options.maxSessions,
    }),
  );
  const listener = new LibraryListener(server, options.alpn[0] ?? '');
  try {
    await listener.bind({ hostname: await resolveHost(options.hostname), port: options.port });
    return listener;
  } catch (error) {
    await listener.close();
    if (isQuicError(error)) throw error;
    const at = `${options.hostname} port ${options.port}`;
    throw (
      loadFailure(error) ??
      new QuicError('ListenFailed', `cannot listen on ${at}: ${messageOf(error)}`, { cause: error })
    );
  }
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
  if (NO_BINARY.test(message)) return notLoaded(error);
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
  return notPermitted(cause) ?? (isMissing ? notLoaded(cause) : undefined);
}

/** Runs a function that checks options, and converts its errors. */
function starting<T>(start: () => T): T {
  try {
    return start();
  } catch (error) {
    throw loadFailure(error) ?? invalidArgument(messageOf(error), error);
  }
}
