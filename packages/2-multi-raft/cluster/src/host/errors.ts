import { type ErrorDetails, FlotillaError, isFlotillaError } from '@flotilla/errors';
import {
  aborted,
  type ErrorOverrides,
  internalError,
  invalidArgument,
  isError,
  notReady,
  shutdown,
} from '@flotilla/errors/internal';

/** A thrown value as an Error. */
export function asError(cause: unknown): Error {
  return isError(cause) ? cause : new Error(String(cause));
}

/** An invalid argument. The message begins with its name. */
export function argumentError(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument(argument, reason, { message: `${argument}: ${reason}` });
}

/** The node stops. */
export function nodeStops(): FlotillaError<'Shutdown'> {
  return shutdown('the node stops');
}

/** The caller's signal aborted. `what` names the operation, and any work that continues. */
export function abortedByCaller(what: string, signal: AbortSignal | undefined): FlotillaError<'Aborted'> {
  return aborted(`aborted by the caller: ${what}`, { cause: signal?.reason });
}

/** This node does not lead the group: nothing was appended. */
export function notLeader(group: number, leader: number, address: string | undefined): FlotillaError<'NotLeader'> {
  const where =
    leader === 0
      ? 'no leader is known: try again after an election timeout'
      : `node ${leader} leads${address === undefined ? '' : ` at ${address}`}: ask there`;
  const details = leader === 0 ? { group } : { group, leader, ...(address === undefined ? {} : { address }) };
  return wrongLeader(details, `this node does not lead group ${group}; ${where}`);
}

/** NotLeader with a message of its own. `details.leader` names the node to ask, if it is known. */
export function wrongLeader(
  details: ErrorDetails['NotLeader'],
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'NotLeader'> {
  return new FlotillaError('NotLeader', { message, details, ...overrides });
}

/** The group stopped before the call. @param doing What failed, such as `taking a snapshot` */
export function groupStopped(group: number, cause: Error | undefined, doing?: string): FlotillaError<'GroupStopped'> {
  const reason = cause?.message ?? 'unknown';
  // A restart does not help a member that was removed or has lost its folder.
  const advice = isFlotillaError(cause, 'UnknownIncarnation')
    ? ''
    : '; ask another replica. If this one does not run again by itself, fix the cause and restart this node';
  return new FlotillaError('GroupStopped', {
    message: `group ${group} stopped on this node${doing === undefined ? '' : ` while ${doing}`}: ${reason}${advice}`,
    details: { group, reason },
    outcome: 'definite',
    cause,
  });
}

/** The core did not append the proposal for a reason that is neither leadership nor load. */
export function proposalDropped(group: number, reason: string): FlotillaError<'ProposalDropped'> {
  return new FlotillaError('ProposalDropped', {
    message: `group ${group} did not take the proposal: ${reason}; it was not and will not be applied`,
    details: { group, reason },
  });
}

/** The proposal is in a log, and whether it will be applied cannot be known here. */
export function outcomeUnknown(
  group: number,
  index: number | undefined,
  why: string,
  cause?: unknown,
): FlotillaError<'ProposalOutcomeUnknown'> {
  return new FlotillaError('ProposalOutcomeUnknown', {
    message: `${why}; whether the proposal${index === undefined ? '' : ` at index ${index}`} of group ${group} will be applied is not known: read before trying again, or use a session`,
    details: { group, ...(index === undefined ? {} : { index }) },
    cause,
  });
}

/** The node does not hold the group, or dropped it while the call waited. */
export function groupNotFound(
  group: number,
  message: string = `this node holds no replica of group ${group}`,
): FlotillaError<'GroupNotFound'> {
  return new FlotillaError('GroupNotFound', { message, details: { group } });
}

/** The configuration of the group does not allow the change. */
export function confChangeInvalid(details: ErrorDetails['ConfChangeInvalid'], message: string): FlotillaError {
  return new FlotillaError('ConfChangeInvalid', { message, details });
}

/** Stored data is lost, or its parts do not fit together. */
export function storageCorrupt(
  details: ErrorDetails['StorageCorrupt'],
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'StorageCorrupt'> {
  return new FlotillaError('StorageCorrupt', { message, details, ...overrides });
}

/** Two nodes belong to different clusters. */
export function wrongCluster(
  details: ErrorDetails['WrongCluster'],
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'WrongCluster'> {
  return new FlotillaError('WrongCluster', { message, details, ...overrides });
}

/** The cluster does not accept this disk or process as the node. */
export function unknownIncarnation(node: number, message: string): FlotillaError<'UnknownIncarnation'> {
  return new FlotillaError('UnknownIncarnation', { message, details: { node } });
}

/** Another node has, or had, this id. */
export function nodeIdCollision(node: number, message: string): FlotillaError<'NodeIdCollision'> {
  return new FlotillaError('NodeIdCollision', { message, details: { node } });
}

/** The node stops, and the request never reached a log. */
export function shutdownBeforeAppend(what: string): FlotillaError<'Shutdown'> {
  return shutdown(`the node stops; ${what} was aborted before it reached a log`, { outcome: 'definite' });
}

/** The loop was already started. */
export function loopStartedTwice(state: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('start', state, { message: 'a loop is started once' });
}

/** A turn threw. That is a bug in the loop itself, since groups catch their own errors. */
export function turnThrew(cause: unknown): FlotillaError<'Internal'> {
  const reason = asError(cause).message;
  return internalError(reason, {
    message: `a turn of the loop threw: ${reason}; this node has left its groups`,
    cause,
  });
}

/** The loop was not started, or is still recovering. */
export function loopNotStarted(): FlotillaError<'NotReady'> {
  return notReady('loop not started', { message: 'the loop of these groups does not run yet: start it first' });
}
