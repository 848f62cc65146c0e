import type { Steps } from '../stored/steps.js';
import { type Bytes, copyOfBytes } from './byte-forms.js';
import { entriesOf } from './entries.js';
import { type Fields, isObject, type Kind, kindOf, setField } from './value-kind.js';

/** A step of `copyInSteps` copies this many keys and values. */
const STEP_PARTS = 1_024;
/** So many bytes count as one part. */
const PART_BYTES = 32;

/** A deep copy of a storable value. It equals what encoding and decoding would give: a tree of this realm's values. */
export function copyOf<T>(value: T): T {
  return isObject(value) ? (copyOfObject(value) as T) : value;
}

/** Like `copyOf`, for a value that does not change meanwhile. A small one is copied without a pause. */
export function* copyInSteps<T>(value: T): Steps<T> {
  const unfilled: [source: unknown, copy: object][] = [];
  let parts = 0;
  /** The copy of a container begins empty, and is filled later. */
  const begin = (part: unknown): unknown => {
    const kind = kindOf(part);
    parts += kind === 'bytes' ? 1 + (part as Bytes).byteLength / PART_BYTES : 1;
    const copy = emptyContainer(kind);
    if (copy !== undefined) unfilled.push([part, copy]);
    return copy ?? copyOf(part);
  };
  const root = begin(value);
  for (let next = unfilled.pop(); next !== undefined; next = unfilled.pop()) {
    const [source, copy] = next;
    const [from, to] = [entriesOf(source), entriesOf(copy)];
    for (const member of Array.isArray(source) ? (source as unknown[]) : from.keys()) {
      if (Array.isArray(copy)) copy.push(begin(member));
      else to.set(begin(member), begin(from.get(member)));
      if (parts < STEP_PARTS) continue;
      parts = 0;
      yield;
    }
  }
  return root as T;
}

function emptyContainer(kind: Kind): object | undefined {
  if (kind === 'object') return {};
  if (kind === 'array') return [];
  if (kind === 'map') return new Map();
  return kind === 'set' ? new Set() : undefined;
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
      return copyOfBytes(value as Bytes);
    default:
      return value;
  }
}
