import { isError } from './any-realm.js';
import { ERROR_SHAPES, type ErrorCode, type ErrorDetails, type Outcome } from './error-codes.js';
import { shareAmongCopies } from './shared-class.js';

/** Options for `FlotillaError`. */
export interface FlotillaErrorOptions<C extends ErrorCode> {
  /** What happened, why, and what to do, with the values found. */
  readonly message: string;
  readonly details: ErrorDetails[C];
  /** Defaults to the outcome of the code (`ERROR_CODES`). Say `definite` only if the command can never be applied. */
  readonly outcome?: Outcome;
  readonly cause?: unknown;
}

/** The only error class of Flotilla. Its `code` says what happened. */
export class FlotillaError<C extends ErrorCode = ErrorCode> extends Error {
  override readonly name = 'FlotillaError';
  readonly code: C;
  readonly details: ErrorDetails[C];
  /** Whether the failed command may have been applied. */
  readonly outcome: Outcome;

  static {
    shareAmongCopies(this, 'FlotillaError');
  }

  constructor(code: C, options: FlotillaErrorOptions<C>) {
    super(`${code}: ${options.message}`, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.details = options.details;
    const [usualOutcome] = ERROR_SHAPES[code];
    this.outcome = options.outcome ?? usualOutcome;
  }
}

/** Whether `error` is a FlotillaError, with this code if one is given. */
export function isFlotillaError<C extends ErrorCode = ErrorCode>(error: unknown, code?: C): error is FlotillaError<C> {
  return (
    isError(error) && error.name === 'FlotillaError' && 'code' in error && (code === undefined || error.code === code)
  );
}

/** A bug in Flotilla, or a caller that broke a documented contract. Never sent as an answer, never retried. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

/**
 * Asserts an invariant, in production too.
 *
 * @throws {InvariantViolation} with `message`, which should name the offending values.
 */
export function invariant(condition: boolean, message: string | (() => string)): asserts condition {
  if (!condition) throw new InvariantViolation(typeof message === 'string' ? message : message());
}

/** Returns `condition`. Documents that both values are expected here. */
export function maybe(condition: boolean): boolean {
  return condition;
}

/** Ends an exhaustive switch. @throws {InvariantViolation} always. */
export function assertNever(value: never): never {
  throw new InvariantViolation(`unexpected value ${JSON.stringify(value)}`);
}
