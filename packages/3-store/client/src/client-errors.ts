import { FlotillaError, isFlotillaError, type Outcome } from '@flotilla/errors';
import {
  aborted,
  connectionClosed,
  invalidArgument,
  notReady,
  overloaded,
  reasonOf,
  shutdown,
  timedOut,
  toFlotillaError,
  unexpectedResponse,
  unreachable,
} from '@flotilla/errors/internal';
import { GROUP_WIDE_VSHARD } from '@flotilla/protocol/internal';

export { reasonOf };

/** Why connections, leases and watches end when the history of the cluster has been replaced. */
export const CLUSTER_REPLACED = 'the cluster was restored or recovered';

/** The deadline passed. `cause` is the error of the previous attempt. */
export function callTimedOut(operation: string, ms: number, outcome: Outcome, cause?: FlotillaError): FlotillaError {
  const last = cause === undefined ? '' : `; the last attempt: ${cause.message}`;
  const message = `${operation} did not finish within ${ms} ms${last}${outcomeText(outcome)}`;
  return timedOut(operation, ms, { message, outcome, cause });
}

/** The caller's signal fired. */
export function callAborted(operation: string, cause: unknown, outcome: Outcome): FlotillaError {
  return aborted(`${operation} was aborted by the caller${outcomeText(outcome)}`, { outcome, cause });
}

export function clientClosed(operation: string, outcome: Outcome): FlotillaError {
  return shutdown(`${operation}: the client is closed${outcomeText(outcome)}`, { outcome });
}

/** A limit of the client is reached. */
export function clientOverloaded(resource: string, limit: number): FlotillaError<'Overloaded'> {
  return overloaded(resource, limit, {
    message: `${resource}: the limit of ${limit} is reached; nothing was sent, wait for answers first`,
  });
}

/** A node's answer does not match the request. */
export function invalidAnswer(from: string, cause: unknown, outcome: Outcome): FlotillaError {
  const message = `${from} sent an invalid answer: ${toFlotillaError(cause).message}`;
  return unexpectedResponse(from, message, { outcome, cause });
}

/** The routing table has no owner for the request. */
export function notMapped(vshard: number): FlotillaError<'VShardNotMapped'> {
  const what = vshard === GROUP_WIDE_VSHARD ? 'the group' : `vShard ${vshard}`;
  return new FlotillaError('VShardNotMapped', {
    message: `no known group serves ${what}`,
    details: { vshard },
  });
}

/** A numbered keyspace, or a compaction, names a group that the cluster does not have. */
export function noSuchGroup(group: number, groups: readonly number[]): FlotillaError {
  const message =
    `there is no group ${group}; the highest is ${groups.at(-1)}. A numbered keyspace lives in the group that its ` +
    "lowest 20 bits name. Use a named keyspace, whose group is chosen for you: client.keyspace('orders'), or --keyspace orders";
  return invalidArgument('keyspace', `there is no group ${group}`, { message });
}

export function noReplica(group: number): FlotillaError {
  return notReady('no replica can be reached', { message: `no replica of group ${group} can be reached` });
}

/** Whether a dial has failed because the program's function gave no valid token. */
export function lacksToken(error: FlotillaError | undefined): error is FlotillaError {
  return isFlotillaError(error, 'Unreachable') && error.details.address === 'token';
}

/** An attempt timed out. */
export function noAnswer(address: string): FlotillaError {
  return connectionClosed(address, `${address} does not answer`);
}

export function dialFailed(address: string, cause: FlotillaError | undefined): FlotillaError {
  return unreachable(address, `nobody answers at ${address}${cause === undefined ? '' : `: ${reasonOf(cause)}`}`, {
    cause,
  });
}

/** Whether a node has refused the client itself, which no retry can change. */
export function refusesClient({ code }: FlotillaError): boolean {
  return code === 'Unauthorized' || code === 'WrongCluster' || code === 'IncompatibleVersion';
}

/** The same error with another outcome. */
export function withOutcome(error: FlotillaError, outcome: Outcome): FlotillaError {
  if (error.outcome === outcome) return error;
  return new FlotillaError(error.code, {
    message: `${reasonOf(error)}${outcomeText(outcome)}`,
    details: error.details,
    outcome,
    cause: error,
  });
}

function outcomeText(outcome: Outcome): string {
  return outcome === 'unknown' ? '; an attempt that was sent may still be applied' : '';
}
