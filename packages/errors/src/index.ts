export * from './argument-rules.js';
export { type DetailKind, type DetailKinds, isErrorCode } from './error-codes.js';
export { ERROR_CODES, type ErrorCodeInfo } from './error-meanings.js';
export {
  type ErrorCode,
  type ErrorDetails,
  FlotillaError,
  type FlotillaErrorOptions,
  isFlotillaError,
  type Outcome,
} from './flotilla-error.js';
export { assertNever, invariant, InvariantViolation, maybe } from './invariant.js';
export { checkUnknownOptions, type KnownOptions } from './unknown-options.js';
export { decodeError, encodeError, ENCODED_ERROR_BYTES_MAX, toFlotillaError } from './wire-form.js';
