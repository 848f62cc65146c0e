import { type ErrorDetails, FlotillaError, incompatibleVersion } from '@flotilla/errors/internal';

/** A change was refused because too few voters of a group are reachable. */
export function quorumLost(details: ErrorDetails['QuorumLost'], message: string): FlotillaError<'QuorumLost'> {
  return new FlotillaError('QuorumLost', { message, details, outcome: 'definite' });
}

/** A change was refused because it would leave a group with too few voters, or lose its data. */
export function unsafeChange(
  details: ErrorDetails['UnsafeMembershipChange'],
  message: string,
): FlotillaError<'UnsafeMembershipChange'> {
  return new FlotillaError('UnsafeMembershipChange', { message, details });
}

/** An operation or a node needs another cluster level. */
export function levelMismatch(ours: number, theirs: number, message: string): FlotillaError<'IncompatibleVersion'> {
  return incompatibleVersion(`cluster level ${ours}`, `cluster level ${theirs}`, message);
}

/** A seed refused this node, and a retry cannot help. */
export function joinRejected(by: string, cause: FlotillaError, message: string): FlotillaError<'JoinRejected'> {
  return new FlotillaError('JoinRejected', { message, details: { by, reason: cause.message }, cause });
}
