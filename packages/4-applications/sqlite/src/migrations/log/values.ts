import { blob, type Codec, convert, list, mapOf, optional, union, utf8 } from '@flotilla/bytes/internal';
import { isBytes } from '@flotilla/errors/internal';
import type { Bindings } from '@flotilla/sqlite-engine/internal';
import type { SqlValue } from '../../sqlite-api.js';

const VALUE: Codec<SqlValue> = convert(
  union('value', {
    null: [0, {}],
    number: [1, { text: utf8() }],
    bigint: [2, { text: utf8() }],
    string: [3, { text: utf8() }],
    bytes: [4, { bytes: blob() }],
  }),
  (stored) => {
    if (stored.kind === 'null') return null;
    if (stored.kind === 'bytes') return stored.bytes;
    return { number: Number, bigint: BigInt, string: String }[stored.kind](stored.text);
  },
  (value: SqlValue) => {
    if (value === null) return { kind: 'null' as const };
    if (isBytes(value)) return { kind: 'bytes' as const, bytes: value };
    return { kind: typeof value as 'number' | 'bigint' | 'string', text: Object.is(value, -0) ? '-0' : String(value) };
  },
);

/** The parameters of a write, as both formats of the log have them. */
export const BINDING_FIELDS: { readonly [Name in keyof Bindings]: Codec<Bindings[Name]> } = {
  named: optional(mapOf(utf8(), VALUE)),
  values: list(VALUE),
};
