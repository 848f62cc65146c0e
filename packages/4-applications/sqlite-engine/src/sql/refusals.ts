// What the text of a statement tells about whether it can be replicated. This catches mistakes; it is not a sandbox.
import { type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';
import type { Bindings } from './parameters.js';

/** The temporary tables of the engine, and those of a replay in `flotilla convert`. */
const OWN_NAME = /^flotilla_(?:reset|spooling|spool_\d+)$/;
/** A write may read this table of the adapter, but only a migration's end may change it. */
export const HISTORY_TABLE = 'flotilla_migrations';
export const CREATE_HISTORY =
  'CREATE TABLE IF NOT EXISTS flotilla_migrations (number INTEGER PRIMARY KEY, sql TEXT NOT NULL)';

const NUL_REASON =
  'a parameter has a NUL character, at which Deno and Node 26.0 would cut the text when they read it. ' +
  "Clean it with text.replaceAll('\\0', ''), or store it as a Uint8Array";

export function refused(sql: string, reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('sql', `${shown(sql)} is refused: ${reason}`);
}

/** For a runtime that cuts a text at its first NUL character. @throws {FlotillaError} InvalidArgument */
export function checkNoNul(sql: string, { values, named }: Bindings): void {
  if ([...values, ...(named?.values() ?? [])].some((value) => typeof value === 'string' && value.includes('\0')))
    throw refused(sql, NUL_REASON);
}

export function isOwnName(name: string): boolean {
  return OWN_NAME.test(name);
}

export function ownNameRefused(sql: string, name: string): FlotillaError<'InvalidArgument'> {
  return refused(sql, `the name ${name} belongs to Flotilla`);
}
