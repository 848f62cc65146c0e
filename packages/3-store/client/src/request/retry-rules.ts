import { type ErrorCode, type FlotillaError, isFlotillaError, WATCHES_OF_CONNECTION } from '@flotilla/errors/internal';
import { refusesClient } from '../client-errors.js';
import type { RequestKind } from './pending-request.js';

/**
 * How a failed attempt is handled.
 *
 * - `refused`: every node would refuse the request.
 * - `redirected`: retry at another node or group.
 * - `busy`: retry at the same node later.
 * - `broken`: avoid this node for now.
 */
export type FailureKind = 'refused' | 'redirected' | 'busy' | 'broken';

/** Every code that an attempt can end with and that is not a refusal of the request itself. */
const KINDS: { readonly [C in ErrorCode]?: FailureKind } = {
  NotLeader: 'redirected',
  WrongOwner: 'redirected',
  VShardNotMapped: 'redirected',
  GroupNotFound: 'redirected',
  GroupStopped: 'broken',
  ProposalDropped: 'busy',
  ProposalOutcomeUnknown: 'redirected',
  QuorumLost: 'broken',
  Overloaded: 'busy',
  NotReady: 'broken',
  StorageFailed: 'broken',
  StorageFull: 'broken',
  StorageCorrupt: 'broken',
  Unreachable: 'broken',
  ConnectionClosed: 'broken',
  Timeout: 'broken',
  Aborted: 'broken',
  Shutdown: 'broken',
  Internal: 'broken',
  UnexpectedResponse: 'broken',
  WrongCluster: 'broken',
  IncompatibleVersion: 'broken',
  Unauthorized: 'broken',
};

/** The kind of a failed attempt. A code that is not known here is a refusal. */
export function failureKind(error: Pick<FlotillaError, 'code'>): FailureKind {
  return KINDS[error.code] ?? 'refused';
}

/**
 * Whether the failure of a whole request may end by itself. Whatever follows keys, a state or a query, or waits for a
 * lock, then tries again.
 */
export function isPassing(error: FlotillaError): boolean {
  if (refusesClient(error)) return isFlotillaError(error, 'Unauthorized') && error.details.awaits === 'certificate';
  // The engine has tried other nodes after an invalid answer, so another request would get one too.
  return error.code !== 'UnexpectedResponse' && failureKind(error) !== 'refused';
}

/**
 * Whether a request may be retried after an unknown outcome. A read changes nothing, each attempt to register opens
 * another session, and a session applies each command only once.
 */
export function mayRepeat(kind: RequestKind, inSession: boolean): boolean {
  return kind !== 'write' || inSession;
}

/** Whether a server has refused because the subject of the client's token has too many of these open. */
export function exceedsCount(error: FlotillaError, count: 'connections' | 'watches' | 'requestsInFlight'): boolean {
  return isFlotillaError(error, 'Overloaded') && error.details.resource === count;
}

/** Whether a server has refused because the subject, or the connection, has too many watches. */
export function exceedsWatches(error: FlotillaError): boolean {
  return isFlotillaError(error, 'Overloaded') && ['watches', WATCHES_OF_CONNECTION].includes(error.details.resource);
}

/** How long a limit of the token's subject will refuse a request at least, in ms. Undefined for every other error. */
export function limitWaitMs(error: FlotillaError): number | undefined {
  if (exceedsCount(error, 'requestsInFlight') || exceedsCount(error, 'connections')) return 0;
  return isFlotillaError(error, 'Overloaded') ? error.details.retryAfterMs : undefined;
}
