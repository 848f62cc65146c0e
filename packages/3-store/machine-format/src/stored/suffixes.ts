// The keys of one instance, by what follows the key of its head.

/** The value of one of an instance's keys, by its suffix: what follows the key of the head. */
export type ReadKey = (suffix: string) => Uint8Array | undefined;

/** Begins the suffixes of a long reply while it is staged. */
export const REPLY_PREFIX = '/reply/';

/** @param id That of the new state */
export function replySuffix(id: number, part: number): string {
  return `${REPLY_PREFIX}${id}/${part}`;
}

/** Begins the suffixes of all parts of a state. */
export const PART_PREFIX = '/part/';

/** Begins the suffixes of the parts of one save, and of the patches that follow it. */
export function savePrefix(saveId: number): string {
  return `${PART_PREFIX}${saveId.toString(36)}/`;
}

export function partSuffix(saveId: number, part: number): string {
  return `${savePrefix(saveId)}${part}`;
}

export function saveIdOfPart(suffix: string): number {
  return Number.parseInt(suffix.slice(PART_PREFIX.length), 36);
}

/**
 * A save of the state deletes the instance's other keys below this suffix. The replicas of all releases must delete the
 * same keys, so the bound can never move.
 */
export const SAVE_DELETES_UNTIL = '/timer/';

/** A suffix that a save spares. The type admits only those that sort from `SAVE_DELETES_UNTIL` on. */
type LastingSuffix = `/${'timer/' | 'tr' | 'u' | 'v' | 'w' | 'x' | 'y' | 'z'}${string}`;

/** Begins the suffixes of timers. The timer's id follows. */
export const TIMER_PREFIX: LastingSuffix = '/timer/';

/** The key with the last timers that failed. */
export const TRACE_SUFFIX: LastingSuffix = '/trace';

/** With the id of a timer for `done` or `failed`, the key with its W3C trace context. */
export const TRACE_CONTEXT_PREFIX: LastingSuffix = '/traced/';

/** The key with the last effects and messages that have failed for good. */
export const FAILURES_SUFFIX: LastingSuffix = '/unsuccessful';

/** With an item's id, the key that says that this instance has ordered it. A successor under the same key does not. */
export const AWAITED_PREFIX: LastingSuffix = '/waits/';

/** Ends the keys of an instance, since `0` is the character after `/`. */
export const END_SUFFIX = '0';
