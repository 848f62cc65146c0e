// How the arguments and the results of admin operations are checked.
import type { Rule } from '@flotilla/errors';
import { check, FLAG as BOOLEAN, invalidArgument, isRecord, LIST, POSITIVE, WHOLE } from '@flotilla/errors/internal';
import { CORDON_DURATION, isSpiffeId } from '@flotilla/routing/internal';
import type { GroupAtMoment } from './moment.js';
import { type PublicTokenKey, readPublicTokenKey } from './token-keys.js';

/** One field of an admin request. */
export interface Field<T> {
  /** The client checks its caller's value against this. */
  readonly rule: Rule;
  readonly isOptional?: true;
  /** The value in the request; undefined leaves the field out. @throws {FlotillaError} InvalidArgument */
  read(value: unknown, name: string): T;
}

/** Far more pins than any legitimate request has. */
const PINS_MAX = 64;

/** A node, a group, a vShard or a count. */
export const ID: Field<number> = {
  rule: WHOLE,
  read: (value, name) => (WHOLE.holds(value) ? (value as number) : refuse(name, 'must be an integer ≥ 0')),
};

export const IDS: Field<readonly number[]> = {
  rule: LIST,
  read: (value, name) =>
    Array.isArray(value) ? value.map((id) => ID.read(id, name)) : refuse(name, `must ${LIST.must}`),
};

export const CORDON_MS: Field<number> = {
  rule: CORDON_DURATION,
  read: (value, name) =>
    CORDON_DURATION.holds(value) ? (value as number) : refuse(name, `must ${CORDON_DURATION.must}`),
};

export const GROUPS_AT_MOMENT: Field<readonly GroupAtMoment[]> = {
  rule: LIST,
  read: (value, name) =>
    Array.isArray(value)
      ? value.map((item: Partial<GroupAtMoment> | null) => ({
          group: ID.read(item?.group, name),
          revision: ID.read(item?.revision, name),
          splits: ID.read(item?.splits, name),
        }))
      : refuse(name, `must ${LIST.must}`),
};

export const PINS: Field<readonly string[]> = {
  rule: LIST,
  read: (value, name) =>
    Array.isArray(value) && value.length <= PINS_MAX && value.every(isPin)
      ? value
      : refuse(name, 'must be a list of SHA-256 hashes in 64 lower-case hexadecimal digits, or of exact SPIFFE ids'),
};

/** Only `read` checks it, since the error of a rule would quote a private key. */
export const PUBLIC_KEY: Field<PublicTokenKey> = {
  rule: { must: 'be a key', holds: () => true },
  read: readPublicTokenKey,
};

export function checked<T>(rule: Rule): Field<T> {
  const read = (value: unknown, name: string): T => {
    check(name, value, rule);
    return value as T;
  };
  return { rule, read };
}

export function upTo(max: number): Field<number> {
  return checked({
    must: `be an integer from 1 to ${max}`,
    holds: (value) => POSITIVE.holds(value) && (value as number) <= max,
  });
}

/** False by default. */
export const FLAG: Field<boolean> = { rule: BOOLEAN, read: (value) => value === true };

export function optional<T>(field: Field<T>): Field<T | undefined> {
  const read = (value: unknown, name: string): T | undefined =>
    value === undefined ? undefined : field.read(value, name);
  return { rule: field.rule, isOptional: true, read };
}

function isPin(value: unknown): boolean {
  return isSpiffeId(value) || (typeof value === 'string' && /^[0-9a-f]{64}$/.test(value));
}

function refuse(name: string, reason: string): never {
  throw invalidArgument(name, reason, { message: `${name} ${reason}` });
}

/**
 * The fields of a result that the client relies on. Others pass unchecked, so that a later release can add some.
 * `[shape]` is a list of objects, and an `optional list` is empty if an earlier release omits it.
 */
export type Shape<T> = T extends number
  ? 'number'
  : T extends string
    ? 'text'
    : T extends readonly (infer Item)[]
      ? 'list' | 'optional list' | readonly [Shape<Item>]
      : { readonly [Name in keyof T]?: Shape<T[Name]> };

const KINDS: Readonly<Record<string, (value: unknown) => boolean>> = {
  number: (value) => typeof value === 'number',
  text: (value) => typeof value === 'string',
  list: Array.isArray,
};

/** Checks parsed JSON against a `Shape`, and fills in its optional lists. @throws {Error} naming the first mismatch */
export function checkShape(value: unknown, shape: object): void {
  if (Array.isArray(shape)) {
    if (!Array.isArray(value)) throw new Error('expected an array');
    for (const item of value) checkShape(item, shape[0] as object);
    return;
  }
  if (!isRecord(value)) throw new Error('expected an object');
  for (const [name, expected] of Object.entries(shape) as [string, string | object][]) {
    if (expected === 'optional list' && value[name] === undefined) value[name] = [];
    const kind = expected === 'number' || expected === 'text' ? expected : 'list';
    if (KINDS[kind]?.(value[name]) !== true) throw new Error(`no ${kind} ${name}`);
    if (typeof expected === 'object') checkShape(value[name], expected);
  }
}
