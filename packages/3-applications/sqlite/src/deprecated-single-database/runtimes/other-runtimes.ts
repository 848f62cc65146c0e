import { type FlotillaError, incompatibleVersion, shown } from '@flotilla/errors/internal';
import { type SqliteRuntime, thisRuntime } from './sqlite-runtime.js';

/** What a trial must know of the other members' SQLite. */
export interface OtherRuntimes {
  /** Whether one of them is known to differ from this member's. */
  readonly isMixed: boolean;
  /** Whether one of them writes floats with other digits, and all of them can read `FloatText`. */
  readonly needFloatTexts: boolean;
  /** @throws {FlotillaError} IncompatibleVersion if one of them lacks one of these functions */
  checkFunctions(sql: string, names: Iterable<string>): void;
}

export const SAME_RUNTIMES: OtherRuntimes = { isMixed: false, needFloatTexts: false, checkFunctions: () => undefined };

/** @param runtimes By member; undefined if it is not known, as with release 0.7 */
export function otherRuntimesOf(runtimes: ReadonlyMap<number, SqliteRuntime | undefined>): OtherRuntimes {
  const own = thisRuntime();
  const others = [...runtimes].flatMap(([member, runtime]) =>
    runtime === undefined || runtime.name === own.name ? [] : [{ member, runtime }],
  );
  if (others.length === 0) return SAME_RUNTIMES;
  const areAllKnown = [...runtimes.values()].every((runtime) => runtime !== undefined);
  return {
    isMixed: true,
    needFloatTexts: areAllKnown && others.some(({ runtime }) => runtime.floatText !== own.floatText),
    checkFunctions(sql, names) {
      for (const name of names) {
        const lacking = others.find(({ runtime }) => !runtime.functions.includes(name));
        // A function that this SQLite does not list either is internal, or belongs to Flotilla.
        if (lacking === undefined || !own.functions.includes(name)) continue;
        throw notRepeatable(lacking.member, lacking.runtime, `${shown(sql)} uses ${name}(), which is missing`);
      }
    },
  };
}

/** @param problem A sentence that ends with a place */
export function notRepeatable(
  member: number,
  { name }: SqliteRuntime,
  problem: string,
): FlotillaError<'IncompatibleVersion'> {
  const message =
    `${problem} on member ${member}, so nothing was changed. That member has ${name}, and this one has ${thisRuntime().name}. ` +
    'Give all members the same runtime, or change the statement';
  return incompatibleVersion(thisRuntime().name, name, message, { outcome: 'definite' });
}
