import { FlotillaError } from '@flotilla/errors';

/** The node cannot do it yet: try again later. */
export function notReady(reason: string): FlotillaError<'NotReady'> {
  return new FlotillaError('NotReady', { message: reason, details: { reason } });
}

/** The node stops. */
export function nodeStops(): FlotillaError<'Shutdown'> {
  return new FlotillaError('Shutdown', { message: 'the node stops', details: {} });
}

/** The caller's signal aborted. `what` names the operation, and any work that continues. */
export function aborted(what: string, signal: AbortSignal | undefined): FlotillaError<'Aborted'> {
  return new FlotillaError('Aborted', {
    message: `aborted by the caller: ${what}`,
    details: {},
    cause: signal?.reason,
  });
}

/** The argument is wrong; `reason` is the whole message. */
export function badRequest(argument: string, reason: string): FlotillaError<'InvalidArgument'> {
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument, reason } });
}
