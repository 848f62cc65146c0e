import { isBytes } from '@flotilla/errors/internal';

/** What a value is to Flotilla. `other` cannot be stored. */
export type Kind = 'primitive' | 'object' | 'array' | 'map' | 'set' | 'date' | 'bytes' | 'other';

export type Fields = Record<string, unknown>;

const KINDS_BY_TAG: Readonly<Record<string, Kind>> = {
  '[object Array]': 'array',
  '[object Map]': 'map',
  '[object Set]': 'set',
  '[object Date]': 'date',
};

/** The kind of a value of any realm. An instance of a subclass is `other`, because it would lose its methods. */
export function kindOf(value: unknown): Kind {
  if (typeof value === 'function' || typeof value === 'symbol') return 'other';
  if (typeof value !== 'object' || value === null) return 'primitive';
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return 'object';
  if (prototype === Array.prototype) return 'array';
  if (prototype === Map.prototype) return 'map';
  const parent: unknown = Object.getPrototypeOf(prototype);
  if (parent === null) return 'object';
  if (isBytes(value)) return 'bytes';
  const kind = KINDS_BY_TAG[Object.prototype.toString.call(value)] ?? 'other';
  return Object.getPrototypeOf(parent) === null || isReactive(kind, prototype as object) ? kind : 'other';
}

/** Whether a subclass tracks the reads of its content, as SvelteMap, SvelteSet and SvelteDate do. It stands for that. */
function isReactive(kind: Kind, prototype: object): boolean {
  return kind !== 'array' && Object.hasOwn(prototype, kind === 'date' ? 'getTime' : Symbol.iterator);
}

export function isContainer(kind: Kind): boolean {
  return kind === 'object' || kind === 'array' || kind === 'map' || kind === 'set';
}

/** Whether it is an object of any kind, and so has an identity. */
export function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

/** Sets an own field, even if its name is `__proto__`. */
export function setField(fields: Fields, name: string, value: unknown): void {
  if (name !== '__proto__') fields[name] = value;
  else Object.defineProperty(fields, name, { value, writable: true, enumerable: true, configurable: true });
}
