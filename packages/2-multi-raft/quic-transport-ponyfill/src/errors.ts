/** The error codes of this package. */
export type QuicErrorCode =
  /** An option or argument is invalid; nothing was done. */
  | 'InvalidArgument'
  /** This platform does not support it (listening in a browser, client certificates with Deno's own QUIC, …). */
  | 'Unsupported'
  /** `@currentspace/http3` is not installed, or has no binary for this platform; the message says how to get it. */
  | 'NativeLibraryMissing'
  /** The port cannot be bound. */
  | 'ListenFailed'
  /**
   * No answer in time: there is no listener, packets were lost, or (on some implementations) there is no common
   * protocol.
   */
  | 'ConnectTimeout'
  /** The connection failed for another reason. */
  | 'ConnectFailed'
  /** The peer supports none of the offered protocols. */
  | 'AlpnMismatch'
  /**
   * The issuer of the peer's certificate is not trusted, or the certificate is outside its validity period and the
   * implementation does not say which.
   */
  | 'CertificateUntrusted'
  /** The peer's certificate has other names. */
  | 'CertificateNameMismatch'
  /** The peer's certificate has expired or is not valid yet. */
  | 'CertificateExpired'
  /** The peer requires a client certificate and got none. */
  | 'ClientCertificateRequired'
  /** The peer does not trust this side's certificate. */
  | 'ClientCertificateRefused'
  /** The peer's hello does not prove its identity: the signature, the certificate or the connection does not match. */
  | 'PeerUnproven'
  /**
   * The peer violated the protocol: invalid data, a frame that is too long, more than its limits allow, or another
   * version.
   */
  | 'ProtocolViolation'
  /** The hello did not arrive in time. */
  | 'HelloTimeout'
  /** Nothing was received from the peer within the idle timeout. */
  | 'IdleTimeout'
  /** The connection failed during the session. */
  | 'ConnectionLost'
  /** The session was closed by either side, so this is no longer possible. */
  | 'SessionClosed'
  /** The peer aborted its writable side; `streamErrorCode` is its code. */
  | 'StreamReset'
  /** The peer cancelled its readable side; `streamErrorCode` is its code. */
  | 'StreamStopped';

/** Options for `QuicError`. */
export interface QuicErrorOptions {
  readonly cause?: unknown;
  /** Defaults to `session`. */
  readonly source?: 'stream' | 'session';
  /** The application code, an unsigned 32-bit integer. Only for `StreamReset` and `StreamStopped`. */
  readonly streamErrorCode?: number | undefined;
}

/** The error class of this package: the fields of the W3C's WebTransportError, plus a code for the cause. */
export class QuicError extends Error {
  readonly code: QuicErrorCode;
  /** Whether only one stream failed or the whole session (W3C WebTransport, WebTransportError). */
  readonly source: 'stream' | 'session';
  /** The application code with which the peer aborted or cancelled the stream, otherwise null. */
  readonly streamErrorCode: number | null;

  constructor(code: QuicErrorCode, message: string, options: QuicErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'WebTransportError';
    this.code = code;
    this.source = options.source ?? 'session';
    this.streamErrorCode = options.streamErrorCode ?? null;
  }
}

/** @returns whether the value is a `QuicError`, with one of these codes if any are given. */
export function isQuicError(value: unknown, ...codes: readonly QuicErrorCode[]): value is QuicError {
  return value instanceof QuicError && (codes.length === 0 || codes.includes(value.code));
}

export function invalidArgument(message: string, cause?: unknown): QuicError {
  return new QuicError('InvalidArgument', message, { cause });
}

/** The peer violated the protocol. */
export function violation(what: string): QuicError {
  return new QuicError('ProtocolViolation', `the peer sent ${what}`);
}

/** An error of one stream, which leaves its session open. */
export function streamError(
  code: QuicErrorCode,
  message: string,
  streamErrorCode?: number,
  cause?: unknown,
): QuicError {
  return new QuicError(code, message, { source: 'stream', streamErrorCode, cause });
}

/** An implementation should only throw `QuicError`s. Other errors end the stream too. */
export function asStreamError(error: unknown): QuicError {
  return isQuicError(error)
    ? error
    : streamError('ConnectionLost', `the stream failed: ${String(error)}`, undefined, error);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
