import { badArgument } from '@flotilla/errors/internal';
import type { KeyValueClient } from '../client-api.js';
import { type BytesLike, bytesOf, copyIfBytes, losslessText } from './arguments.js';
import { accepted, checkDigitsKept, checkSchema, decodeJson, encodeJson, wouldLoseFields } from './json-values.js';
import { copiedSelector, type KeySelector } from './key-selector.js';
import type { KeyValuePair } from './key-value-pair.js';
import type { DeleteOptions, GetOptions, PutOptions, ScanOptions } from './requests.js';
import type { DeleteResult, PutResult } from './results.js';
import type { StandardSchema } from './standard-schema.js';
import { unnamedReservedKeys } from './unnamed-keys.js';
import type { Change, UpdateOptions } from './update.js';
import { withUnknownFields } from './unknown-fields.js';

/** A key and its value, as `JsonView.scan` yields them. */
export interface JsonEntry<T> {
  readonly key: string;
  readonly value: T;
  /** The stored bytes, and the revisions. */
  readonly pair: KeyValuePair;
}

/**
 * Reads and writes values as JSON. Reads give a `T`, and writes take an `Input`, which differs only if the schema
 * transforms values. Calls reject with InvalidValue if a value is not JSON or does not match the schema.
 */
export interface JsonView<T, Input = T> {
  /** Like the client's `put`. A value that JSON would change, such as `NaN` or a `Map`, is refused. */
  put(key: BytesLike, value: Input, options?: Omit<PutOptions, 'ignoreValue'>): Promise<PutResult>;
  delete(selector: KeySelector, options?: DeleteOptions): Promise<DeleteResult>;
  /** Resolves to undefined if the key does not exist. */
  get(key: BytesLike, options?: Omit<GetOptions, 'keysOnly'>): Promise<T | undefined>;
  /**
   * Like the client's `update`, with values instead of pairs. Resolves to the value that is stored. Stored fields that
   * the schema lacks are kept, or the call rejects with InvalidValue.
   */
  update(key: BytesLike, change: (value: T | undefined) => Input | Promise<Input>, options?: UpdateOptions): Promise<T>;
  update(key: BytesLike, change: Change<T, Input>, options?: UpdateOptions): Promise<T | undefined>;
  /** Like the client's `scan`, with parsed values. It leaves out the keys of locks and machines. */
  scan(selector: KeySelector, options?: Omit<ScanOptions, 'keysOnly'>): AsyncGenerator<JsonEntry<T>, void, undefined>;
}

/** The calls on bytes that a view is built on. */
interface Store extends Pick<KeyValueClient, 'put' | 'delete' | 'get' | 'scan'> {
  update(key: BytesLike, change: Change, options?: UpdateOptions): Promise<KeyValuePair | undefined>;
}

/**
 * @param keyspace The one that the store is bound to, if any
 * @throws {FlotillaError} InvalidArgument
 */
export function jsonView<T, Input>(
  store: Store,
  schema: StandardSchema<Input, T> | undefined,
  keyspace?: string | number,
): JsonView<T, Input> {
  checkSchema(schema);
  const read = (pair: KeyValuePair): T | Promise<T> => {
    const value = decodeJson(pair);
    const verdict = schema?.['~standard'].validate(value) ?? { value: value as T };
    return 'then' in verdict
      ? Promise.resolve(verdict).then((late) => accepted(pair.key, late))
      : accepted(pair.key, verdict);
  };
  const encode = async (key: BytesLike, value: Input): Promise<string> => {
    const text = encodeJson(bytesOf(key, 'key'), value, schema !== undefined);
    return schema === undefined ? text : validatedText(key, text, schema);
  };
  async function* entriesOf(
    selector: KeySelector,
    options?: ScanOptions,
  ): AsyncGenerator<JsonEntry<T>, void, undefined> {
    const pairs = store.scan(selector, withValues(options));
    const reservedKindOf = unnamedReservedKeys(keyspace ?? options?.keyspace ?? 0, selector);
    for await (const pair of pairs) {
      if (reservedKindOf(pair.key) !== undefined) continue;
      yield { key: losslessText(pair.key), value: await read(pair), pair };
    }
  }
  return {
    async put(given, value, options) {
      const key = copyIfBytes(given);
      return store.put(key, await encode(key, value), options);
    },
    delete: (selector, options) => store.delete(selector, options),
    async get(key, options) {
      const pair = await store.get(key, withValues(options));
      return pair && read(pair);
    },
    async update(given: BytesLike, change: Change<T, Input>, options?: UpdateOptions) {
      const key = copyIfBytes(given);
      if (typeof change !== 'function') throw badArgument('change', 'be a function', change);
      const changeText: Change = async (pair) => {
        const present = pair && read(pair);
        // `update` detects a nested call of the same key only before the first `await`.
        const value = await change(present instanceof Promise ? await present : present);
        if (value === undefined) return undefined;
        const updated = await encode(key, value);
        if (pair === undefined) return updated;
        const texts = { stored: pair.text(), updated, encode: (known: unknown) => encode(key, known as Input) };
        const text = schema === undefined ? updated : await withUnknownFields(schema, texts);
        if (text === undefined) throw wouldLoseFields(key);
        checkDigitsKept(pair, text);
        return text;
      };
      const stored = await store.update(key, changeText, options);
      // The key is missing only if `change` may return undefined, and then the type says so.
      return (stored && (await read(stored))) as T;
    },
    scan: (selector, options) => entriesOf(copiedSelector(selector), options),
  };
}

/**
 * The text to store, which every read validates again. That is the schema's output, with its defaults and without the
 * fields that it strips, if that reads back unchanged. Otherwise, as after most transforms, it is the input.
 */
async function validatedText(key: BytesLike, input: string, schema: StandardSchema<unknown, unknown>): Promise<string> {
  const validate = async (text: string): Promise<unknown> =>
    accepted(key, await schema['~standard'].validate(JSON.parse(text)), 'was not written');
  const value = await validate(input);
  try {
    const output = encodeJson(key, value, true);
    return output === input || encodeJson(key, await validate(output), true) === output ? output : input;
  } catch {
    return input;
  }
}

function withValues<O extends GetOptions | ScanOptions | undefined>(options: O): O {
  if (options?.keysOnly === true) throw badArgument('keysOnly', 'not be set for a read of JSON values', true);
  return options;
}
