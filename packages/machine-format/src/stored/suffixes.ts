// The keys of one instance, by what follows the key of its head.
import { invalidArgument } from '@flotilla/errors/internal';

/** The value of one of an instance's keys, by its suffix: what follows the key of the head. */
export type ReadKey = (suffix: string) => Uint8Array | undefined;

/** @throws {FlotillaError} InvalidArgument if the key is missing */
export function requiredKey(read: ReadKey, suffix: string): Uint8Array {
  const value = read(suffix);
  if (value !== undefined) return value;
  throw invalidArgument('key', `the instance is damaged: its key ending in ${suffix} was deleted; remove the instance`);
}

/** Begins the suffixes of a long reply while it is staged. */
export const REPLY_PREFIX = '/reply/';

/** Begins the suffixes of the parts of one save, and of the patches that follow it. */
export function savePrefix(saveId: number): string {
  return `/part/${saveId.toString(36)}/`;
}

export function partSuffix(saveId: number, part: number): string {
  return `${savePrefix(saveId)}${part}`;
}

/** Begins the suffixes of timers, which are the last keys of an instance. The timer's id follows. */
export const TIMER_PREFIX = '/timer/';
