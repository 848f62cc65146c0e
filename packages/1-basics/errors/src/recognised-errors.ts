// Errors that the other side of a connection tells from others of their code. The constants below are part of the
// protocol and never change. A new case gets a field in `details`.
import { FlotillaError, isFlotillaError } from './flotilla-error.js';
import { awaitsRenewal, malformedFrame } from './named-errors.js';

const UNKNOWN_OPERATION = 'unknown operation';

/** The `resource` of Overloaded when a connection has too many watches. */
export const WATCHES_OF_CONNECTION = 'watches on one connection';

export function tokenExpired(): FlotillaError<'Unauthorized'> {
  return awaitsRenewal('token', 'the token has expired');
}

/** Whether a token was refused only because of its times, so that a new one may work. */
export function awaitsToken(error: unknown): error is FlotillaError<'Unauthorized'> {
  return isFlotillaError(error, 'Unauthorized') && error.details.awaits === 'token';
}

/** @param revoked The pin of the certificate's key, or its SPIFFE id */
export function certificateRevoked(revoked: string, reason: string): FlotillaError<'Unauthorized'> {
  return new FlotillaError('Unauthorized', { message: reason, details: { reason, revoked } });
}

/** A server does not have the admin operation that a client has named. */
export function unknownOperation(name: unknown): FlotillaError<'MalformedFrame'> {
  return malformedFrame(`${UNKNOWN_OPERATION} ${JSON.stringify(name)?.slice(0, 64)}`);
}

export function isUnknownOperation(error: unknown): error is FlotillaError<'MalformedFrame'> {
  return isFlotillaError(error, 'MalformedFrame') && error.details.reason.startsWith(UNKNOWN_OPERATION);
}

export function removedFromCluster(node: number): FlotillaError<'UnknownIncarnation'> {
  const advice =
    'Start it with an empty data folder and existingCluster (--existing-cluster) to join again, and with a new certificate if it had its own';
  const message = `node ${node} was taken out of the cluster; its id is not used again. ${advice}`;
  return new FlotillaError('UnknownIncarnation', { message, details: { node, state: 'decommissioned' } });
}

/** Tells a removal from a wiped or copied disk. */
export function isRemoval(error: unknown): boolean {
  return isFlotillaError(error, 'UnknownIncarnation') && error.details.state === 'decommissioned';
}

/** The `resource` of the error with which a group that is being copied refuses a write. */
export const COPY_BUDGET = 'bytes written during a copy';

/** Whether the budget of a group that is being copied has refused a write, here or on another node. */
export function exceedsWriteBudget(error: unknown): error is FlotillaError<'Overloaded'> {
  return isFlotillaError(error, 'Overloaded') && error.details.resource === COPY_BUDGET;
}
