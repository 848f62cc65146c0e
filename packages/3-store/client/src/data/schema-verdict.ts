import { isError } from '@flotilla/errors/internal';
import type { StandardSchema, Verdict } from './standard-schema.js';

/** What Zod 3 and 4 throw if a synchronous parse meets an asynchronous check. */
const ZOD_MET_A_PROMISE = /during synchronous parse/;

/**
 * A schema's verdict, for a caller that cannot wait. Undefined if the schema is asynchronous.
 *
 * @throws what a check of the schema throws
 */
export function verdictNow<T>(schema: StandardSchema<unknown, T>, value: unknown): Verdict<T> | undefined {
  const verdict = schema['~standard'].validate(value);
  if (!('then' in verdict)) return verdict;
  // Its rejection would end the process.
  verdict.then(undefined, () => undefined);
  try {
    // Zod also returns a promise if a synchronous check throws. Its own method shows the error without waiting.
    (schema as { safeParse?(value: unknown): unknown }).safeParse?.(value);
  } catch (error) {
    if (!(isError(error) && ZOD_MET_A_PROMISE.test(error.message))) throw error;
  }
  return undefined;
}
