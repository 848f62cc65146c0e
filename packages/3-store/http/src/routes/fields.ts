import type { BytesLike, KeySelector } from '@flotilla/client';
import { KEY_TTL_MS_MAX } from '@flotilla/protocol/internal';
import * as v from 'valibot';
import { unprocessable } from '../refusals.js';
import { keyOf } from '../url-text.js';

export type Field<T> = v.GenericSchema<T>;
export type Optional<T> = v.OptionalSchema<Field<T>, undefined>;

export function optional<T>(schema: Field<T>, description: string): Optional<T> {
  return v.optional(described(schema, description));
}

export function described<T>(schema: Field<T>, description: string): Field<T> {
  return v.pipe(schema, v.description(description));
}

export function integer(min: number, max: number = Number.MAX_SAFE_INTEGER): Field<number> {
  const message = ({ received }: v.BaseIssue<unknown>): string =>
    `must be an integer from ${min} to ${max}, got ${received}`;
  return v.pipe(v.number(message), v.integer(message), v.minValue(min, message), v.maxValue(max, message));
}

export function flag(description: string): Optional<boolean> {
  return optional(v.boolean('must be true or false'), description);
}

/** Valibot alone would take an empty array for an object whose fields are all optional. */
export function jsonObject<Entries extends v.ObjectEntries>(
  entries: Entries,
): Field<v.InferOutput<v.StrictObjectSchema<Entries, undefined>>> {
  const schema = v.strictObject(entries);
  const run: (typeof schema)['~run'] = (dataset, config) =>
    schema['~run'](Array.isArray(dataset.value) ? { value: 'an array' } : dataset, config);
  return { ...schema, '~run': run } as never;
}

export const NOT_EMPTY: Field<string> = v.pipe(v.string(), v.minLength(1, 'must not be empty'));
export const KEY: Field<string> = described(NOT_EMPTY, 'Any bytes, percent-encoded. It may contain slashes.');
export const KEYSPACE: Optional<string> = optional(NOT_EMPTY, 'A name, or a number (default 0).');
export const LOCK_ID: Field<string> = described(NOT_EMPTY, 'The field `lock` of the answer that gave the lock.');
export const UNDER_LOCK: Optional<string> = optional(NOT_EMPTY, 'Writes only while the lock with this id is held.');
export const TTL_MS: Optional<number> = optional(integer(1, KEY_TTL_MS_MAX), 'Deletes the key after this time, in ms.');
export const KEEP_TTL: Optional<boolean> = flag(
  'Keeps an expiry that the key has. A put without ttlMs then needs the key.',
);
/** A route that has this field needs either it or `key`. */
export const NO_KEY_FLAG: Optional<boolean> = flag('In place of key: the instance or the tenant without a key.');
export const WITH_TTL: Optional<boolean> = flag('Also reads the time until a key expires.');
export const CONSISTENCY: Optional<'linearizable' | 'follower' | 'stale'> = optional(
  v.picklist(['linearizable', 'follower', 'stale']),
  'Default: linearizable.',
);
/** An integer beyond 2^53 is written as a string, since JSON parsers would round it. */
export const NUMBER: Field<number | string> = v.union(
  [v.number(), v.pipe(v.string(), v.regex(/^-?[0-9]{1,60}$/, 'must be a number, or a string of up to 60 digits'))],
  'must be a number, or a string of up to 60 digits',
);

export const SELECTOR: Readonly<Record<'key' | 'end' | 'prefix' | 'from', Optional<string>>> = {
  prefix: optional(v.string(), 'All keys that begin with this. Give one of prefix, key and from.'),
  key: optional(NOT_EMPTY, 'One key, or with end the first of a range.'),
  end: optional(NOT_EMPTY, 'The key after the range.'),
  from: optional(v.string(), 'All keys from this one on.'),
};

export const PAIR: Field<unknown> = v.pipe(
  v.object({
    key: v.optional(v.string()),
    keyBase64: v.optional(v.string()),
    value: v.optional(v.string()),
    valueBase64: v.optional(v.string()),
    createRevision: integer(0),
    modRevision: integer(0),
    version: integer(0),
    lease: integer(0),
    ttlMs: v.optional(v.number()),
  }),
  v.description('Key and value are text, or base64 if they are not UTF-8.'),
);

type Bounds<T> = { readonly [Name in keyof typeof SELECTOR]?: T | undefined };

/** @throws {Refusal} */
export function selectorOf({ key, end, prefix, from }: Bounds<BytesLike>): KeySelector {
  const form = given({ key, prefix, from });
  if (Object.keys(form).length === 1 && (end === undefined || key !== undefined)) {
    return { ...form, ...(end !== undefined && { end }) } as KeySelector;
  }
  throw unprocessable('give either prefix, or key, or key and end, or from; an empty prefix means all keys');
}

export function selectorInUrl({ key, end, prefix, from }: Bounds<string>): KeySelector {
  const bytes = (text: string | undefined): BytesLike | undefined => text && keyOf(text);
  return selectorOf({ key: bytes(key), end: bytes(end), prefix: bytes(prefix), from: bytes(from) });
}

/** The options that have a value. */
export function given<T extends object>(options: T): { [Name in keyof T]?: Exclude<T[Name], undefined> } {
  const kept: Record<string, unknown> = {};
  for (const name in options) if (options[name] !== undefined) kept[name] = options[name];
  return kept as never;
}

export function operandOf(value: number | string): number | bigint {
  return typeof value === 'string' ? BigInt(value) : value;
}

export function numberJson(value: number | bigint): number | string {
  return typeof value === 'bigint' ? String(value) : value;
}

/** The arguments of a call in a URL. The OpenAPI document describes this text by its content. */
export const JSON_ARGUMENTS: Optional<string> = optional(v.string(), 'The arguments, as a JSON array.');
