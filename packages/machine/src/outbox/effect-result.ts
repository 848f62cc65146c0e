import { checkSize, isError } from '@flotilla/errors/internal';
import { decodeValue, encodeValue, kindOf, withoutHalfPairs } from '@flotilla/machine-format/internal';
import { failureOf, fieldOf } from '../instance/failure.js';
import { ITEM_BYTES_MAX } from './outgoing.js';

/** What `done` gets of a result, and why that differs from what the effect returned. */
interface StoredResult {
  readonly result: unknown;
  readonly change?: string;
  readonly isLost?: true;
}

const LOST = `it is unreadable or above ${ITEM_BYTES_MAX} bytes, so done gets undefined, and this.resultLost is true`;

/** A copy of a result that can be stored. It never throws: the effect has done its work, whatever it returned. */
export function storedResultOf(returned: unknown, takesAnyText: boolean = true): StoredResult {
  try {
    return { result: takesAnyText ? storable(returned) : withoutHalfPairs(() => storable(returned)) };
  } catch {
    try {
      return {
        result: storable(plainCopyOf(returned, takesAnyText)),
        change: 'it is not plain data, so done gets a copy of the data in it',
      };
    } catch {
      return { result: undefined, change: LOST, isLost: true };
    }
  }
}

/** The result is checked inside an array, as the arguments of `done` will hold it. */
function storable(result: unknown): unknown {
  const bytes = encodeValue([result], 'result');
  checkSize('the result of an effect', bytes.length - 1, ITEM_BYTES_MAX);
  return (decodeValue(bytes) as unknown[])[0];
}

/** An instance of a class becomes what its `toJSON` returns, or its own fields. Functions and cycles are left out. */
function plainCopyOf(root: unknown, takesAnyText: boolean): unknown {
  const ancestors = new Set<unknown>();
  let parts = 0;

  function copy(value: unknown): unknown {
    // Each part takes at least a byte.
    checkSize('the result of an effect', ++parts, ITEM_BYTES_MAX);
    if (typeof value === 'string') return takesAnyText ? value : value.toWellFormed();
    if (typeof value === 'function' || typeof value === 'symbol' || ancestors.has(value)) return undefined;
    if (typeof value !== 'object' || value === null) return value;
    ancestors.add(value);
    const copied = copyObject(value);
    ancestors.delete(value);
    return copied;
  }

  function copyObject(value: object): unknown {
    const kind = kindOf(value);
    if (kind === 'date' || kind === 'bytes') return value;
    if (Array.isArray(value)) return Array.from(value, copy);
    if (value instanceof Set) return new Set(Array.from(value, copy));
    if (value instanceof Map) return new Map(Array.from(value, ([key, each]) => [copy(key), copy(each)]));
    if (isError(value)) return failureOf(value, takesAnyText);
    const toJSON = fieldOf(value, 'toJSON');
    const json: unknown = typeof toJSON === 'function' ? toJSON.call(value) : value;
    if (json !== value) return copy(json);
    const fields = Object.keys(value).map((name) => [copy(name), copy(fieldOf(value, name))]);
    return Object.fromEntries(fields.filter(([, each]) => each !== undefined));
  }

  return copy(root);
}
