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

export {
  /** @deprecated Internal to Flotilla. */ badArgument,
  /** @deprecated Internal to Flotilla. */ BYTES,
  /** @deprecated Internal to Flotilla. */ check,
  /** @deprecated Internal to Flotilla. */ checkOptionNames,
  /** @deprecated Internal to Flotilla. */ checkOptions,
  /** @deprecated Internal to Flotilla. */ type DetailKind,
  /** @deprecated Internal to Flotilla. */ DURATION,
  /** @deprecated Internal to Flotilla. */ ENCODED_ERROR_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ FLAG,
  /** @deprecated Internal to Flotilla. */ FUNCTION,
  /** @deprecated Internal to Flotilla. */ InvariantViolation,
  /** @deprecated Internal to Flotilla. */ isBytes,
  /** @deprecated Internal to Flotilla. */ LIST,
  /** @deprecated Internal to Flotilla. */ oneOf,
  /** @deprecated Internal to Flotilla. */ PATH,
  /** @deprecated Internal to Flotilla. */ POSITIVE,
  /** @deprecated Internal to Flotilla. */ record,
  /** @deprecated Internal to Flotilla. */ type Rules,
  /** @deprecated Internal to Flotilla. */ shown,
  /** @deprecated Internal to Flotilla. */ SIGNAL,
  /** @deprecated Internal to Flotilla. */ TEXT,
  /** @deprecated Internal to Flotilla. */ toFlotillaError,
  /** @deprecated Internal to Flotilla. */ WHOLE,
} from './internal.js';
