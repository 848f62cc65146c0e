// Errors that the other side of a connection tells from others of their code. Earlier releases know them only by the
// texts below, so these are part of the protocol and never change. The rest of a message may.
// A new case gets a field in `details` instead.
import { FlotillaError, isFlotillaError } from './flotilla-error.js';
import { awaitsRenewal, malformedFrame } from './named-errors.js';

const TOKEN_EXPIRED = 'the token has expired';
const REMOVED = 'was taken out of the cluster';
const UNKNOWN_OPERATION = 'unknown operation';

/** The `resource` of Overloaded when a connection has too many watches. */
export const WATCHES_OF_CONNECTION = 'watches on one connection';

export function tokenExpired(): FlotillaError<'Unauthorized'> {
  return awaitsRenewal('token', TOKEN_EXPIRED);
}

/** Whether a token was refused only because of its time. Servers before 0.6 do not send `awaits`. */
export function awaitsToken(error: unknown): error is FlotillaError<'Unauthorized'> {
  if (!isFlotillaError(error, 'Unauthorized')) return false;
  return error.details.awaits === 'token' || error.details.reason === TOKEN_EXPIRED;
}

/** A server does not have the admin operation that a client has named. */
export function unknownOperation(name: unknown): FlotillaError<'MalformedFrame'> {
  return malformedFrame(`${UNKNOWN_OPERATION} ${JSON.stringify(name)?.slice(0, 64)}`);
}

export function isUnknownOperation(error: unknown): error is FlotillaError<'MalformedFrame'> {
  return isFlotillaError(error, 'MalformedFrame') && error.details.reason.startsWith(UNKNOWN_OPERATION);
}

export function removedFromCluster(node: number): FlotillaError<'UnknownIncarnation'> {
  const advice = 'Start it with an empty data folder and existingCluster (--existing-cluster) to join again';
  const message = `node ${node} ${REMOVED}; its id is not used again. ${advice}`;
  return new FlotillaError('UnknownIncarnation', { message, details: { node, state: 'decommissioned' } });
}

/** Tells a removal from a wiped or copied disk. Nodes before 0.6 do not send `state`. */
export function isRemoval(error: unknown): boolean {
  if (!isFlotillaError(error, 'UnknownIncarnation')) return false;
  return error.details.state === 'decommissioned' || error.message.includes(REMOVED);
}

/** The `resource` of the error with which a group that is being copied refuses a write. */
export const COPY_BUDGET = 'bytes written during a copy';

/** Whether the budget of a group that is being copied has refused a write, here or on another node. */
export function exceedsWriteBudget(error: unknown): error is FlotillaError<'Overloaded'> {
  return isFlotillaError(error, 'Overloaded') && error.details.resource === COPY_BUDGET;
}
