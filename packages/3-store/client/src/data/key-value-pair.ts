import { toBase64, utf8Decode } from '@flotilla/bytes/internal';
import { invalidArgument, shareAmongCopies } from '@flotilla/errors/internal';
import type { KeyValue } from '@flotilla/protocol';
import { accepted, checkSchema, decodeJson } from './json-values.js';
import { verdictNow } from './schema-verdict.js';
import type { StandardSchema } from './standard-schema.js';

type Inspect = (value: unknown, options: unknown) => string;

/** `Uint8Array<ArrayBuffer>`, which web APIs ask for, in a form that TypeScript before 5.7 knows too. */
export type Bytes = ReturnType<Uint8Array['slice']>;

/** A key with its value and revisions. */
export class KeyValuePair implements KeyValue {
  /** The user's key. */
  readonly key: Bytes;
  /** Empty if only keys were asked for. */
  readonly value: Bytes;
  /** Revision of the write that created the key, since it was last absent. */
  readonly createRevision: number;
  /** Revision of the last write. Each group has its own revision counter. */
  readonly modRevision: number;
  /** 1 at creation, one more at each write. */
  readonly version: number;
  /** The lease that the key is attached to; 0: none. */
  readonly lease: number;
  /** Time until the key expires, in ms. Only if it does, and the read had `withTtl`. */
  declare readonly ttlMs?: number;

  constructor(kv: KeyValue) {
    // No frame is received into shared memory.
    this.key = kv.key as Bytes;
    this.value = kv.value as Bytes;
    this.createRevision = kv.createRevision;
    this.modRevision = kv.modRevision;
    this.version = kv.version;
    this.lease = kv.lease;
    if (kv.ttlMs !== undefined) this.ttlMs = kv.ttlMs;
  }

  /** The value as text. @throws {TypeError} if it is not UTF-8 */
  text(): string {
    return utf8Decode(this.value);
  }

  /** The key as text. @throws {TypeError} if it is not UTF-8 */
  keyText(): string {
    return utf8Decode(this.key);
  }

  /**
   * The value as JSON, validated by the schema if one is given. An asynchronous schema needs `client.json`.
   *
   * @throws {FlotillaError} InvalidValue
   */
  json<T = unknown>(schema?: StandardSchema<unknown, T>): T {
    checkSchema(schema);
    const value = decodeJson(this);
    if (schema === undefined) return value as T;
    const verdict = verdictNow(schema, value);
    if (verdict !== undefined) return accepted(this.key, verdict);
    throw invalidArgument('schema', 'pair.json cannot wait for an asynchronous schema; use client.json(schema)');
  }

  /** For `JSON.stringify`: key and value as text, or as `keyBase64` and `valueBase64` if they are not UTF-8. */
  toJSON(): Record<string, string | number> {
    const { key, value, ...numbers }: KeyValue = this;
    return { ...textField('key', key), ...textField('value', value), ...numbers };
  }

  static {
    shareAmongCopies(this, 'KeyValuePair');
    // `console.log` looks for this method on Node and Deno.
    Object.defineProperty(this.prototype, Symbol.for('nodejs.util.inspect.custom'), {
      value(this: KeyValuePair, _depth: number, options: object, inspect: Inspect): string {
        return `KeyValuePair ${inspect(this.toJSON(), options)}`;
      },
    });
  }
}

/** A field of JSON: `name` with text, or `nameBase64` if the bytes are not UTF-8. */
export function textField(name: string, bytes: Uint8Array): Record<string, string> {
  try {
    return { [name]: utf8Decode(bytes) };
  } catch {
    return { [`${name}Base64`]: toBase64(bytes) };
  }
}

export function pairOf(kv: KeyValue | undefined): KeyValuePair | undefined {
  return kv === undefined ? undefined : new KeyValuePair(kv);
}

/** Copies the bytes, so that a small value does not keep its whole frame in memory. */
export function detachedPair(kv: KeyValue): KeyValuePair {
  return new KeyValuePair({ ...kv, key: kv.key.slice(), value: kv.value.slice() });
}
