import { isQuicError, messageOf, QuicError, streamError } from '../errors.js';
import type { NativeClose } from './native-session.js';
import { tlsFailure } from './tls-failure.js';

/**
 * Converts Deno's stream errors, which are texts such as "stream reset by peer: error 55" and "sending stopped by peer:
 * error 55".
 */
export function denoStreamError(error: unknown): QuicError {
  if (isQuicError(error)) return error;
  const message = messageOf(error);
  const [, kind, code] = /(reset|stopped) by peer: error (\d+)/u.exec(message) ?? [];
  if (kind === undefined) return sessionError(error);
  return streamError(kind === 'reset' ? 'StreamReset' : 'StreamStopped', message, Number(code), error);
}

/** The connection ended during a call. */
export function sessionError(error: unknown): QuicError {
  return new QuicError('SessionClosed', `the connection has ended: ${messageOf(error)}`, { cause: error });
}

/**
 * Converts texts such as "aborted by peer: the cryptographic handshake failed: error 48", "timed out" and "closed by
 * peer: reason (code 7)".
 */
export function closeOf(error: unknown, refuser: 'this side' | 'the peer'): NativeClose {
  const message = messageOf(error);
  if (/timed out/u.test(message)) {
    const cause = new QuicError('IdleTimeout', 'nothing was received from the peer for too long');
    return { by: 'timeout', code: 0, reason: message, error: cause };
  }
  const failure = handshakeFailure(message, refuser);
  return {
    by: 'error',
    code: 0,
    reason: message,
    error: failure ?? new QuicError('ConnectionLost', `the connection failed: ${message}`, { cause: error }),
  };
}

/** Why a connection attempt failed. */
export function failureOf(error: unknown): QuicError {
  if (isQuicError(error)) return error;
  const message = messageOf(error);
  const refuser = message.startsWith('aborted by peer') ? 'the peer' : 'this side';
  return handshakeFailure(message, refuser) ?? connectFailure(message, error);
}

function connectFailure(message: string, cause: unknown): QuicError {
  const code =
    cause instanceof TypeError || /certificate|private key|PEM/iu.test(message) ? 'InvalidArgument' : 'ConnectFailed';
  return new QuicError(code, message, { cause });
}

function handshakeFailure(message: string, refuser: 'this side' | 'the peer'): QuicError | undefined {
  const [, alert, detail] = /cryptographic handshake failed: error (\d+)(?:: (.*))?/su.exec(message) ?? [];
  if (alert === undefined) return undefined;
  return tlsFailure(Number(alert), refuser, detail ?? '');
}
