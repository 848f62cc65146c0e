// Declares a byte format once; the writer and the reader follow from the declaration. Hot paths use ByteWriter and
// ByteReader directly. The mark on each function lets Rollup and Rolldown drop unused declarations. esbuild drops only
// whole unused modules, so a format that clients do not need belongs in a module that they do not need.
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { fromHex, toHex } from './text.js';
import { MalformedBytes } from './malformed-bytes.js';

/** The byte format of a type. */
export interface Codec<T> {
  readonly write: (writer: ByteWriter, value: T) => void;
  /** @throws MalformedBytes */
  readonly read: (reader: ByteReader) => T;
}

/** A codec for each field of `T`. The order in which they are written down is their order in the bytes. */
export type Fields<T> = { readonly [K in keyof T]-?: Codec<T[K]> };

interface AnyCodec {
  readonly write: (writer: ByteWriter, value: never) => void;
  readonly read: (reader: ByteReader) => unknown;
}

/** The type that a codec reads, or that a struct of these fields reads. */
export type ValueOf<C> = C extends AnyCodec ? ReturnType<C['read']> : { readonly [K in keyof C]: ValueOf<C[K]> };

type Variants = Readonly<Record<string, readonly [tag: number, body: AnyCodec | Readonly<Record<string, AnyCodec>>]>>;
type UnionOf<V extends Variants> = { [K in keyof V]: { readonly kind: K } & ValueOf<V[K][1]> }[keyof V];

/** A union. Its further members serve formats that have other fields between the tag and the variant. */
export interface UnionCodec<T> extends Codec<T> {
  readonly writeFields: (writer: ByteWriter, value: T) => void;
  readonly readFields: (reader: ByteReader, tag: number) => T;
}

export function encode<T>(codec: Codec<T>, value: NoInfer<T>): Uint8Array {
  const writer = new ByteWriter(64);
  codec.write(writer, value);
  return writer.take();
}

/** Reads all of `bytes`. @throws MalformedBytes, or the error that `toError` makes of it */
export function decode<T>(
  codec: Pick<Codec<T>, 'read'>,
  bytes: Uint8Array,
  toError?: (cause: MalformedBytes) => Error,
): T {
  try {
    const reader = new ByteReader(bytes);
    const value = codec.read(reader);
    reader.end();
    return value;
  } catch (error) {
    throw toError !== undefined && error instanceof MalformedBytes ? toError(error) : error;
  }
}

export const u8: Codec<number> = { write: (writer, value) => writer.u8(value), read: (reader) => reader.u8() };
export const u16: Codec<number> = { write: (writer, value) => writer.u16(value), read: (reader) => reader.u16() };
export const u32: Codec<number> = { write: (writer, value) => writer.u32(value), read: (reader) => reader.u32() };
export const u64: Codec<number> = { write: (writer, value) => writer.u64(value), read: (reader) => reader.u64() };

export const varint: Codec<number> = {
  write: (writer, value) => writer.varint(value),
  read: (reader) => reader.varint(),
};

/** One byte, 0 or 1. */
export const flag: Codec<boolean> = {
  write: (writer, value) => writer.boolean(value),
  read: (reader) => reader.boolean(),
};

/** No bytes. */
export const nothing: Codec<undefined> = { write: () => undefined, read: () => undefined };

/** All remaining bytes, without a length. Read as a view. */
export const rest: Codec<Uint8Array> = {
  write: (writer, value) => writer.raw(value),
  read: (reader) => reader.raw(reader.remaining),
};

/** A length, then the bytes. Read as a view. Like all limits here, `bytesMax` binds the reader only. */
/* @__NO_SIDE_EFFECTS__ */
export function blob(bytesMax?: number): Codec<Uint8Array> {
  return { write: (writer, value) => writer.bytes(value), read: (reader) => reader.bytes(bytesMax) };
}

/** A length in bytes, then the text. */
/* @__NO_SIDE_EFFECTS__ */
export function utf8(bytesMax?: number): Codec<string> {
  return { write: (writer, value) => writer.string(value), read: (reader) => reader.string(bytesMax) };
}

/** Exactly `length` bytes. The value is their hexadecimal digits. */
/* @__NO_SIDE_EFFECTS__ */
export function hex(length: number): Codec<string> {
  return { write: (writer, value) => writer.raw(fromHex(value)), read: (reader) => toHex(reader.raw(length)) };
}

/** One byte: the position of the value in `values`. `what` names it in errors. */
/* @__NO_SIDE_EFFECTS__ */
export function oneOf<const T>(what: string, values: readonly T[]): Codec<T> {
  return {
    write: (writer, value) => writer.u8(values.indexOf(value)),
    read: (reader) => values[reader.u8()] ?? reader.fail(`unknown ${what}`),
  };
}

/** A flag, then the value if there is one. */
/* @__NO_SIDE_EFFECTS__ */
export function optional<T>(codec: Codec<T>): Codec<T | undefined> {
  return {
    write: (writer, value) => {
      writer.boolean(value !== undefined);
      if (value !== undefined) codec.write(writer, value);
    },
    read: (reader) => (reader.boolean() ? codec.read(reader) : undefined),
  };
}

/** Writes undefined as `absent`, such as 0 or the empty text, and reads `absent` as undefined. */
/* @__NO_SIDE_EFFECTS__ */
export function absentAs<T extends number | string>(absent: NoInfer<T>, codec: Codec<T>): Codec<T | undefined> {
  return convert(
    codec,
    (stored): T | undefined => (stored === absent ? undefined : stored),
    (value) => value ?? absent,
  );
}

/** Writes `fallback` for undefined, so the reader always returns a value. */
/* @__NO_SIDE_EFFECTS__ */
export function withDefault<T>(codec: Codec<T>, fallback: NoInfer<T>): Codec<T | undefined> {
  return { write: (writer, value) => codec.write(writer, value ?? fallback), read: codec.read };
}

/** A last field that a later version added. It reads as `absent` if the bytes end first; undefined is not written. */
export function trailing<T>(codec: Codec<T>): Codec<T | undefined>;
export function trailing<T>(codec: Codec<T>, absent: NoInfer<T>): Codec<T>;
/* @__NO_SIDE_EFFECTS__ */
export function trailing<T>(codec: Codec<T>, absent?: T): Codec<T | undefined> {
  return {
    write: (writer, value) => {
      if (value !== undefined) codec.write(writer, value);
    },
    read: (reader) => (reader.remaining === 0 ? absent : codec.read(reader)),
  };
}

/** A count, then the items. Each item must take at least one byte, so that the input bounds time and memory. */
/* @__NO_SIDE_EFFECTS__ */
export function list<T>(item: Codec<T>, countMax: number = Infinity): Codec<readonly T[]> {
  return {
    write: (writer, values) => {
      writer.varint(values.length);
      for (const value of values) item.write(writer, value);
    },
    read: (reader) => {
      const count = reader.count(1);
      if (count > countMax) reader.fail(`expected at most ${countMax} items, got ${count}`);
      const values: T[] = [];
      while (values.length < count) values.push(item.read(reader));
      return values;
    },
  };
}

/** A count, then pairs of key and value. The last value of a repeated key wins. */
/* @__NO_SIDE_EFFECTS__ */
export function mapOf<K, V>(keys: Codec<K>, values: Codec<V>): Codec<ReadonlyMap<K, V>> {
  return convert(
    list(struct({ key: keys, value: values })),
    (pairs): ReadonlyMap<K, V> => new Map(pairs.map(({ key, value }) => [key, value])),
    (map) => Array.from(map, ([key, value]) => ({ key, value })),
  );
}

/** Pairs of key and value up to the end of the bytes, without a count. The last value of a repeated key wins. */
/* @__NO_SIDE_EFFECTS__ */
export function pairsToEnd<K, V>(keys: Codec<K>, values: Codec<V>): Codec<ReadonlyMap<K, V>> {
  return {
    write: (writer, pairs) => {
      for (const [key, value] of pairs) {
        keys.write(writer, key);
        values.write(writer, value);
      }
    },
    read: (reader) => {
      const pairs = new Map<K, V>();
      while (reader.remaining > 0) pairs.set(keys.read(reader), values.read(reader));
      return pairs;
    },
  };
}

/** The fields, one after the other. With `struct<T>(…)` the compiler also demands the optional fields of `T`. */
/* @__NO_SIDE_EFFECTS__ */
export function struct<T extends object>(fields: Fields<T>): Codec<T> {
  const entries = Object.entries(fields) as [keyof T, Codec<T[keyof T]>][];
  return {
    write: (writer, value) => {
      for (const [name, field] of entries) field.write(writer, value[name]);
    },
    read: (reader) => {
      const value = {} as T;
      for (const [name, field] of entries) value[name] = field.read(reader);
      return value;
    },
  };
}

/** One byte with a bit for each field, lowest bit first, then the fields that are present. */
/* @__NO_SIDE_EFFECTS__ */
export function optionalFields<T extends object>(
  fields: Fields<T>,
): Codec<{ readonly [K in keyof T]: T[K] | undefined }> {
  const entries = Object.entries(fields) as [keyof T, Codec<T[keyof T]>][];
  return {
    write: (writer, value) => {
      writer.u8(entries.reduce((bits, [name], at) => (value[name] === undefined ? bits : bits | (1 << at)), 0));
      for (const [name, field] of entries) if (value[name] !== undefined) field.write(writer, value[name]);
    },
    read: (reader) => {
      const bits = reader.u8();
      if (bits >> entries.length !== 0) reader.fail(`unknown parts ${bits}`);
      const values = entries.map(([name, field], at) => [name, (bits >> at) & 1 ? field.read(reader) : undefined]);
      return Object.fromEntries(values) as T;
    },
  };
}

/** The fields of `first`, then those of `second`, in one object. */
/* @__NO_SIDE_EFFECTS__ */
export function merge<A extends object, B extends object>(first: Codec<A>, second: Codec<B>): Codec<A & B> {
  return {
    write: (writer, value) => {
      first.write(writer, value);
      second.write(writer, value);
    },
    read: (reader) => ({ ...first.read(reader), ...second.read(reader) }),
  };
}

/** A tag of one byte, then the fields of that `kind`: `union('shape', { circle: [1, { radius: varint }], … })`. */
/* @__NO_SIDE_EFFECTS__ */
export function union<const V extends Variants>(what: string, variants: V): UnionCodec<UnionOf<V>> {
  const all = Object.entries(variants).map(([kind, [tag, body]]) => {
    const codec = (typeof body.read === 'function' ? body : struct<object>(body)) as Codec<object>;
    return { kind, tag, codec };
  });
  const variantOf = (value: UnionOf<V>): (typeof all)[number] => {
    const variant = all.find(({ kind }) => kind === value.kind);
    if (variant === undefined) throw new RangeError(`unknown ${what} ${String(value.kind)}`);
    return variant;
  };
  const readFields = (reader: ByteReader, found: number): UnionOf<V> => {
    const { kind, codec } = all.find(({ tag }) => tag === found) ?? reader.fail(`unknown ${what} ${found}`);
    return { kind, ...codec.read(reader) } as UnionOf<V>;
  };
  return {
    write: (writer, value) => {
      const { tag, codec } = variantOf(value);
      writer.u8(tag);
      codec.write(writer, value);
    },
    read: (reader) => readFields(reader, reader.u8()),
    writeFields: (writer, value) => variantOf(value).codec.write(writer, value),
    readFields,
  };
}

/** Stores a `T` in the format of another type. `toValue` may refuse what was read with `reader.fail`. */
/* @__NO_SIDE_EFFECTS__ */
export function convert<S, T>(
  codec: Codec<S>,
  toValue: (stored: S, reader: ByteReader) => T,
  toStored: (value: T) => NoInfer<S>,
): Codec<T> {
  return {
    write: (writer, value) => codec.write(writer, toStored(value)),
    read: (reader) => toValue(codec.read(reader), reader),
  };
}

/** Validates what was read. `faultOf` returns the reason to refuse a value, or undefined. */
/* @__NO_SIDE_EFFECTS__ */
export function refine<T>(codec: Codec<T>, faultOf: (value: T) => string | undefined): Codec<T> {
  return {
    write: codec.write,
    read: (reader) => {
      const value = codec.read(reader);
      const fault = faultOf(value);
      return fault === undefined ? value : reader.fail(fault);
    },
  };
}

/** A length, then a value that has its own pair of functions to encode and decode it. */
/* @__NO_SIDE_EFFECTS__ */
export function embedded<T>(toBytes: (value: T) => Uint8Array, fromBytes: (bytes: Uint8Array) => T): Codec<T> {
  return { write: (writer, value) => writer.bytes(toBytes(value)), read: (reader) => fromBytes(reader.bytes()) };
}

/** A fixed number, such as a magic, then the value. Another number is refused with `reason`. */
/* @__NO_SIDE_EFFECTS__ */
export function prefixed<T>(number: Codec<number>, expected: number, reason: string, codec: Codec<T>): Codec<T> {
  return {
    write: (writer, value) => {
      number.write(writer, expected);
      codec.write(writer, value);
    },
    read: (reader) => (number.read(reader) === expected ? codec.read(reader) : reader.fail(reason)),
  };
}

/** A version of one byte, then the value. Another version is malformed, unless `toError` makes a better error. */
/* @__NO_SIDE_EFFECTS__ */
export function versioned<T>(version: number, codec: Codec<T>, toError?: (found: number) => Error): Codec<T> {
  return {
    write: (writer, value) => {
      writer.u8(version);
      codec.write(writer, value);
    },
    read: (reader) => {
      const found = reader.u8();
      if (found === version) return codec.read(reader);
      throw toError?.(found) ?? new MalformedBytes(`unknown format version ${found}`, reader.offset);
    },
  };
}
