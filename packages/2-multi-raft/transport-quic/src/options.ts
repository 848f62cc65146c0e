import { checkUnknownOptions } from '@flotilla/errors/internal';
import type { BackendChoice, SessionLimits } from '@flotilla/quic-transport-ponyfill';
import type { PeerProof, ProofVerifier, Transport, TransportMetrics } from '@flotilla/transport';
import type { TlsCredentials } from '@flotilla/transport/internal';
import type { CarrierOptions, KeepAlive, MultiplexOptions } from '@flotilla/transport/multiplex';
import { invalidOption, multiplexOptions, originMatcher, STREAMS_MAX } from '@flotilla/transport/internal/multiplex';

/** TLS certificates of this side and trusted authorities, all as PEM text, not as file names. */
export interface QuicTls extends TlsCredentials {
  /**
   * The DNS name required in the certificates of dialled sides (default `node.flotilla`, which every node's certificate
   * has).
   */
  readonly serverName?: string;
  /**
   * Whether diallers of `quic:` must have a certificate (default `required`). `optional` requests none, neither from
   * diallers nor from listeners dialled here; use it if clients authenticate otherwise. At `wt:` none is ever
   * requested, since browsers have none.
   */
  readonly clientCertificates?: 'required' | 'optional';
}

/**
 * SHA-256 hashes of leaf certificates in DER. A dialled `wt:` listener can use such a certificate instead of one signed
 * by an authority.
 */
export type CertificateHashes = readonly Uint8Array[];

/** Options for `quicTransport`. */
export interface QuicTransportOptions extends CarrierOptions {
  /**
   * How half-open connections are detected (default: probed after 1 s of silence, broken after three more intervals).
   */
  readonly keepAlive?: KeepAlive | 'off';
  /** Required for listening, and for dialling `quic:`. */
  readonly tls?: QuicTls;
  /** For a program with a token and without `tls`: the cluster's authority in PEM, which it trusts at `wt:`. */
  readonly authority?: string;
  /** Origins of the pages that may connect to `wt:` listeners (default none: any request with an Origin is refused). */
  readonly allowedOrigins?: readonly string[];
  /**
   * Certificates that a page trusts when it dials `wt:`, if no authority known to the browser has signed them. A
   * function is called for each dial, so that a page learns of renewed certificates. Such certificates are valid for at
   * most 14 days (W3C WebTransport).
   */
  readonly serverCertificateHashes?: CertificateHashes | ((address: string) => Promise<CertificateHashes>);
  /**
   * Verifies proofs. Diallers of a `wt:` listener must prove that they have a certificate, unless `clientCertificates`
   * is `optional`. Without this option, they are not authenticated here.
   */
  readonly proofs?: ProofVerifier;
  /**
   * Called if a listener on loopback may give one client the bytes of another (default: a console warning). Beyond
   * loopback, such a listener does not start.
   */
  readonly warn?: (text: string) => void;
  /**
   * Answers challenges of dialled `wt:` listeners. Default on Node and Deno: uses the certificate in `tls`. Default in
   * pages: none; `certificateProof` of `@flotilla/transport/proof` creates one.
   */
  readonly proof?: PeerProof;
  /**
   * The QUIC implementation (default `auto`: the runtime's own if it supports the request, else the native library).
   */
  readonly backend?: BackendChoice;
}

const KEEP_ALIVE_DEFAULT: KeepAlive = { intervalMs: 1_000, missedMax: 3 };
/** QUIC's idle timeout in ms. It is only a last resort and must not fire before keep-alive has decided. */
const IDLE_TIMEOUT_MIN_MS = 10_000;

export interface CheckedOptions extends MultiplexOptions {
  readonly allowsOrigin: (origin: string) => boolean;
  readonly authority: string | undefined;
  readonly proof: PeerProof | undefined;
  readonly proofs: ProofVerifier | undefined;
  readonly warn: (text: string) => void;
  readonly certificateHashes: (address: string) => Promise<CertificateHashes | undefined>;
  readonly backend: BackendChoice;
  readonly idleTimeoutMs: number;
}

const OPTION_NAMES: readonly (keyof QuicTransportOptions)[] = [
  'runtime',
  'limits',
  'keepAlive',
  'tls',
  'authority',
  'allowedOrigins',
  'serverCertificateHashes',
  'proofs',
  'warn',
  'proof',
  'backend',
  'observe',
];

/** @throws {FlotillaError} InvalidConfig */
export function checkedOptions(options: QuicTransportOptions): CheckedOptions {
  checkUnknownOptions(options, { call: 'a QUIC transport', names: OPTION_NAMES, refused: /^(ssl|ca|cert|key)$/ });
  const { serverCertificateHashes: hashes } = options;
  const multiplex = multiplexOptions(options, KEEP_ALIVE_DEFAULT);
  const { keepAlive } = multiplex;
  const silenceMs = keepAlive === undefined ? 0 : keepAlive.intervalMs * (keepAlive.missedMax + 1);
  return {
    ...multiplex,
    allowsOrigin: originMatcher(options.allowedOrigins ?? []),
    authority: options.authority,
    proof: options.proof,
    proofs: options.proofs,
    warn: options.warn ?? ((text) => console.warn(text)),
    certificateHashes: async (address) => checkedHashes(typeof hashes === 'function' ? await hashes(address) : hashes),
    backend: options.backend ?? 'auto',
    idleTimeoutMs: Math.max(IDLE_TIMEOUT_MIN_MS, 2 * silenceMs),
  };
}

function checkedHashes(hashes: CertificateHashes | undefined): CertificateHashes | undefined {
  if (hashes?.some((hash) => hash.length !== 32) === true) {
    throw invalidOption('serverCertificateHashes', 'each SHA-256 hash must have 32 bytes');
  }
  return hashes;
}

/** Minimum time for QUIC to connect, in ms: it resends its first packet after one second and after two more. */
const CONNECT_TIMEOUT_MIN_MS = 4_000;
/** A silent peer counts as unreachable this share of the handshake timeout before the dial would time out. */
const CONNECT_MARGIN_SHARE = 0.05;
/** The streams for control, frames and requests. */
const LANE_STREAMS = 3;
/**
 * The most to which the window of a stream grows, in bytes. Credit comes in halves, so this fills 160 Mbit/s at a round
 * trip of 200 ms. Streams are read at once, so a window takes memory only while the program is busy.
 */
const STREAM_WINDOW_BYTES = 8 * 1024 * 1024;
/** The bound for all streams together, in bytes. An unproven peer can fill only the first 16 KiB of each stream. */
const SESSION_WINDOW_BYTES = 24 * 1024 * 1024;

/** @param timeoutMs The time for connecting. An address that may be far away gets more than the default */
export function sessionLimits(
  { limits, idleTimeoutMs }: CheckedOptions,
  timeoutMs: number = limits.handshakeTimeoutMs,
): SessionLimits {
  return {
    // If the handshake timeout is shorter than what QUIC needs, it fires first with its own error.
    connectTimeoutMs: Math.max(
      CONNECT_TIMEOUT_MIN_MS,
      Math.ceil(timeoutMs - CONNECT_MARGIN_SHARE * limits.handshakeTimeoutMs),
    ),
    idleTimeoutMs,
    // Twice the number of streams that may be open, since streams that have ended here may not have ended on the other
    // side.
    maxIncomingBidirectionalStreams: LANE_STREAMS + 2 * STREAMS_MAX,
    maxIncomingUnidirectionalStreams: 4,
    streamWindowBytes: STREAM_WINDOW_BYTES,
    sessionWindowBytes: SESSION_WINDOW_BYTES,
  };
}

/** A Transport for `quic:` and `wt:`. */
export interface QuicTransport extends Transport {
  /** Counters over all connections. */
  readonly metrics: Readonly<TransportMetrics>;
  /**
   * SHA-256 of the leaf certificate of its listeners, for `serverCertificateHashes` in pages. Undefined without
   * certificates.
   */
  readonly certificateHash: Uint8Array | undefined;
  /**
   * Uses new certificates. Connections dialled by this side stay. Listeners bind their port again and close their
   * connections gracefully, so that the other sides reconnect. Invalid or unchanged certificates have no effect.
   *
   * @throws {FlotillaError} InvalidConfig
   */
  reloadTls(tls: QuicTls): void;
}
