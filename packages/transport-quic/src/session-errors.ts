import { FlotillaError, toFlotillaError } from '@flotilla/errors';
import { isQuicError, type QuicError } from '@flotilla/quic-transport-ponyfill';
import { asError, invalidConfig, malformedFrame } from '@flotilla/transport/multiplex';

/** @returns the typed error for a session that failed to open, or ended. @param url The address of the other side. */
export function sessionError(url: string, error: unknown): Error {
  return isQuicError(error) ? quicError(url, error) : asError(error);
}

/**
 * @returns the typed error for a failed dial. A session that ended before it was open counts as unreachable. So does a
 * missing QUIC implementation: the node may be reachable through other transports, so this must not end a join.
 */
export function dialError(url: string, error: unknown): Error {
  const cause = isQuicError(error, 'ConnectFailed') ? error.cause : error;
  if (cause instanceof Error && cause.name === 'NotCapable') return toFlotillaError(cause);
  if (isQuicError(error, 'NativeLibraryMissing', 'Unsupported')) {
    return unreachable(url, `cannot be dialled here: ${error.message}`, error);
  }
  if (isQuicError(error, 'SessionClosed', 'IdleTimeout', 'ConnectionLost', 'StreamReset', 'StreamStopped')) {
    return unreachable(url, `closed the connection before it was open: ${error.message}`, error);
  }
  return sessionError(url, error);
}

function unreachable(url: string, what: string, cause: QuicError): FlotillaError<'Unreachable'> {
  return new FlotillaError('Unreachable', { message: `${url} ${what}`, details: { address: url }, cause });
}

function quicError(url: string, error: QuicError): Error {
  switch (error.code) {
    case 'CertificateUntrusted':
    case 'CertificateNameMismatch':
    case 'CertificateExpired':
    case 'ClientCertificateRequired':
    case 'ClientCertificateRefused':
    case 'PeerUnproven':
      return new FlotillaError('Unauthorized', {
        message: `${url}: a certificate was not accepted, either theirs or ours (${error.code}: ${error.message})`,
        details: { reason: error.code },
        cause: error,
      });
    case 'NativeLibraryMissing':
    case 'Unsupported':
    case 'InvalidArgument':
      return invalidConfig('quic', `${url}: ${error.message}`, error);
    case 'ProtocolViolation':
      return malformedFrame(url, error.message, error);
    case 'ListenFailed':
      return listenError(url, error);
    case 'IdleTimeout':
    case 'ConnectionLost':
    case 'SessionClosed':
    case 'StreamReset':
    case 'StreamStopped':
      return new FlotillaError('ConnectionClosed', {
        message: `the connection with ${url} broke: ${error.message}`,
        details: { address: url },
        cause: error,
      });
    case 'ConnectTimeout':
    case 'ConnectFailed':
    case 'AlpnMismatch':
    case 'HelloTimeout':
      return unreachable(url, `cannot be reached: ${error.message}`, error);
  }
}

function listenError(url: string, error: QuicError): Error {
  const { cause } = error;
  const code = cause instanceof Error && 'code' in cause ? cause.code : undefined;
  if (code === 'EADDRINUSE' || /EADDRINUSE|address (already )?in use/i.test(error.message)) {
    return new FlotillaError('AddressInUse', {
      message: `${url} is in use by another process; choose another port, or 0 for a free one`,
      details: { address: url },
      cause: error,
    });
  }
  return invalidConfig('listen', `cannot bind ${url}: ${error.message}`, error);
}
