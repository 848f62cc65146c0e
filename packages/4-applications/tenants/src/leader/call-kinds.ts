// Which calls count as alike when a member remembers how they have run.
import { crc32c } from '@flotilla/bytes';
import { decodeValue } from '@flotilla/machine-format/internal';
import type { Call } from '@flotilla/protocol/internal';

const STATEMENT = /^\s*(select|with|values|pragma|explain|insert|replace|update|delete|create|alter|drop)\s/i;

/** Equal for the calls of one function with the same arguments. */
export function exactNameOf({ name, args }: Call): string {
  return `${name}\0${args.length} ${crc32c(args)}`;
}

/**
 * Equal for the calls of one function. But one that runs any SQL, as for `sqlite-proxy`, has a kind for each statement.
 */
export function kindOf({ name, args }: Call): string {
  try {
    return [name, ...statementsIn(decodeValue(args), 0)].join('\0');
  } catch {
    // The runner refuses such a call.
    return name;
  }
}

function statementsIn(value: unknown, depth: number): string[] {
  if (typeof value === 'string') return STATEMENT.test(value) ? [value] : [];
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value) || depth > 2) return [];
  return Object.values(value).flatMap((inner) => statementsIn(inner, depth + 1));
}
