import { badArgument, FlotillaError, isFlotillaError } from '@flotilla/errors/internal';

const NAME_CHARACTERS_MAX = 128;
const NAME = new RegExp(`^(?!\\s)[^\\p{Cc}\\p{Cs}]{1,${NAME_CHARACTERS_MAX}}(?<!\\s)$`, 'u');

/** Whether a text is an integer, such as `7` or `0x100007`. On the command line, that is a numbered keyspace. */
export function isKeyspaceNumber(text: string): boolean {
  return /^[-+]?\d+$/.test(text) || Number.isSafeInteger(Number(text));
}

/** @throws {FlotillaError} InvalidArgument */
export function checkKeyspaceName(name: string): void {
  if (typeof name !== 'string' || !NAME.test(name)) {
    const must = `be a name of 1 to ${NAME_CHARACTERS_MAX} characters, without control characters or spaces at its ends`;
    throw badArgument('keyspace', must, name);
  }
  if (isKeyspaceNumber(name)) {
    throw badArgument('keyspace', "be a name such as 'tenant-7', since a number means a numbered keyspace", name);
  }
}

/** Puts the name into a KeyspaceDropped error, since the servers know a dropped keyspace only by its id. */
export function withKeyspaceName(error: unknown, name: string | number): unknown {
  if (!isFlotillaError(error, 'KeyspaceDropped')) return error;
  const message = `the keyspace ${JSON.stringify(String(name))} was dropped`;
  return new FlotillaError(error.code, { message, details: error.details, cause: error });
}
