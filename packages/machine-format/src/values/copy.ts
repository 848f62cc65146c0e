import type { Steps } from '../stored/steps.js';
import { applyPatch, piecesOf } from './patch.js';
import { type Fields, isObject, kindOf, setField } from './value-kind.js';

/** A deep copy of a storable value. It equals what encoding and decoding would give: a tree of this realm's values. */
export function copyOf<T>(value: T): T {
  return isObject(value) ? (copyOfObject(value) as T) : value;
}

/** Like `copyOf`, for a large value that does not change meanwhile. */
export function* copyInSteps<T>(value: T): Steps<T> {
  let copy: unknown;
  for (const piece of piecesOf(value)) {
    copy = applyPatch(copy, copyOf(piece));
    yield;
  }
  return copy as T;
}

function copyOfObject(value: object): object {
  switch (kindOf(value)) {
    case 'object': {
      const copy: Fields = {};
      for (const name of Object.keys(value)) setField(copy, name, copyOf((value as Fields)[name]));
      return copy;
    }
    case 'array': {
      const copy = [];
      for (const item of value as unknown[]) copy.push(copyOf(item));
      return copy;
    }
    case 'map': {
      const copy = new Map();
      for (const [key, item] of value as Map<unknown, unknown>) copy.set(copyOf(key), copyOf(item));
      return copy;
    }
    case 'set':
      return new Set(Array.from(value as Set<unknown>, (member) => copyOf(member)));
    case 'date':
      return new Date((value as Date).getTime());
    case 'bytes':
      return new Uint8Array(value as Uint8Array);
    default:
      return value;
  }
}
