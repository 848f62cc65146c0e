// SQLite binds NULL for a missing parameter and for NaN, reads a statement only up to a NUL, and gets U+FFFD for half
// of an emoji. It reports none of that.
import { type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';
import type { Bindings, NameRules } from './parameters.js';

const HALF_PAIR = 'half of a surrogate pair, as slice leaves of an emoji, which SQLite would change to U+FFFD';

/** Why SQLite would run another text than this one; undefined if it would not. */
export function flawOfSql(sql: string): string | undefined {
  if (sql.includes('\0')) return 'has a NUL character, after which SQLite would ignore the rest. Write char(0) for it';
  return sql.isWellFormed() ? undefined : `has ${HALF_PAIR}. Remove it, or call toWellFormed() on the text`;
}

/**
 * Refuses a run in which a parameter would not get the value that was given. `node:sqlite` refuses surplus values.
 *
 * @param parameters As `parameterNamesOf` gives them
 * @throws {FlotillaError} InvalidArgument
 */
export function checkBindings(
  { sql, parameters }: { readonly sql: string; readonly parameters: readonly (string | undefined)[] },
  { named, values }: Bindings,
  { allowBareNamedParameters }: NameRules,
): void {
  let position = 0;
  for (const name of parameters) {
    const isPositional = name === undefined || name.startsWith('?');
    if (isPositional) position++;
    let value: unknown = isPositional ? values[position - 1] : undefined;
    if (value === undefined && name !== undefined && named !== undefined) {
      const isBare = allowBareNamedParameters && !named.has(name);
      value = named.get(isBare ? name.slice(1) : name);
      // Node gives a bare name to only one of `:a` and `@a`.
      if (isBare && [...':@$'].some((sign) => sign !== name[0] && parameters.includes(sign + name.slice(1))))
        throw badParameter(sql, name, 'occurs with two signs. Use one sign for it');
    }
    const flaw = flawOfValue(value);
    if (flaw !== undefined) throw badParameter(sql, name ?? String(position), flaw);
  }
}

function flawOfValue(value: unknown): string | undefined {
  if (typeof value === 'string')
    return value.isWellFormed() ? undefined : `has ${HALF_PAIR}. Call toWellFormed() on the text first`;
  if (value === undefined) return 'is missing or undefined. To store NULL, give null, as in value ?? null';
  return Number.isNaN(value) ? 'is NaN, which SQLite would change to NULL. Give a number or null' : undefined;
}

function badParameter(sql: string, name: string, flaw: string): FlotillaError {
  return invalidArgument('parameters', `the parameter ${name} of ${shown(sql)} ${flaw}`);
}
