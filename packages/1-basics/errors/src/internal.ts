// For the other packages of Flotilla only. These names may change in any release.
export * from './named-errors.js';
export * from './recognised-errors.js';
export { isArrayBuffer, isBytes, isError, isMap } from './any-realm.js';
export {
  badArgument,
  BYTES,
  check,
  checkOptionNames,
  checkOptions,
  DURATION,
  FLAG,
  FUNCTION,
  isObject,
  isRecord,
  LIST,
  oneOf,
  PATH,
  POSITIVE,
  record,
  type Rules,
  shown,
  SIGNAL,
  TEXT,
  WHOLE,
} from './argument-rules.js';
export type { DetailKind } from './error-codes.js';
export { assertNever, InvariantViolation, maybe } from './flotilla-error.js';
export { checkUnknownOptions, type KnownOptions } from './unknown-options.js';
export { checkNoneUnset, type GuardedOptions, unsetOption } from './unset-options.js';
export {
  decodeError,
  ENCODED_ERROR_BYTES_MAX,
  encodeError,
  DETAIL_CHARACTERS_MAX,
  reasonOf,
  toFlotillaError,
  withOutcome,
} from './wire-form.js';
export { checkSize, checkSizeSoFar, sizeExceeded } from './size-limit.js';
export { shareAmongCopies } from './shared-class.js';
export { ERROR_CODES } from './error-meanings.js';
export { isErrorCode } from './error-codes.js';
// The public names too, so that a file needs only one import of this package.
export * from './index.js';
