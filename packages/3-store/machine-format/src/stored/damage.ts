import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';

/** The error for an instance whose keys a client has overwritten or deleted. */
export function damagedInstance(what: string, cause?: unknown): FlotillaError<'InvalidArgument'> {
  return invalidArgument(
    'instance',
    `the instance is damaged: ${what}; remove the instance, unless it is being imported`,
    { cause },
  );
}
