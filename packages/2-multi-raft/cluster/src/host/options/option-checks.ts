import { invalidConfig, shown } from '@flotilla/errors/internal';

/** @throws InvalidConfig naming the option and what is wrong with it */
export function refuseOption(key: string, reason: string): never {
  throw invalidConfig(key, reason);
}

/**
 * Removes undefined options, which would hide defaults, and refuses unknown ones.
 *
 * @param path The prefix of nested options, such as `compaction.`
 * @throws InvalidConfig for an option that is not among `known`
 */
export function knownOptions<T extends object>(
  path: string,
  given: Partial<T> | undefined,
  known: Iterable<string>,
): Partial<T> {
  if (given === undefined) return {};
  if (typeof given !== 'object' || given === null)
    refuseOption(path.slice(0, -1), `must be an object, got ${String(given)}`);
  const names = new Set(known);
  for (const key of Object.keys(given)) {
    if (!names.has(key)) refuseOption(`${path}${key}`, `unknown option; there are ${[...names].join(', ')}`);
  }
  return Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined)) as Partial<T>;
}

/** @throws InvalidConfig unless the value is an integer from `minimum` to `maximum` */
export function integerOption(
  key: string,
  value: unknown,
  minimum: number,
  maximum: number = Number.MAX_SAFE_INTEGER,
): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= minimum && value <= maximum) return value;
  const range = maximum === Number.MAX_SAFE_INTEGER ? `≥ ${minimum}` : `from ${minimum} to ${maximum}`;
  return refuseOption(key, `must be an integer ${range}, got ${shown(value)}`);
}

/** @throws InvalidConfig unless the value is true or false */
export function booleanOption(key: string, value: unknown): boolean {
  return typeof value === 'boolean' ? value : refuseOption(key, `must be true or false, got ${shown(value)}`);
}
