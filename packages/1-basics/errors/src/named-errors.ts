// Constructors for the errors that many packages throw. An error of one subject has its constructor beside that
// subject.
import type { ErrorCode, ErrorDetails } from './error-codes.js';
import { FlotillaError, type FlotillaErrorOptions } from './flotilla-error.js';

/** Replaces the default message or outcome, or adds a cause. */
export type ErrorOverrides = Partial<Omit<FlotillaErrorOptions<ErrorCode>, 'details'>>;

function create<C extends ErrorCode>(
  code: C,
  details: ErrorDetails[C],
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<C> {
  return new FlotillaError(code, { message, details, ...overrides });
}

export function invalidArgument(
  argument: string,
  reason: string,
  overrides?: ErrorOverrides,
): FlotillaError<'InvalidArgument'> {
  return create('InvalidArgument', { argument, reason }, reason, overrides);
}

export function invalidAddress(text: string, reason: string): FlotillaError<'InvalidArgument'> {
  const cut = text.length > 200 ? `${text.slice(0, 200)}…` : text;
  return invalidArgument('address', reason, {
    message: `${JSON.stringify(cut)} is not an address: ${reason}. Give a URL such as ws://127.0.0.1:7001`,
  });
}

export function invalidConfig(key: string, reason: string, overrides?: ErrorOverrides): FlotillaError<'InvalidConfig'> {
  return create('InvalidConfig', { key, reason }, `${key}: ${reason}`, overrides);
}

export function notReady(reason: string, overrides?: ErrorOverrides): FlotillaError<'NotReady'> {
  return create('NotReady', { reason }, reason, overrides);
}

export function malformedFrame(reason: string, overrides?: ErrorOverrides): FlotillaError<'MalformedFrame'> {
  return create('MalformedFrame', { reason }, reason, overrides);
}

/** Converts the error of a byte reader. `what` names the format. */
export function malformed(what: string): (cause: Error) => FlotillaError<'MalformedFrame'> {
  return (cause) => malformedFrame(`${what}: ${cause.message}`, { cause });
}

export function unauthorized(reason: string, overrides?: ErrorOverrides): FlotillaError<'Unauthorized'> {
  return create('Unauthorized', { reason }, reason, overrides);
}

/**
 * A refusal that ends when a token or a certificate is renewed. Watches and followers wait for that, if it can happen.
 */
export function awaitsRenewal(
  awaits: 'token' | 'certificate',
  reason: string,
  overrides?: ErrorOverrides,
): FlotillaError<'Unauthorized'> {
  return create('Unauthorized', { reason, awaits }, reason, overrides);
}

export function internalError(reason: string, overrides?: ErrorOverrides): FlotillaError<'Internal'> {
  return create('Internal', { reason }, reason, overrides);
}

export function timedOut(operation: string, ms: number, overrides?: ErrorOverrides): FlotillaError<'Timeout'> {
  return create('Timeout', { operation, ms }, `${operation} did not finish within ${ms} ms`, overrides);
}

export function unreachable(
  address: string,
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'Unreachable'> {
  return create('Unreachable', { address }, message, overrides);
}

export function connectionClosed(
  address: string,
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'ConnectionClosed'> {
  return create('ConnectionClosed', { address }, message, overrides);
}

export function addressInUse(
  address: string,
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'AddressInUse'> {
  return create('AddressInUse', { address }, message, overrides);
}

export function unexpectedResponse(
  from: string,
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'UnexpectedResponse'> {
  return create('UnexpectedResponse', { from }, message, overrides);
}

export function incompatibleVersion(
  ours: string,
  theirs: string,
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'IncompatibleVersion'> {
  return create('IncompatibleVersion', { ours, theirs }, message, overrides);
}

/** Makes the error for data in a format version that this build does not read. */
export function unsupportedVersion(
  what: string,
  ours: number,
  advice: string = 'Upgrade this node',
): (theirs: number) => FlotillaError<'IncompatibleVersion'> {
  return (theirs) => {
    const message = `${what} has format version ${theirs}, this build reads ${ours}. ${advice}`;
    return incompatibleVersion(String(ours), String(theirs), message);
  };
}

export function limitExceeded(
  limit: string,
  maximum: number,
  actual: number,
  message: string,
  overrides?: ErrorOverrides,
): FlotillaError<'LimitExceeded'> {
  return create('LimitExceeded', { limit, maximum, actual }, message, overrides);
}

/** A queue or a count is at its limit, and the request was not started. */
export function overloaded(resource: string, limit: number, overrides?: ErrorOverrides): FlotillaError<'Overloaded'> {
  const message = `${resource}: the limit of ${limit} is reached; nothing was done, try again a little later`;
  return create('Overloaded', { resource, limit }, message, overrides);
}

export function aborted(message: string, overrides?: ErrorOverrides): FlotillaError<'Aborted'> {
  return create('Aborted', {}, message, overrides);
}

export function shutdown(message: string, overrides?: ErrorOverrides): FlotillaError<'Shutdown'> {
  return create('Shutdown', {}, message, overrides);
}
