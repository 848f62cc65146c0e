import { withDeadline } from './native/cancellation.js';
import { checkedAlpn, DEFAULT_ALPN, type WholeLimits, wholeLimits } from './defaults.js';
import { invalidArgument, QuicError } from './errors.js';
import type { NativeSession } from './native/native-session.js';
import type { ConnectOptions } from './options.js';
import type { PeerCertificate, QuicSession } from './session.js';
import { BareCore } from './session/bare-core.js';
import { FramedCore } from './session/framed-core.js';
import type { SessionCore } from './session/session-core.js';
import { type Establish, WebSession } from './session/web-session.js';

/** The checked arguments of `connect`. */
export interface ConnectRequest {
  readonly target: URL;
  readonly options: ConnectOptions;
  readonly limits: WholeLimits;
  readonly hashes: readonly Uint8Array[] | undefined;
  readonly protocol: string;
}

/** Opens the connection and exchanges hellos. */
export type OpenSession = (request: ConnectRequest, signal: AbortSignal) => ReturnType<Establish>;

/** The connection types that this runtime supports. */
export interface Openers {
  /** Undefined without support for raw QUIC. */
  readonly quic?: OpenSession;
  readonly webTransport: OpenSession;
  /** Required for raw QUIC. */
  readonly readCertificate?: (der: Uint8Array) => Promise<PeerCertificate>;
}

/**
 * Implements `connect` for a runtime.
 *
 * @throws QuicError `InvalidArgument`, `Unsupported` (a scheme that this runtime does not support)
 */
export function connectBy(url: string | URL, options: ConnectOptions, openers: Openers): QuicSession {
  const target = parseUrl(url);
  const limits = wholeLimits(options);
  const hashes = options.serverCertificateHashes?.map(({ algorithm, value }) => {
    if (algorithm !== 'sha-256' || value.length !== 32) {
      throw invalidArgument('a server certificate hash must be a sha-256 hash of 32 bytes');
    }
    return value;
  });
  if ((options.tls?.cert === undefined) !== (options.tls?.key === undefined)) {
    throw invalidArgument('tls.cert and tls.key must be given together');
  }
  const mode = target.protocol === 'quic:' ? 'quic' : 'webtransport';
  const open = mode === 'quic' ? openers.quic : openers.webTransport;
  if (open === undefined)
    throw new QuicError('Unsupported', 'browsers do not support raw QUIC; use https://host:port/path');
  const protocol = mode === 'quic' ? checkedAlpn(options.alpn ?? DEFAULT_ALPN) : 'h3';
  const request: ConnectRequest = { target, options, limits, hashes, protocol };
  const establish: Establish = (signal) =>
    withDeadline(
      (deadline) => open(request, deadline),
      limits.connectTimeoutMs,
      () => new QuicError('ConnectTimeout', `no session with ${target.host} within ${limits.connectTimeoutMs} ms`),
      signal,
    );
  return new WebSession(establish, {
    mode,
    protocol,
    request: undefined,
    incomingDatagrams: limits.incomingDatagrams,
    signal: options.signal,
    readCertificate: mode === 'quic' ? openers.readCertificate : undefined,
  });
}

/** Whether to use the frames of this package. */
export function isFramed(request: ConnectRequest): boolean {
  return (request.options.framing ?? 'ponyfill') === 'ponyfill';
}

/** Starts a WebTransport session over any carrier, with or without frames. */
export function startWebTransport(
  native: NativeSession,
  request: ConnectRequest,
  signal: AbortSignal,
): ReturnType<Establish> {
  const { limits } = request;
  if (!isFramed(request)) return started(new BareCore(native, limits.keepAliveMs), signal);
  const core = new FramedCore(native, {
    // In browsers, TLS has already verified the server.
    hello: { side: 'client', check: () => undefined },
    limits,
    carrier: 'webtransport',
  });
  return started(core, signal);
}

/** Exchanges hellos. */
export async function started(core: SessionCore, signal: AbortSignal): ReturnType<Establish> {
  return { core, certificate: await core.start(signal) };
}

/** The host. In URLs only, IPv6 addresses have brackets. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/u, '$1');
}

function parseUrl(url: string | URL): URL {
  const text = String(url);
  const parsed = URL.canParse(text) ? new URL(text) : undefined;
  if (parsed === undefined || !['quic:', 'https:'].includes(parsed.protocol) || parsed.hostname === '') {
    throw invalidArgument(`the URL must be quic://host:port or https://host:port/path, got ${text}`);
  }
  if (parsed.protocol === 'quic:' && parsed.port === '') {
    throw invalidArgument(`the URL needs a port, got ${text}`);
  }
  return parsed;
}
