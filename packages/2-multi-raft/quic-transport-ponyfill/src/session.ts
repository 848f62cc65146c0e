/** A UDP address. */
export interface PeerAddress {
  /** An IP address (IPv6 without brackets). */
  readonly hostname: string;
  readonly port: number;
}

/** How a session was or will be closed (W3C WebTransport, WebTransportCloseInfo). */
export interface CloseInfo {
  /** An unsigned 32-bit integer (default 0). */
  readonly closeCode: number;
  /** At most 1,024 bytes of UTF-8. */
  readonly reason: string;
}

/** The names and the key of the peer's certificate. */
export interface PeerCertificate {
  /** The leaf certificate in DER. */
  readonly der: Uint8Array;
  /** SHA-256 of its SubjectPublicKeyInfo (DER), as used for pins (RFC 7469 section 2.4), 32 bytes. */
  readonly spkiSha256: Uint8Array;
  /** The common name of its subject, if any. */
  readonly commonName: string | undefined;
  /** DNS names of its subjectAltName, in order. */
  readonly dnsNames: readonly string[];
  /** IP addresses of its subjectAltName, in order. */
  readonly ipAddresses: readonly string[];
  /** Start of its validity, in ms since 1970. */
  readonly notBefore: number;
  readonly notAfter: number;
}

/** A stream in both directions (W3C WebTransport, WebTransportBidirectionalStream). */
export interface BidirectionalStream {
  /**
   * The peer's data in chunks of any size. Fails with `QuicError` `StreamReset` if the peer aborts, or with the
   * session's error. `cancel(reason)` stops the peer; if the reason is a `QuicError` or a WebTransportError, its
   * `streamErrorCode` is sent.
   */
  readonly readable: ReadableStream<Uint8Array>;
  /**
   * Data for the peer. A write resolves when the implementation accepts more. `close()` ends this side. `abort(reason)`
   * drops unsent data, with a reason as in `cancel`. Fails with `QuicError` `StreamStopped` if the peer cancels.
   */
  readonly writable: WritableStream<Uint8Array>;
}

/** Unreliable, unordered messages (W3C WebTransport, WebTransportDatagramDuplexStream). */
export interface Datagrams {
  readonly readable: ReadableStream<Uint8Array>;
  /**
   * A writable that lasts as long as the session. A datagram longer than `maxDatagramSize` is dropped, as specified.
   */
  readonly writable: WritableStream<Uint8Array>;
  /** @returns another writable for the same datagrams. */
  createWritable(): WritableStream<Uint8Array>;
  /**
   * Maximum size in bytes, which may change during the session. 0 if the path or the peer does not support datagrams.
   */
  readonly maxDatagramSize: number;
  /** Maximum number of unread datagrams; the oldest are dropped. */
  incomingHighWaterMark: number;
  /** Maximum number of unsent datagrams before writes wait. */
  outgoingHighWaterMark: number;
}

/** A client's request when it connected through HTTP/3. */
export interface SessionRequest {
  /** The path and query, such as `/raft?x=1`. */
  readonly path: string;
  readonly authority: string;
  /** The page's origin as sent by the browser, if any. */
  readonly origin: string | undefined;
}

/** Options for opening a stream. */
export interface CreateStreamOptions {
  /** Aborts the wait for a free stream. */
  readonly signal?: AbortSignal;
}

/**
 * A session with the interface of W3C WebTransport, for clients and servers. Symbol.asyncDispose closes it, and
 * resolves when the peer was notified or could not be.
 */
export interface QuicSession extends AsyncDisposable {
  /**
   * Resolves when both sides have exchanged and verified their hellos; rejects with a `QuicError` (or a signal's
   * reason).
   */
  readonly ready: Promise<void>;
  /**
   * Resolves when either side closes the session, with its code and reason; rejects with a `QuicError` if the session
   * failed.
   */
  readonly closed: Promise<CloseInfo>;
  /** Resolves when the peer asks for the session to end soon (`drain` on its listener). */
  readonly draining: Promise<void>;
  readonly datagrams: Datagrams;
  readonly incomingBidirectionalStreams: ReadableStream<BidirectionalStream>;
  readonly incomingUnidirectionalStreams: ReadableStream<ReadableStream<Uint8Array>>;
  /**
   * Waits for `ready`, and while the peer allows no more streams.
   *
   * @throws QuicError `SessionClosed`, the session's error, the signal's reason
   */
  createBidirectionalStream(options?: CreateStreamOptions): Promise<BidirectionalStream>;
  /** Like `createBidirectionalStream`. */
  createUnidirectionalStream(options?: CreateStreamOptions): Promise<WritableStream<Uint8Array>>;
  /**
   * Ends the session with its streams and datagrams, and notifies the peer. Can be called again.
   *
   * @throws QuicError `InvalidArgument`
   */
  close(info?: Partial<CloseInfo>): void;
  /** `quic`: raw QUIC with a custom ALPN. `webtransport`: WebTransport over HTTP/3 (ALPN h3). */
  readonly mode: 'quic' | 'webtransport';
  /** The ALPN. */
  readonly protocol: string;
  /** Undefined in a browser, and before `ready`. */
  readonly remoteAddress: PeerAddress | undefined;
  /**
   * The peer's certificate, proven by TLS or the hello. Undefined if it has none, if it is not visible (browsers), and
   * before `ready`.
   */
  readonly peerCertificate: PeerCertificate | undefined;
  /** The client's request. Only on the server, and in `webtransport` mode. */
  readonly request: SessionRequest | undefined;
}
