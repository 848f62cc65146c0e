import type { PeerAddress } from '../session.js';

/** Whether data flows in both directions, or only from or to this side. */
export type NativeDirection = 'bidirectional' | 'outgoing' | 'incoming';

/**
 * One QUIC stream (RFC 9000 section 2) without callbacks: the user asks for data, one call at a time. All failures are
 * `QuicError`s: `StreamReset` (the peer reset its side, with `streamErrorCode`), `StreamStopped` (the peer asked this
 * side to stop), `SessionClosed` (the session ended first).
 *
 * Not all implementations support everything. On Deno, `reset` arrives as a normal end and `stop` with code 0, so
 * protocols above must frame their data. A FIN is only certain to arrive together with data.
 */
export interface NativeStream {
  /**
   * The stream's QUIC id, below 2^53. Its two lowest bits encode the opener and the direction (RFC 9000 section 2.1).
   */
  readonly id: number;
  readonly direction: NativeDirection;
  /**
   * Sends data, and with `fin` ends this side. Resolves when the implementation accepts more, which provides
   * back-pressure. Make one call at a time, and do not change the bytes until it resolves. Send `fin` together with
   * data: a bare FIN can be lost.
   */
  write(bytes: Uint8Array, fin: boolean): Promise<void>;
  /**
   * Resolves to the next data (at least one byte, owned by the caller), or undefined after the peer's FIN. Make one
   * call at a time.
   */
  read(): Promise<Uint8Array | undefined>;
  /** Aborts sending: RESET_STREAM with a code (an integer below 2^53) if supported. Never throws. */
  reset(code: number): void;
  /** Stops reading: STOP_SENDING with a code if supported. Reads return `undefined` from then on. Never throws. */
  stop(code: number): void;
}

/** Ends both directions of a stream. */
export function abortStream(stream: NativeStream, code: number): void {
  stream.reset(code);
  stream.stop(code);
}

/** The next item of a session's stream of streams or datagrams; undefined after the session has ended in any way. */
export async function nextItem<T>(reader: ReadableStreamDefaultReader<T>): Promise<T | undefined> {
  try {
    return (await reader.read()).value;
  } catch {
    return undefined; // `closed` reports how the session ended
  }
}

/** How a native session ended. */
export interface NativeClose {
  /**
   * `local`: `close` was called on this side. `peer`: the peer sent CONNECTION_CLOSE with an application code.
   * `timeout`: nothing arrived within the idle timeout. `error`: the transport or TLS failed, see `error`.
   */
  readonly by: 'local' | 'peer' | 'timeout' | 'error';
  /** The application's code for `local` and `peer`; otherwise the transport's code, if known. */
  readonly code: number;
  readonly reason: string;
  /** Set for `timeout` and `error`. */
  readonly error?: Error;
}

/** One QUIC connection after its TLS handshake. Keeps references to its streams until both sides have ended. */
export interface NativeSession {
  /** The negotiated protocol. If the implementation does not report it, the only one that was offered. */
  readonly alpn: string;
  readonly remoteAddress: PeerAddress;
  /**
   * The peer's certificate chain (DER, leaf first) as verified by TLS; empty if the implementation does not show it.
   */
  readonly peerCertificates: readonly Uint8Array[];
  /** Current maximum size of a datagram in bytes; 0 if datagrams are disabled. */
  readonly maxDatagramSize: number;
  /** Opens a stream. Waits while the peer allows no more. */
  openBidirectional(): Promise<NativeStream>;
  /** Like `openBidirectional`, for an `outgoing` stream. */
  openUnidirectional(): Promise<NativeStream>;
  /** Resolves to the peer's next stream, or undefined after the session has ended. Make one call at a time. */
  acceptBidirectional(): Promise<NativeStream | undefined>;
  /** Like `acceptBidirectional`, for an `incoming` stream. */
  acceptUnidirectional(): Promise<NativeStream | undefined>;
  /** Sends a datagram. @returns false if it was dropped immediately (too long, no room, closed). */
  sendDatagram(bytes: Uint8Array): boolean;
  /** Resolves to the next datagram, or undefined after the session has ended. The oldest unread ones are dropped. */
  receiveDatagram(): Promise<Uint8Array | undefined>;
  /** Sends a PING frame (RFC 9000 section 19.2) if supported. Its acknowledgement prevents an idle timeout. */
  ping(): void;
  /** The peer's hello was received, so the normal limit for unread data applies. Before, a lower limit may apply. */
  admit?(): void;
  /**
   * Ends the session with CONNECTION_CLOSE. The code must be below 2^53, and the reason must fit into a packet. Never
   * throws; can be called again.
   */
  close(code: number, reason: string): void;
  /** Resolves when the session has ended in any way. Never rejects. */
  readonly closed: Promise<NativeClose>;
  /** Resolves when the peer asks to open no more streams. Only if the protocol supports this. */
  readonly draining?: Promise<void>;
  /** Asks the peer to open no more streams. */
  drain?(): void;
}

/** A bound UDP port that accepts connections. */
export interface NativeListener {
  readonly address: PeerAddress;
  /** See `QuicListener` (default false). */
  readonly mayMisdeliver?: boolean;
  /**
   * Resolves to the next session after its TLS handshake, or undefined after the listener was closed. Make one call at
   * a time.
   */
  accept(): Promise<NativeSession | undefined>;
  /** Closes the port and all its sessions. Resolves when the port is free. */
  close(): Promise<void>;
}

/** Options for both sides. */
export interface NativeOptions {
  /** Offered protocols (RFC 7301), in order of preference. */
  readonly alpn: readonly string[];
  /** This side's certificate chain in PEM, leaf first. */
  readonly cert?: string | undefined;
  /** Its private key in PEM (PKCS#8). */
  readonly key?: string | undefined;
  /** Trusted issuers of the peer's certificate in PEM, any number of blocks. */
  readonly ca?: string | undefined;
  /** The session ends if nothing arrives from the peer for this long, in ms. */
  readonly idleTimeoutMs: number;
  /** Maximum number of open streams of the peer, per direction. */
  readonly maxStreams: { readonly bidirectional: number; readonly unidirectional: number };
}

/** Options for a client. */
export interface NativeConnectOptions extends NativeOptions {
  /** A host name or an IP address (IPv6 without brackets). */
  readonly hostname: string;
  readonly port: number;
  /** The name required in the server's certificate. */
  readonly serverName: string;
  /** SHA-256 hashes of accepted leaf certificates, instead of `ca`. Not supported by all implementations. */
  readonly serverCertificateHashes?: readonly Uint8Array[] | undefined;
  /** Aborts the attempt with its reason. The caller implements deadlines with this signal. */
  readonly signal: AbortSignal;
}

/** Options for a listener. `cert` and `key` are required. */
export interface NativeListenOptions extends NativeOptions {
  readonly cert: string;
  readonly key: string;
  readonly hostname: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** `require`: TLS refuses clients without a certificate signed by `ca`. Not supported by all implementations. */
  readonly clientAuth: 'none' | 'require';
  /** Maximum number of connections, including handshakes in progress. */
  readonly maxSessions: number;
}

/** One QUIC implementation. */
export interface NativeBackend {
  /** For error messages. */
  readonly name: string;
  /**
   * @returns a session whose TLS handshake is finished on this side; the server may still refuse this side's
   * certificate
   * @throws QuicError `ConnectFailed`, `CertificateUntrusted`, …, or the signal's reason; never `ConnectTimeout`, which
   * is left to the caller
   */
  connect(options: NativeConnectOptions): Promise<NativeSession>;
  /** @throws QuicError `ListenFailed`, `Unsupported` (client certificates are not supported), `InvalidArgument` */
  listen(options: NativeListenOptions): Promise<NativeListener>;
}
