import { checkSizeSoFar, type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';
import { NO_KEY } from '@flotilla/protocol/internal';
import { type Fields, isContainer, type Kind, kindOf } from './value-kind.js';
import { ANY_VALUE_LIMIT, NESTING_MAX, type ValueLimit } from './value-limits.js';
import { leafSize } from './value-size.js';

/** A smaller container is checked again each time it occurs, which costs less than remembering all of them. */
const REMEMBERED_FROM_BYTES = 1_024;
const SHOWN_STEPS_MAX = 12;
const ADVICE = 'Use plain objects, arrays, Map, Set, Date, Uint8Array, Buffer, ArrayBuffer and primitives';

/** The way to a value: the name of its root, then properties, indexes and the keys of Maps. */
export type Path = (string | number | { readonly mapKey: unknown })[];

/** Refuses a state that cannot be stored or changed in place. @throws {FlotillaError} as `StorableCheck` */
export function checkState(state: unknown, name: string): void {
  if (!isContainer(kindOf(state))) {
    throw invalidArgument(name, `${name} must return an object, an array, a Map or a Set, got ${shown(state)}`);
  }
  new StorableCheck().value(state, [name]);
}

/**
 * Refuses values that would not be the same after they are stored and read, or that are too large together. It stops at
 * the limit: 40 objects that share their parts can stand for terabytes.
 *
 * Its methods throw InvalidArgument, with the path of the part that cannot be stored, or LimitExceeded. The check is of
 * no use after that. Otherwise they leave `path` as it was.
 */
export class StorableCheck {
  /** Of all values so far. It is never more than `sizeOf` gives. */
  bytes = 0;
  readonly #limit: ValueLimit;
  readonly #ancestors: object[] = [];
  /** The large containers that have passed, and how deep they lay. */
  #passed: Map<object, { readonly bytes: number; readonly depth: number }> | undefined;

  constructor(limit: ValueLimit = ANY_VALUE_LIMIT) {
    this.#limit = limit;
  }

  value(value: unknown, path: Path): void {
    if (typeof value === 'function' || (typeof value === 'symbol' && value !== NO_KEY))
      throw unstorable(path, `a ${typeof value}`);
    if (typeof value !== 'object' || value === null) return this.#count(leafSize(value));
    if (path.length > NESTING_MAX) throw unstorable(path, `a value that is over ${NESTING_MAX} deep`);
    const kind = kindOf(value);
    if (kind === 'other') throw unstorable(path, `an instance of ${value.constructor?.name || 'a class'}`);
    if (isContainer(kind)) this.#container(value, kind, path);
    else this.#count(leafSize(value));
  }

  /** Checks one entry of a container: its key and its value. */
  part(path: Path, step: Path[number], value: unknown): void {
    path.push(step);
    if (typeof step !== 'number') this.value(typeof step === 'object' ? step.mapKey : step, path);
    this.value(value, path);
    path.pop();
  }

  /** Refuses a number of further items before anything lists them. A sparse array has billions at no cost. */
  expectItems(count: number): void {
    checkSizeSoFar(this.#limit.what, this.bytes + count, this.#limit.bytesMax);
  }

  #count(bytes: number): void {
    checkSizeSoFar(this.#limit.what, (this.bytes += bytes), this.#limit.bytesMax);
  }

  #container(container: object, kind: Kind, path: Path): void {
    const passed = this.#passed?.get(container);
    if (passed !== undefined && path.length <= passed.depth) return this.#count(passed.bytes);
    if (this.#ancestors.includes(container)) throw unstorable(path, 'a value that contains itself');
    const before = this.bytes;
    this.#count(1);
    this.#ancestors.push(container);
    this.#parts(container, kind, path);
    this.#ancestors.pop();
    const bytes = this.bytes - before;
    if (bytes >= REMEMBERED_FROM_BYTES) (this.#passed ??= new Map()).set(container, { bytes, depth: path.length });
  }

  #parts(container: object, kind: Kind, path: Path): void {
    if (kind === 'object') {
      checkFieldNames(container, path);
      for (const name of Object.keys(container)) this.part(path, name, (container as Fields)[name]);
    } else if (kind === 'map') {
      for (const [mapKey, item] of container as Map<unknown, unknown>) this.part(path, { mapKey }, item);
    } else {
      if (kind === 'array') this.expectItems((container as unknown[]).length);
      let at = 0;
      for (const item of container as Iterable<unknown>) this.part(path, at++, item);
    }
  }
}

/** @throws {FlotillaError} InvalidArgument if a field is named by a symbol */
export function checkFieldNames(fields: object, path: Path): void {
  // One that is not enumerable is a library's bookkeeping, such as that of MobX.
  const isField = (name: symbol): boolean => Object.prototype.propertyIsEnumerable.call(fields, name);
  if (Object.getOwnPropertySymbols(fields).some(isField)) throw unstorable(path, 'an object with a symbol as a key');
}

function unstorable([root, ...steps]: Path, what: string, advice = ADVICE): FlotillaError<'InvalidArgument'> {
  const cut = steps.length > SHOWN_STEPS_MAX ? '…' : '';
  const path = `${root as string}${steps.slice(0, SHOWN_STEPS_MAX).map(stepText).join('')}${cut}`;
  const reason = `${what} cannot be stored`;
  return invalidArgument(path, reason, {
    message: `${path}: ${reason}; nothing was changed. ${advice}`,
  });
}

function stepText(step: Path[number]): string {
  if (typeof step === 'object') return `.get(${shown(step.mapKey)})`;
  return typeof step === 'string' && /^[a-z_$][\w$]{0,59}$/i.test(step) ? `.${step}` : `[${shown(step)}]`;
}
