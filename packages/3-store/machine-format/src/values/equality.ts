import { equals } from '@flotilla/bytes';
import { type Bytes, formOf, viewOf } from './byte-forms.js';
import { type Fields, isObject, kindOf } from './value-kind.js';

/** Whether both would be stored as the same bytes. Only `stored` must be storable. */
export function isEqual(stored: unknown, other: unknown): boolean {
  if (!isObject(stored) || stored === other) return Object.is(stored, other);
  const kind = kindOf(stored);
  if (kind !== kindOf(other)) return false;
  if (kind === 'date') return Object.is((stored as Date).getTime(), (other as Date).getTime());
  if (kind === 'bytes')
    return formOf(stored) === formOf(other as Bytes) && equals(viewOf(stored as Bytes), viewOf(other as Bytes));
  if (kind === 'object') {
    const [names, otherNames] = [Object.keys(stored), Reflect.ownKeys(other as object)];
    const isSame = (name: string, at: number): boolean =>
      name === otherNames[at] && isEqual((stored as Fields)[name], (other as Fields)[name]);
    return names.length === otherNames.length && names.every(isSame);
  }
  // A sparse array may be too long to list.
  if (countOf(stored) !== countOf(other as object)) return false;
  const [items, otherItems] = [[...(stored as Iterable<unknown>)], [...(other as Iterable<unknown>)]];
  return items.every((item, at) => isEqual(item, otherItems[at]));
}

function countOf(collection: object): number {
  return Array.isArray(collection) ? collection.length : (collection as ReadonlySet<unknown>).size;
}
