export * from './argument-rules.js';
export {
  type DetailKind,
  type DetailKinds,
  type ErrorCode,
  type ErrorDetails,
  isErrorCode,
  type Outcome,
} from './error-codes.js';
export { ERROR_CODES, type ErrorCodeInfo } from './error-meanings.js';
export {
  assertNever,
  FlotillaError,
  type FlotillaErrorOptions,
  invariant,
  InvariantViolation,
  isFlotillaError,
  maybe,
} from './flotilla-error.js';
export { checkUnknownOptions, type KnownOptions } from './unknown-options.js';
export { decodeError, encodeError, ENCODED_ERROR_BYTES_MAX, toFlotillaError } from './wire-form.js';
