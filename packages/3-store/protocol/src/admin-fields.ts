// How the arguments and the results of admin operations are checked.
import type { Rule } from '@flotilla/errors';
import { check, FLAG as BOOLEAN, isRecord, LIST, POSITIVE, WHOLE } from '@flotilla/errors/internal';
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
export const ID: Field<number> = checked(WHOLE);

export const IDS: Field<readonly number[]> = listOf((item, name) => ID.read(item, name));

export const CORDON_MS: Field<number> = checked(CORDON_DURATION);

export const GROUPS_AT_MOMENT: Field<readonly GroupAtMoment[]> = /* @__PURE__ */ listOf((item, name) => {
  const { group, revision, splits } = (item ?? {}) as Partial<GroupAtMoment>;
  return { group: ID.read(group, name), revision: ID.read(revision, name), splits: ID.read(splits, name) };
});

export const PINS: Field<readonly string[]> = checked({
  must: 'be a list of SHA-256 hashes in 64 lower-case hexadecimal digits, or of exact SPIFFE ids',
  holds: (value) => Array.isArray(value) && value.length <= PINS_MAX && value.every(isPin),
});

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

function listOf<T>(readItem: (item: unknown, name: string) => T): Field<readonly T[]> {
  return {
    rule: LIST,
    read: (value, name) =>
      checked<unknown[]>(LIST)
        .read(value, name)
        .map((item) => readItem(item, name)),
  };
}

function isPin(value: unknown): boolean {
  return isSpiffeId(value) || (typeof value === 'string' && /^[0-9a-f]{64}$/.test(value));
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
