import { setTimeout } from 'node:timers/promises';

/** The pause between two checks grows from the first to the longest, because each check costs the servers time. */
const FIRST_PAUSE_MS = 10;
const LONGEST_PAUSE_MS = 200;

/**
 * Waits for a condition, and returns its value. An error of `ask` is not retried: it fails the wait at once.
 *
 * @throws with `what` once `deadlineMs` have passed, or `hopeless` says that the condition will never hold
 */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined | false> | T | undefined | false,
  deadlineMs = 60_000,
  hopeless: () => boolean = () => false,
): Promise<T> {
  const end = performance.now() + deadlineMs;
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(pauseMs * 1.5, LONGEST_PAUSE_MS)) {
    const [isHopeless, isLate] = [hopeless(), performance.now() > end];
    const answer = await ask();
    if (answer !== undefined && answer !== false) return answer;
    if (isHopeless) throw new Error(`can no longer happen: ${what}`);
    if (isLate) throw new Error(`not within ${deadlineMs} ms: ${what}`);
    await setTimeout(pauseMs);
  }
}
