export type { Rule } from './argument-rules.js';
export { type DetailKinds, type ErrorCode, type ErrorDetails, isErrorCode, type Outcome } from './error-codes.js';
export { ERROR_CODES, type ErrorCodeInfo } from './error-meanings.js';
export {
  assertNever,
  FlotillaError,
  type FlotillaErrorOptions,
  invariant,
  isFlotillaError,
  maybe,
} from './flotilla-error.js';
export { decodeError, encodeError } from './wire-form.js';
