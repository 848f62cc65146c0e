import { FlotillaError, reasonOf, toFlotillaError } from '@flotilla/errors/internal';

/** The error of a restore that has failed after some of its writes. @param state Says how far it has come */
export function partlyRestored(cause: unknown, state: string): FlotillaError {
  const error = toFlotillaError(cause);
  // What the cause says about its one write is not true of the restore.
  const reason = reasonOf(error).replace(/; nothing was \w+/, '');
  const message = `${reason}. ${state}. Repeat the command with the same file or point to finish the restore`;
  return new FlotillaError(error.code, { message, details: error.details, outcome: 'unknown', cause });
}
