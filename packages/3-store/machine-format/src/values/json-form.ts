import { toBase64 } from '@flotilla/bytes/internal';
import { NO_KEY } from '@flotilla/protocol/internal';
import { type Bytes, viewOf } from './byte-forms.js';
import { kindOf } from './value-kind.js';

/**
 * A stored value for readers of JSON. A Map becomes an array of pairs, a Set an array, and undefined and `NO_KEY`
 * null. Dates (ISO 8601), bytes (base64), bigints and numbers that are not finite become text.
 */
export function jsonFormOf(value: unknown): unknown {
  if (typeof value === 'bigint' || (typeof value === 'number' && !Number.isFinite(value))) return String(value);
  switch (kindOf(value)) {
    case 'object':
      return Object.fromEntries(Object.entries(value as object).map(([name, field]) => [name, jsonFormOf(field)]));
    case 'array':
    case 'set':
    case 'map':
      return Array.from(value as Iterable<unknown>, jsonFormOf);
    case 'date':
      return (value as Date).toJSON();
    case 'bytes':
      return toBase64(viewOf(value as Bytes));
    default:
      return value === NO_KEY ? null : (value ?? null);
  }
}
