import type { PeerAddress, SessionRequest } from './session.js';

/** Certificates and keys of either side, all in PEM. */
export interface TlsOptions {
  /**
   * Trusted issuers, any number of blocks. Without them, a client trusts the platform's issuers if the implementation
   * supports that.
   */
  readonly ca?: string;
  /** This side's certificate chain, leaf first. Required for listeners. */
  readonly cert?: string;
  /** Its private key in PKCS#8. */
  readonly key?: string;
}

/** TLS options for a client. */
export interface ConnectTlsOptions extends TlsOptions {
  /**
   * The DNS name required in the server's certificate; default: the host in the URL. Required if the host is an IP
   * address.
   */
  readonly serverName?: string;
  /**
   * `bound` (default if `cert` is given): the server must prove that it saw this side's certificate in TLS, which
   * excludes intermediaries with a certificate of the same CA. `unbound`: also accepts servers that request no client
   * certificate (Deno's own QUIC).
   */
  readonly proof?: 'bound' | 'unbound';
}

/** TLS options for a listener. */
export interface ListenTlsOptions extends TlsOptions {
  readonly cert: string;
  readonly key: string;
  /** `require` (default if `ca` is given): only clients with a certificate signed by `ca`. `none`: any client. */
  readonly clientAuth?: 'none' | 'require';
}

/** Limits for a session. */
export interface SessionLimits {
  /** Time from the first packet to `ready`, in ms (default 3,000). */
  readonly connectTimeoutMs?: number;
  /** The session fails if nothing arrives from the peer for this long, in ms (default 10,000). */
  readonly idleTimeoutMs?: number;
  /** Interval between pings, in ms (default: a third of `idleTimeoutMs`). */
  readonly keepAliveMs?: number;
  /** Maximum number of open streams of the peer, per direction (default 256). */
  readonly maxIncomingBidirectionalStreams?: number;
  readonly maxIncomingUnidirectionalStreams?: number;
  /** Maximum size of unread data on a stream that is being read, in bytes (default 1 MiB). */
  readonly streamWindowBytes?: number;
  /**
   * Maximum size of unread data on all streams of the peer, in bytes. At least 4 KiB for each stream that the peer may
   * open (default 32 MiB, or that minimum). A quarter is reserved for streams that have not been read yet, divided
   * equally, at most 16 KiB each.
   */
  readonly sessionWindowBytes?: number;
  /** Maximum number of unread datagrams; the oldest are dropped (default 256). */
  readonly incomingDatagrams?: number;
}

/** The QUIC implementation. `auto`: the runtime's own if it supports the request, otherwise the native library. */
export type BackendChoice = 'auto' | 'deno' | 'library';

/** Options for `connect`. */
export interface ConnectOptions extends SessionLimits {
  /** The application protocol, only for raw QUIC (default `quic-transport/1`). */
  readonly alpn?: string;
  readonly tls?: ConnectTlsOptions;
  /** SHA-256 hashes of accepted leaf certificates instead of a CA, as in browsers (W3C WebTransport). */
  readonly serverCertificateHashes?: readonly { readonly algorithm: 'sha-256'; readonly value: Uint8Array }[];
  readonly backend?: BackendChoice;
  /**
   * Only for https URLs. `ponyfill` (default): the listener uses this package, which adds its own frames, credit and
   * closes. `none`: the listener supports only WebTransport, so ends and back-pressure depend on the implementations.
   */
  readonly framing?: 'ponyfill' | 'none';
  /** Aborts the attempt before `ready`; closes the session afterwards. */
  readonly signal?: AbortSignal;
}

/** A peer that finished its TLS handshake but whose session never became ready. */
export interface Refusal {
  readonly remoteAddress: PeerAddress;
  /** A `QuicError`: `HelloTimeout`, `ProtocolViolation`, `PeerUnproven`, or how its connection ended. */
  readonly error: unknown;
}

/** Options for `listen`. */
export interface ListenOptions extends SessionLimits {
  /**
   * `quic` (default): raw QUIC with `alpn`. `webtransport`: HTTP/3 with ALPN h3, for browsers. A port supports only one
   * of them.
   */
  readonly mode?: 'quic' | 'webtransport';
  /** Default `0.0.0.0`. */
  readonly hostname?: string;
  /** Default 0, which picks a free port. */
  readonly port?: number;
  /** As in `ConnectOptions`. */
  readonly alpn?: string;
  readonly tls: ListenTlsOptions;
  readonly backend?: BackendChoice;
  /**
   * Origins of pages that may connect through `webtransport`, such as `https://example.com`, or `*`. Default none: only
   * requests without Origin (programs).
   */
  readonly allowedOrigins?: readonly string[];
  /** Valid paths for `webtransport`, such as `/raft`; others get 404. Default all. */
  readonly paths?: readonly string[];
  /** Called last for `webtransport`: false means 403, and a number is the HTTP status (400 to 599). */
  readonly accept?: (request: SessionRequest) => boolean | number | Promise<boolean | number>;
  /** Called for each peer whose session never became ready. Must not throw. */
  readonly onRefused?: (refusal: Refusal) => void;
  /**
   * Maximum number of sessions, including those that are not ready yet (default 1,024). Connections without a session
   * may be a quarter of them, and always at least 16; beyond that, the oldest one is dropped.
   */
  readonly maxSessions?: number;
  /** Closes the listener. */
  readonly signal?: AbortSignal;
}
