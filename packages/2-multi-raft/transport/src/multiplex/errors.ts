import { MalformedBytes } from '@flotilla/bytes';
import type { FlotillaError, Outcome } from '@flotilla/errors';
import {
  aborted,
  connectionClosed,
  invalidArgument,
  isError,
  limitExceeded,
  malformedFrame,
  overloaded,
  shutdown,
  unauthorized,
} from '@flotilla/errors/internal';
import type { CloseReason } from '../transport.js';

/** @returns the error for operations that were pending when the connection ended. */
export function connectionEnded(
  address: string,
  reason: CloseReason,
  outcome: Outcome,
): FlotillaError<'ConnectionClosed'> {
  const how = { local: 'was closed on this side', remote: 'was closed by the other side', broken: 'broke' }[reason.by];
  const why = reason.error === undefined ? '' : `: ${reason.error.message}`;
  return connectionClosed(address, `the connection with ${address} ${how}${why}`, { outcome, cause: reason.error });
}

/** @returns the error for an aborted operation. */
export function operationAborted(operation: string, cause: unknown, outcome: Outcome): FlotillaError<'Aborted'> {
  return aborted(`${operation} was aborted`, { outcome, cause });
}

/** The abort reason for aborts by the transport itself, with the error to report. */
export class OwnAbort {
  readonly error: Error;

  constructor(error: Error) {
    this.error = error;
  }
}

/** @returns the error for an aborted signal: Aborted, or the error of an `OwnAbort`. */
export function abortError(operation: string, signal: AbortSignal): Error {
  if (signal.reason instanceof OwnAbort) return signal.reason.error;
  return operationAborted(operation, signal.reason, 'definite');
}

/** @returns the error for any call on a closed transport. */
export function transportClosed(what: string): FlotillaError<'Shutdown'> {
  return shutdown(`${what} failed: the transport is closed`, { outcome: 'definite' });
}

/** @returns the error for bytes that violate the protocol. */
export function protocolViolated(address: string, reason: string, cause?: unknown): FlotillaError<'MalformedFrame'> {
  return malformedFrame(reason, { message: `${address} violated the protocol: ${reason}`, cause });
}

/** @returns the error for an exception thrown while reading a message. */
export function malformedBy(address: string, error: unknown): Error {
  if (error instanceof MalformedBytes) return protocolViolated(address, error.message, error);
  return asError(error);
}

/** @returns the error for something that exceeds a limit. */
export function tooManyBytes(
  limit: string,
  maximum: number,
  actual: number,
  outcome: Outcome = 'definite',
): FlotillaError<'LimitExceeded'> {
  const message = `${limit}: at most ${maximum} bytes are allowed, got ${actual}`;
  return limitExceeded(limit, maximum, actual, message, { outcome });
}

/** @returns the error for a peer that was refused, or that refused this side. */
export function unauthorizedPeer(address: string, reason: string): FlotillaError<'Unauthorized'> {
  return unauthorized(reason, { message: `${address}: ${reason}` });
}

/** @returns the error for a full queue. */
export function tooMany(resource: string, limit: number): FlotillaError<'Overloaded'> {
  return overloaded(resource, limit, { message: `too many ${resource}: the limit is ${limit}` });
}

/** @returns `thrown` if it is an Error, otherwise an Error that describes it. */
export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown), { cause: thrown });
}

/** A stream was used in a way that its state does not allow. */
export function misuse(reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('stream', reason);
}
