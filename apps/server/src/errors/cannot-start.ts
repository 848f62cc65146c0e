import { invalidArgument } from '@flotilla/errors/internal';
import { isNotCapable } from '@flotilla/node/internal';

/** The error for a user's command that could not be started. Deno's refusal explains itself. */
export function cannotStart([program]: readonly string[], cause: unknown): unknown {
  if (isNotCapable(cause)) return cause;
  const { code, message } = cause as NodeJS.ErrnoException;
  const why = code === 'ENOENT' ? 'command not found' : code === 'EACCES' ? 'permission denied' : message;
  return invalidArgument('command', `${program} cannot be started: ${why}`, { cause });
}
