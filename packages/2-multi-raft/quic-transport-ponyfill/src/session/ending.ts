import { invalidArgument, QuicError } from '../errors.js';
import { CLOSE_KINDS, type CloseKind } from '../framing/control-frames.js';
import type { NativeClose } from '../native/native-session.js';
import type { CloseInfo } from '../session.js';

/** How a session ended. */
export type Ending =
  | { readonly type: 'closed'; readonly info: CloseInfo }
  | { readonly type: 'failed'; readonly error: QuicError };

/** Maximum length of a reason in UTF-8 bytes (W3C WebTransport, the close method). */
const MAX_REASON_BYTES = 1024;

/**
 * The CONNECTION_CLOSE code for raw QUIC, to which the kind is added. The reason contains the application's code and
 * reason as "code:reason".
 */
const QUIC_CLOSE = 0x51_54_50_00;

/** Fills in the defaults. The reason is cut to 1,024 bytes, as specified. @throws QuicError `InvalidArgument` */
export function closeInfo(info: Partial<CloseInfo>): CloseInfo {
  const { closeCode = 0, reason = '' } = info;
  if (!Number.isInteger(closeCode) || closeCode < 0 || closeCode > 0xffff_ffff) {
    throw invalidArgument(`closeCode must be an unsigned 32-bit integer, got ${closeCode}`);
  }
  return { closeCode, reason: cutText(reason, MAX_REASON_BYTES) };
}

/** The contents of CONNECTION_CLOSE, for a peer that can no longer be reached through the control stream. */
export function quicClose(kind: CloseKind, info: CloseInfo): { readonly code: number; readonly reason: string } {
  return { code: QUIC_CLOSE + CLOSE_KINDS.indexOf(kind), reason: `${info.closeCode}:${info.reason}` };
}

/** How the session ended, for a carrier with the application's own codes: a WebTransport session. */
export function endingOf(close: NativeClose): Ending {
  if (close.by === 'timeout' || close.by === 'error') return { type: 'failed', error: connectionError(close) };
  return { type: 'closed', info: { closeCode: clamp(close.code), reason: cutText(close.reason, MAX_REASON_BYTES) } };
}

/**
 * How the session ended, for raw QUIC, where the code of CONNECTION_CLOSE includes the kind (`quicClose`). `side` is
 * this side.
 */
export function quicEndingOf(close: NativeClose, side: 'client' | 'server'): Ending {
  const said = close.by === 'local' || close.by === 'peer';
  const kind = said ? CLOSE_KINDS[close.code - QUIC_CLOSE] : undefined;
  if (kind === undefined) return endingOf(close);
  const colon = close.reason.indexOf(':');
  const code = Number(close.reason.slice(0, Math.max(colon, 0)));
  return peerEnding(kind, clamp(code), close.reason.slice(colon + 1), side);
}

/** How the session ended, as reported by the peer. `side` is this side. */
export function peerEnding(kind: CloseKind, code: number, reason: string, side: 'client' | 'server'): Ending {
  switch (kind) {
    case 'application':
      return { type: 'closed', info: { closeCode: code, reason: cutText(reason, MAX_REASON_BYTES) } };
    case 'violation':
      return { type: 'failed', error: new QuicError('ProtocolViolation', `the peer closed the session: ${reason}`) };
    case 'refused':
      return { type: 'failed', error: refusedBy(side, reason) };
    case 'timeout':
      return { type: 'failed', error: new QuicError('IdleTimeout', `the peer closed the session: ${reason}`) };
  }
}

/** The error for streams and calls of an ended session. */
export function errorOf(ending: Ending): QuicError {
  if (ending.type === 'failed') return ending.error;
  const { closeCode, reason } = ending.info;
  return new QuicError(
    'SessionClosed',
    `the session is closed: code ${closeCode}${reason === '' ? '' : `, ${reason}`}`,
  );
}

function refusedBy(side: 'client' | 'server', reason: string): QuicError {
  return side === 'client'
    ? new QuicError('ClientCertificateRefused', `the server refused this side: ${reason}`)
    : new QuicError('PeerUnproven', `the client refused this side's proof: ${reason}`);
}

function connectionError(close: NativeClose): QuicError {
  if (close.error instanceof QuicError) return close.error;
  return new QuicError('ConnectionLost', `the connection failed: ${close.reason}`, { cause: close.error });
}

function clamp(code: number): number {
  return Number.isInteger(code) && code >= 0 && code <= 0xffff_ffff ? code : 0;
}

/** The longest prefix of a text with at most this many UTF-8 bytes. */
function cutText(text: string, maxBytes: number): string {
  const encoded = new Uint8Array(maxBytes);
  const { read } = new TextEncoder().encodeInto(text, encoded);
  return text.slice(0, read).toWellFormed();
}
