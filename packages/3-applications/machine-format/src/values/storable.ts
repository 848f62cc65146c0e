import { type FlotillaError, invalidArgument, shown } from '@flotilla/errors/internal';
import { type Fields, isContainer, kindOf } from './value-kind.js';

/** Nesting of a stored value. It bounds the recursion of the encoder on every runtime. */
const DEPTH_MAX = 100;
const SHOWN_STEPS_MAX = 12;
const ADVICE = 'Use plain objects, arrays, Map, Set, Date, Uint8Array and primitives';

/** The way to a value: the name of its root, then properties, indexes and the keys of Maps. */
export type Path = (string | number | { readonly mapKey: unknown })[];

let refusesHalfPairs = false;

/** Runs synchronous code that must store nothing which a member of release 0.7 would change when it reads it. */
export function withoutHalfPairs<T>(run: () => T): T {
  const before = refusesHalfPairs;
  refusesHalfPairs = true;
  try {
    return run();
  } finally {
    refusesHalfPairs = before;
  }
}

/** Refuses a state that cannot be stored or changed in place. @throws {FlotillaError} InvalidArgument */
export function checkState(state: unknown, name: string): void {
  if (!isContainer(kindOf(state))) {
    throw invalidArgument(name, `${name} must return an object, an array, a Map or a Set, got ${shown(state)}`);
  }
  checkStorable(state, [name]);
}

/**
 * Refuses a value that would not be the same after it is stored and read. `path` is as before when it returns.
 *
 * @throws {FlotillaError} InvalidArgument, with the path of the part that cannot be stored
 */
export function checkStorable(value: unknown, path: Path): void {
  if (typeof value === 'function' || typeof value === 'symbol') throw unstorable(path, `a ${typeof value}`);
  if (refusesHalfPairs && typeof value === 'string' && !value.isWellFormed())
    throw unstorable(path, 'text with half a surrogate pair', 'That works once all members run release 0.8');
  if (typeof value !== 'object' || value === null) return;
  if (path.length > DEPTH_MAX) throw unstorable(path, `a value that contains itself, or is over ${DEPTH_MAX} deep`);
  const kind = kindOf(value);
  if (kind === 'object') {
    checkFieldNames(value, path);
    for (const name of Object.keys(value)) checkPart(path, name, (value as Fields)[name]);
  } else if (kind === 'array' || kind === 'set') {
    let at = 0;
    for (const item of value as Iterable<unknown>) checkPart(path, at++, item);
  } else if (kind === 'map') {
    for (const [mapKey, item] of value as Map<unknown, unknown>) checkPart(path, { mapKey }, item);
  } else if (kind === 'other') {
    throw unstorable(path, `an instance of ${value.constructor?.name || 'a class'}`);
  }
}

/** @throws {FlotillaError} InvalidArgument if a field is named by a symbol */
export function checkFieldNames(fields: object, path: Path): void {
  // One that is not enumerable is a library's bookkeeping, such as that of MobX.
  const isField = (name: symbol): boolean => Object.prototype.propertyIsEnumerable.call(fields, name);
  if (Object.getOwnPropertySymbols(fields).some(isField)) throw unstorable(path, 'an object with a symbol as a key');
}

/** Checks one entry of a container: its key and its value. */
export function checkPart(path: Path, step: Path[number], value: unknown): void {
  path.push(step);
  checkStorable(typeof step === 'object' ? step.mapKey : step, path);
  checkStorable(value, path);
  path.pop();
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
