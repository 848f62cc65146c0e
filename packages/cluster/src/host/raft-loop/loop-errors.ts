import { FlotillaError } from '@flotilla/errors';

/** A loop is started once. */
export function loopStartedTwice(state: string): FlotillaError<'InvalidArgument'> {
  return new FlotillaError('InvalidArgument', {
    message: 'a loop is started once',
    details: { argument: 'start', reason: state },
  });
}

/** A turn threw: a bug of the loop itself, for groups contain theirs. */
export function turnThrew(cause: unknown): FlotillaError<'Internal'> {
  const reason = cause instanceof Error ? cause.message : String(cause);
  return new FlotillaError('Internal', {
    message: `a turn of the loop threw: ${reason}; this node has left its groups`,
    details: { reason },
    cause,
  });
}
