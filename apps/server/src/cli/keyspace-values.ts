import { checkKeyspaceName, isKeyspaceNumber } from '@flotilla/client/internal';
import { wholeNumber } from './flag-values.js';

/** @throws {FlotillaError} InvalidArgument */
export function keyspaceName(text: string): string {
  checkKeyspaceName(text);
  return text;
}

/** The value of `--keyspace`. */
export function keyspaceNameOrNumber(text: string): string | number {
  return text.trim() !== '' && isKeyspaceNumber(text) ? wholeNumber(0, 2 ** 44 - 1)(text) : keyspaceName(text);
}
