import { invalidArgument, isArrayBuffer, isBytes } from '@flotilla/errors/internal';
import type { SqlParameters, SqlValue } from '../database-api.js';

/** The parameters of one run of a statement. */
export interface Bindings {
  readonly named: ReadonlyMap<string, SqlValue> | undefined;
  readonly values: readonly SqlValue[];
}

/** How the names of an object of parameters are matched. */
export interface NameRules {
  /** Whether `{ a }` stands for `:a`, `@a` or `$a`. */
  readonly allowBareNamedParameters: boolean;
  readonly allowUnknownNamedParameters: boolean;
}

/** A statement that changes the database, with its parameters. */
export interface Write extends Bindings, NameRules {
  readonly sql: string;
}

/** How a statement returns its rows. */
export interface RowFormat {
  readonly readBigInts: boolean;
  readonly returnArrays: boolean;
}

export const DEFAULT_NAME_RULES: NameRules = { allowBareNamedParameters: true, allowUnknownNamedParameters: false };
/** For rows that nobody reads. No integer is too large for it. */
export const UNREAD_ROWS: RowFormat = { readBigInts: true, returnArrays: true };

/** Converts the types that only some runtimes bind. A value of an unknown type stays, and is refused later. */
export function bindingsOf(parameters: SqlParameters): Bindings {
  const [first] = parameters;
  // A Date or an array is a wrong value, and not an empty list of names.
  if (Object.prototype.toString.call(first) !== '[object Object]')
    return { named: undefined, values: parameters.map(valueOf) };
  const named = Object.entries(first as object).map(([name, value]) => [name, valueOf(value)] as const);
  return { named: new Map(named), values: parameters.slice(1).map(valueOf) };
}

/** The arguments for a statement of `node:sqlite`. @throws {FlotillaError} InvalidArgument */
export function argumentsOf({ named, values }: Bindings): SqlValue[] {
  // `node:sqlite` would take a Date or an array in the first place for an empty list of names, and bind NULL.
  if (values.some((value) => typeof value === 'object' && value !== null && !isBytes(value)))
    throw invalidArgument('parameters', 'a parameter must be null, a number, a bigint, a string or bytes');
  const positional = values.map(orUnbindable);
  if (named === undefined) return positional;
  const byName = Object.fromEntries(Array.from(named, ([name, value]) => [name, orUnbindable(value)]));
  return [byName, ...positional] as SqlValue[];
}

/** Node binds `undefined` as NULL, and Deno refuses it. Both refuse a symbol, unless the statement lacks its name. */
function orUnbindable(value: SqlValue | undefined): SqlValue {
  return value === undefined ? (Symbol('undefined') as never) : value;
}

function valueOf(value: unknown): SqlValue {
  if (typeof value === 'boolean') return value ? 1n : 0n;
  if (typeof value !== 'object' || isBytes(value)) return value as SqlValue;
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return isArrayBuffer(value) ? new Uint8Array(value) : (value as SqlValue);
}
