import {
  awaitsRenewal,
  connectionClosed,
  type FlotillaError,
  isError,
  toFlotillaError,
  unauthorized,
  unreachable,
} from '@flotilla/errors/internal';
import { isQuicError, type QuicError } from '@flotilla/quic-transport-ponyfill';
import { bindFailed } from '@flotilla/transport/internal';
import { asError, invalidOption, protocolViolated } from '@flotilla/transport/internal/multiplex';

const WHY_SILENT = 'if the server runs, the path may drop UDP or long packets: open the UDP port, or use wss:';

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
  if (isError(cause) && cause.name === 'NotCapable') return toFlotillaError(cause);
  if (isQuicError(error, 'NativeLibraryMissing', 'Unsupported')) {
    return dialFailed(url, `cannot be dialled here: ${error.message}`, error);
  }
  if (isQuicError(error, 'SessionClosed', 'IdleTimeout', 'ConnectionLost', 'StreamReset', 'StreamStopped')) {
    return dialFailed(url, `closed the connection before it was open: ${error.message}`, error);
  }
  return sessionError(url, error);
}

function dialFailed(url: string, what: string, cause: QuicError): FlotillaError<'Unreachable'> {
  return unreachable(url, `${url} ${what}`, { cause });
}

function quicError(url: string, error: QuicError): Error {
  switch (error.code) {
    case 'CertificateExpired':
      return awaitsRenewal('certificate', error.code, certificateRefusal(url, error));
    case 'CertificateUntrusted':
    case 'CertificateNameMismatch':
    case 'ClientCertificateRequired':
    case 'ClientCertificateRefused':
    case 'PeerUnproven':
      return unauthorized(error.code, certificateRefusal(url, error));
    case 'NativeLibraryMissing':
    case 'Unsupported':
    case 'InvalidArgument':
      return invalidOption('quic', `${url}: ${error.message}`, error);
    case 'ProtocolViolation':
      return protocolViolated(url, error.message, error);
    case 'ListenFailed':
      return listenError(url, error);
    case 'IdleTimeout':
    case 'ConnectionLost':
    case 'SessionClosed':
    case 'StreamReset':
    case 'StreamStopped':
      return connectionClosed(url, `the connection with ${url} broke: ${error.message}`, { cause: error });
    case 'ConnectTimeout':
      return dialFailed(url, `cannot be reached: ${error.message} (${WHY_SILENT})`, error);
    case 'ConnectFailed':
    case 'AlpnMismatch':
    case 'HelloTimeout':
      return dialFailed(url, `cannot be reached: ${error.message}`, error);
  }
}

function certificateRefusal(url: string, cause: QuicError): { readonly message: string; readonly cause: Error } {
  return {
    message: `${url}: a certificate was not accepted, either theirs or ours (${cause.code}: ${cause.message})`,
    cause,
  };
}

function listenError(url: string, error: QuicError): Error {
  const { cause } = error;
  const code = isError(cause) && 'code' in cause ? cause.code : undefined;
  return bindFailed(url, error, code === 'EADDRINUSE' || /EADDRINUSE|address (already )?in use/i.test(error.message));
}
