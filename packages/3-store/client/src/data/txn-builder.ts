import { badArgument } from '@flotilla/errors/internal';
import type { CompareTarget } from '@flotilla/protocol';
import { type BytesLike, bytesOf, copyIfBytes } from './arguments.js';
import { encodeJson } from './json-values.js';
import { copiedSelector, type KeySelector } from './key-selector.js';
import type { KeyValuePair } from './key-value-pair.js';
import type { CompareSpec, Relation, TxnOpSpec, TxnSpec, WriteOptions } from './requests.js';
import type { TxnResult } from './results.js';
import { compareOf, txnOperationOf } from './commands.js';

type OptionsOf<K extends TxnOpSpec['kind']> = Exclude<
  (TxnOpSpec & { kind: K; options?: unknown })['options'],
  undefined
>;

/** Builders for the operations in a transaction. @throws {FlotillaError} InvalidArgument */
export const op: {
  /** Writes a key. */
  put(key: BytesLike, value: BytesLike, options?: OptionsOf<'put'>): TxnOpSpec;
  /** Writes a key with a value as JSON. @throws {FlotillaError} InvalidValue */
  putJson(key: BytesLike, value: unknown, options?: OptionsOf<'put'>): TxnOpSpec;
  /** Adds to the number in a key. */
  add(key: BytesLike, value: number | bigint, options?: OptionsOf<'add'>): TxnOpSpec;
  /** Lowers the number in a key to `value`, if it is higher. */
  min(key: BytesLike, value: number | bigint, options?: OptionsOf<'min'>): TxnOpSpec;
  /** Raises the number in a key to `value`, if it is lower. */
  max(key: BytesLike, value: number | bigint, options?: OptionsOf<'max'>): TxnOpSpec;
  /** Reads a key or a range. */
  get(selector: KeySelector, options?: OptionsOf<'range'>): TxnOpSpec;
  /** Deletes a key or a range. */
  delete(selector: KeySelector, options?: OptionsOf<'delete'>): TxnOpSpec;
  /** A nested transaction. */
  txn(txn: TxnSpec): TxnOpSpec;
} = {
  put: (key, value, options) => checked({ kind: 'put', key, value, ...(options === undefined ? {} : { options }) }),
  putJson: (key, value, options) => op.put(key, encodeJson(bytesOf(key, 'key'), value), options),
  add: (key, value, options) => checked({ kind: 'add', key, value, ...(options === undefined ? {} : { options }) }),
  min: (key, value, options) => checked({ kind: 'min', key, value, ...(options === undefined ? {} : { options }) }),
  max: (key, value, options) => checked({ kind: 'max', key, value, ...(options === undefined ? {} : { options }) }),
  get: (selector, options) => checked({ kind: 'range', selector, ...(options === undefined ? {} : { options }) }),
  delete: (selector, options) => checked({ kind: 'delete', selector, ...(options === undefined ? {} : { options }) }),
  txn: (txn) => checked({ kind: 'txn', txn }),
};

/** Copies the bytes, since a caller may build all its operations with one array. */
function checked(spec: TxnOpSpec): TxnOpSpec {
  txnOperationOf({ success: [spec] });
  if (spec.kind === 'txn') return spec;
  if ('selector' in spec) return { ...spec, selector: copiedSelector(spec.selector) };
  return { ...spec, key: copyIfBytes(spec.key), value: copyIfBytes(spec.value) } as TxnOpSpec;
}

/**
 * Makes a condition: `compare('user', 'mod', '=', 7)`. With a number, `compare('stock', 'value', '>=', 10)` compares
 * the value as a number.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function compare(
  key: BytesLike,
  target: CompareTarget,
  relation: Relation,
  operand: number | bigint | BytesLike,
): CompareSpec {
  const spec = { key: copyIfBytes(key), target, relation, operand: copyIfBytes(operand) };
  compareOf(spec);
  return spec;
}

/** The condition that a key exists. */
export function exists(key: BytesLike): CompareSpec {
  return compare(key, 'version', '>', 0);
}

/** The condition that a key does not exist. */
export function missing(key: BytesLike): CompareSpec {
  return compare(key, 'version', '=', 0);
}

/** The condition that a key has not been written or deleted since this pair was read. */
export function unchanged(pair: Pick<KeyValuePair, 'key' | 'modRevision'>): CompareSpec {
  if (typeof pair === 'object' && pair !== null) return compare(pair.key, 'mod', '=', pair.modRevision);
  throw badArgument('pair', 'be a pair that was read; for a key that did not exist, use missing(key)', pair);
}

/**
 * Builds a transaction: `client.txn().if(missing('a')).do(op.put('a', '1')).else(op.get('a')).commit()`. It has no
 * `then` method, so awaiting or returning the builder does not run it.
 */
export class TxnBuilder {
  readonly #commit: (spec: TxnSpec, options: WriteOptions | undefined) => Promise<TxnResult>;
  readonly #compares: CompareSpec[] = [];
  readonly #success: TxnOpSpec[] = [];
  readonly #failure: TxnOpSpec[] = [];

  /** @internal With a tag, Vue does not wrap this object in a Proxy, through which private fields cannot be read. */
  get [Symbol.toStringTag](): string {
    return 'TxnBuilder';
  }

  /** Made by `client.txn()`. */
  constructor(commit: (spec: TxnSpec, options: WriteOptions | undefined) => Promise<TxnResult>) {
    this.#commit = commit;
  }

  /** Adds conditions; all must hold. */
  if(...compares: readonly CompareSpec[]): this {
    this.#compares.push(...compares);
    return this;
  }

  /** Adds operations that run if all conditions hold. */
  do(...operations: readonly TxnOpSpec[]): this {
    this.#success.push(...operations);
    return this;
  }

  /** Adds operations that run if a condition fails. */
  else(...operations: readonly TxnOpSpec[]): this {
    this.#failure.push(...operations);
    return this;
  }

  /** Runs the transaction. Rejects like `txn`. */
  commit(options?: WriteOptions): Promise<TxnResult> {
    return this.#commit({ compares: this.#compares, success: this.#success, failure: this.#failure }, options);
  }
}
