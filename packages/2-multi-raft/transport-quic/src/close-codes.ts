import { connectionClosed } from '@flotilla/errors/internal';
import { tooMany } from '@flotilla/transport/internal/multiplex';

/** Codes for closing a QUIC connection (application codes of CONNECTION_CLOSE, RFC 9000 section 19.19). */
export const CloseCode = {
  /** Closed gracefully. Also sent when a page is closed. */
  NORMAL: 0,
  /** Closed after an error. */
  BROKEN: 1,
  /** The listener accepts no more connections. */
  FULL: 2,
} as const;

/** The error for the other side's close code; undefined for a graceful close. */
export function closeError(address: string, code: number, reason: string): Error | undefined {
  const why = reason === '' ? '' : `: ${reason}`;
  switch (code) {
    case CloseCode.NORMAL:
      return undefined;
    case CloseCode.FULL:
      return tooMany(`connections of ${address}`, 0);
    default:
      return connectionClosed(address, `the connection with ${address} broke (close code ${code}${why})`);
  }
}
