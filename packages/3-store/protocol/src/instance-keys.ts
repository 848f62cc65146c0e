// Flotilla's own code has `undefined` for the instance without a key. A program has `NO_KEY`, since its `undefined` is
// usually a failed lookup, and all users whose id is missing would share that instance.
import { badArgument } from '@flotilla/errors/internal';

/** Stands for the instance or the tenant without a key, wherever a key is given or returned. It can be stored. */
export const NO_KEY: unique symbol = /* @__PURE__ */ Symbol.for('flotilla.noKey');

// TypeScript would widen `typeof NO_KEY` to `symbol` in an object literal, which could then not be passed on.
/** The key of an instance or a tenant: a string, or `NO_KEY`. */
export type InstanceKey = string | symbol;

/** Reads a key that a program has given. Undefined for `NO_KEY`. @throws {FlotillaError} InvalidArgument */
export function chosenKey(key: unknown, argument: string = 'key'): string | undefined {
  if (typeof key === 'string') return key;
  if (key === NO_KEY) return undefined;
  throw badArgument(argument, 'be a string (or NO_KEY, if you mean the instance without a key)', key);
}

/** Like `chosenKey`, for the arguments of a method whose key comes first, and may be left out. */
export function keyInArguments(given: readonly unknown[]): string | undefined {
  return given.length === 0 ? undefined : chosenKey(given[0]);
}

/** Like `chosenKey`, for options whose `key` may be left out. */
export function keyInOptions(options: { readonly key?: unknown }): string | undefined {
  return 'key' in options ? chosenKey(options.key) : undefined;
}

/** An instance, as a program gets it. */
export function withInstanceKey<Name extends { readonly key: InstanceKey | undefined }>(
  name: Name,
): Omit<Name, 'key'> & { readonly key: InstanceKey } {
  return { ...name, key: name.key ?? NO_KEY };
}
