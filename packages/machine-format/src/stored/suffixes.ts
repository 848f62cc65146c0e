// The keys of one instance, by what follows the key of its head.

/** The value of one of an instance's keys, by its suffix: what follows the key of the head. */
export type ReadKey = (suffix: string) => Uint8Array | undefined;

/** Begins the suffixes of a long reply while it is staged. */
export const REPLY_PREFIX = '/reply/';

/** Begins the suffixes of the parts of one save, and of the patches that follow it. */
export function savePrefix(saveId: number): string {
  return `/part/${saveId.toString(36)}/`;
}

export function partSuffix(saveId: number, part: number): string {
  return `${savePrefix(saveId)}${part}`;
}

/** Begins the suffixes of timers. The timer's id follows. A save of the state spares the keys from here on. */
export const TIMER_PREFIX = '/timer/';

/** The key with the last timers that failed. */
export const TRACE_SUFFIX = '/trace';

/** Ends the keys of an instance, since `0` is the character after `/`. */
export const END_SUFFIX = '0';
