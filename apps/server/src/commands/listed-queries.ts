// What the commands share that run a query on each instance or tenant.
import { badArgument, FlotillaError, invalidArgument, isError, isFlotillaError } from '@flotilla/errors/internal';
import { isThrownByCommand } from '@flotilla/machine-format/internal';
import { printable } from '@flotilla/node/internal';
import { ExitCode, WithExitCode } from '../errors/exit-code.js';

type Noun = 'instance' | 'tenant';

/** Parses the value of `--args`. @throws {FlotillaError} InvalidArgument */
export function argumentsIn(text: string | undefined): unknown {
  try {
    return text === undefined ? undefined : JSON.parse(text);
  } catch {
    throw badArgument('--args', 'be a JSON array', text);
  }
}

/** @param key As a listing yields it */
export function instanceName(noun: Noun, key: unknown): string {
  return `the ${noun} ${typeof key === 'string' ? JSON.stringify(key) : 'without a key'}`;
}

/** Throws the error of a query with the key of its instance. What the query has thrown is not a bug of the command. */
export function refuseQuery(noun: Noun, error: unknown): never {
  if (!isError(error) || !('instance' in error)) throw error;
  const failure = (why: string): string =>
    printable(`the query fails for ${instanceName(noun, error.instance)}: ${why}`);
  if (isFlotillaError(error) && !isThrownByCommand(error)) {
    const { code, details, outcome } = error;
    throw new FlotillaError(code, { message: failure(error.message.replace(`${code}: `, '')), details, outcome });
  }
  throw new WithExitCode(invalidArgument('query', failure(`${error.name}: ${error.message}`)), ExitCode.failure);
}
