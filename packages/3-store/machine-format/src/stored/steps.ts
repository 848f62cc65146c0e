import { type Runtime, turn } from '@flotilla/runtime';

/** Long work, which yields where it may be paused. If it yields a promise, it continues when that has settled. */
export type Steps<T = void> = Generator<Promise<unknown> | undefined, T, undefined>;

/** Work pauses for timers and messages after this long, in ms. */
export const SLICE_MS = 10;

/** Runs work that waits for no promise, with pauses. */
export async function inSlices<T>(runtime: Runtime, steps: Steps<T>): Promise<T> {
  for (; ; await turn(runtime)) {
    const until = runtime.now() + SLICE_MS;
    do {
      const step = steps.next();
      if (step.done === true) return step.value;
    } while (runtime.now() < until);
  }
}
