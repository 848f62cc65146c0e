import { type ErrorCode, isFlotillaError } from '@flotilla/errors';
import type { ConformanceRunner } from '@flotilla/runtime/conformance';

/** Registers one test of a suite. */
export type Test<T> = (name: string, body: (under: T) => Promise<void>) => void;

/** @returns a function that registers tests, each with a subject of its own that is disposed of afterwards. */
export function suiteTest<T extends { dispose?(): Promise<void> }>(
  runner: ConformanceRunner,
  options: { create(): Promise<T> },
): Test<T> {
  return (name, body) =>
    runner.test(name, async () => {
      const under = await options.create();
      try {
        await body(under);
      } finally {
        await under.dispose?.();
      }
    });
}

/** Opens something, runs `work` with it, and closes it in any case. */
export async function withOpen<T extends { close(): Promise<void> }, R>(
  opening: Promise<T>,
  work: (opened: T) => Promise<R>,
): Promise<R> {
  const opened = await opening;
  try {
    return await work(opened);
  } finally {
    await opened.close();
  }
}

/** @throws {Error} with the message if the condition is false. */
export function check(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new Error(typeof message === 'string' ? message : message());
}

/** @throws {Error} if the values differ as JSON. */
export function equal(actual: unknown, expected: unknown, what: string): void {
  const ours = JSON.stringify(actual);
  const theirs = JSON.stringify(expected);
  check(ours === theirs, () => `${what}: expected ${theirs}, got ${ours}`);
}

/** @throws {Error} unless the work rejects with a FlotillaError that has this code. */
export async function rejects(work: Promise<unknown>, code: ErrorCode, what: string): Promise<void> {
  const outcome = await work.then(
    () => 'it resolved',
    (error: unknown) => error,
  );
  check(isFlotillaError(outcome, code), () => `${what}: expected a rejection with ${code}, got ${String(outcome)}`);
}

/** Pseudo-random numbers in [0, 1) from a seed, the same on every engine (mulberry32). */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b_79f5) >>> 0;
    let value = Math.imul(state ^ (state >>> 15), state | 1);
    value ^= value + Math.imul(value ^ (value >>> 7), value | 61);
    return ((value ^ (value >>> 14)) >>> 0) / 0x1_0000_0000;
  };
}
