import { inspect, types } from 'node:util';
import { invalidArgument } from '@flotilla/errors/internal';

/**
 * Returns the result of a function of the program, unless a promise that is resolved with it would call it.
 *
 * @throws {FlotillaError} InvalidArgument; what its getter of `then` throws
 */
export function checkSynchronous<Result>(result: Result, what: string): Result {
  if (typeof (result as Partial<PromiseLike<unknown>> | null | undefined)?.then !== 'function') return result;
  // It fails as soon as it uses the database again, and the error below says why.
  if (types.isPromise(result)) result.catch(() => undefined);
  throw invalidArgument(
    'function',
    `${what} must be synchronous, and this one returned a promise, or something else with "then". ` +
      'Move work that awaits, such as fetch, into an effect or into the caller. ' +
      'End a query of Drizzle with all(), get(), run() or sync()',
  );
}

/**
 * The same for a nested transaction, whose result nobody awaits. It may be a query that runs later, or the promise of
 * an `async` function that has already returned.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function checkFinished<Result>(result: Result): Result {
  if (!types.isPromise(result)) return result;
  // Only this tells the state of a promise at once. The program may have changed the default options.
  const text = inspect(result, { depth: 0, colors: false, sorted: false, customInspect: false, getters: false });
  return /^[^{]*\{\s*[^\s<]/.test(text) ? result : checkSynchronous(result, 'a transaction');
}
