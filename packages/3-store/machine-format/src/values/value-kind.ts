import { NO_KEY } from '@flotilla/protocol/internal';
import { formOf } from './byte-forms.js';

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
  if (typeof value === 'function' || (typeof value === 'symbol' && value !== NO_KEY)) return 'other';
  if (typeof value !== 'object' || value === null) return 'primitive';
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === Object.prototype || prototype === null) return 'object';
  if (prototype === Array.prototype) return 'array';
  if (prototype === Map.prototype) return 'map';
  if (prototype === Uint8Array.prototype) return 'bytes';
  const parent: unknown = Object.getPrototypeOf(prototype);
  if (parent === null) return 'object';
  const kind = KINDS_BY_TAG[Object.prototype.toString.call(value)];
  if (kind === undefined) return formOf(value) === undefined ? 'other' : 'bytes';
  return Object.getPrototypeOf(parent) === null || standsForItsBase(kind, value) ? kind : 'other';
}

/**
 * Whether an instance of a subclass means no more than its content. SvelteMap, SvelteSet and SvelteDate only track its
 * reads. The dates of fake timers are instances of the global class, or name the real one as their constructor.
 */
function standsForItsBase(kind: Kind, value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object;
  if (kind !== 'date') return kind !== 'array' && Object.hasOwn(prototype, Symbol.iterator);
  return prototype === Date.prototype || Object.hasOwn(value, 'constructor') || Object.hasOwn(prototype, 'getTime');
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
