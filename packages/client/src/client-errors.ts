import { FlotillaError, type Outcome, toFlotillaError } from '@flotilla/errors';
import { GROUP_WIDE_VSHARD } from '@flotilla/kv/protocol';

/** The deadline passed. `cause` is the error of the previous attempt. */
export function timedOut(
  operation: string,
  ms: number,
  outcome: Outcome,
  cause?: FlotillaError,
): FlotillaError<'Timeout'> {
  const last = cause === undefined ? '' : `; the last attempt: ${cause.message}`;
  return new FlotillaError('Timeout', {
    message: `${operation} did not finish within ${ms} ms${last}${outcomeText(outcome)}`,
    details: { operation, ms },
    outcome,
    cause,
  });
}

/** The caller's signal fired. */
export function aborted(operation: string, reason: unknown, outcome: Outcome): FlotillaError<'Aborted'> {
  return new FlotillaError('Aborted', {
    message: `${operation} was aborted by the caller${outcomeText(outcome)}`,
    details: {},
    outcome,
    cause: reason,
  });
}

export function clientClosed(operation: string, outcome: Outcome): FlotillaError<'Shutdown'> {
  return new FlotillaError('Shutdown', {
    message: `${operation}: the client is closed${outcomeText(outcome)}`,
    details: {},
    outcome,
  });
}

/** A bound of the client is reached. */
export function clientOverloaded(resource: string, limit: number): FlotillaError<'Overloaded'> {
  return new FlotillaError('Overloaded', {
    message: `${resource}: the limit of ${limit} is reached; nothing was sent, wait for answers first`,
    details: { resource, limit },
  });
}

/** A node's answer does not match the request. */
export function unexpectedResponse(
  from: string,
  cause: unknown,
  outcome: Outcome,
): FlotillaError<'UnexpectedResponse'> {
  return new FlotillaError('UnexpectedResponse', {
    message: `${from} sent an invalid answer: ${toFlotillaError(cause).message}`,
    details: { from },
    outcome,
    cause,
  });
}

/** The routing table has no owner for the request. */
export function notMapped(vshard: number): FlotillaError<'VShardNotMapped'> {
  const what = vshard === GROUP_WIDE_VSHARD ? 'the group' : `vShard ${vshard}`;
  return new FlotillaError('VShardNotMapped', {
    message: `no known group serves ${what}`,
    details: { vshard },
  });
}

/** No node that holds the group can be reached. */
export function noReplica(group: number): FlotillaError<'NotReady'> {
  return new FlotillaError('NotReady', {
    message: `no replica of group ${group} can be reached`,
    details: { reason: 'no replica can be reached' },
  });
}

/** An attempt timed out. */
export function noAnswer(address: string): FlotillaError<'ConnectionClosed'> {
  return new FlotillaError('ConnectionClosed', {
    message: `${address} does not answer`,
    details: { address },
  });
}

/** No connection could be opened. */
export function unreachable(address: string, cause: FlotillaError | undefined): FlotillaError<'Unreachable'> {
  return new FlotillaError('Unreachable', {
    message: `nobody answers at ${address}${cause === undefined ? '' : `: ${reasonOf(cause)}`}`,
    details: { address },
    cause,
  });
}

/** An error's message without its code, for use in another message. */
export function reasonOf({ code, message }: FlotillaError): string {
  const prefix = `${code}: `;
  return message.startsWith(prefix) ? message.slice(prefix.length) : message;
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
