// Names that index.ts keeps only because a release offered them.
export { /** @deprecated Internal to Flotilla. */ isBytes } from './any-realm.js';
export {
  /** @deprecated Internal to Flotilla. */ badArgument,
  /** @deprecated Internal to Flotilla. */ BYTES,
  /** @deprecated Internal to Flotilla. */ check,
  /** @deprecated Internal to Flotilla. */ checkOptionNames,
  /** @deprecated Internal to Flotilla. */ checkOptions,
  /** @deprecated Internal to Flotilla. */ DURATION,
  /** @deprecated Internal to Flotilla. */ FLAG,
  /** @deprecated Internal to Flotilla. */ FUNCTION,
  /** @deprecated Internal to Flotilla. */ LIST,
  /** @deprecated Internal to Flotilla. */ oneOf,
  /** @deprecated Internal to Flotilla. */ PATH,
  /** @deprecated Internal to Flotilla. */ POSITIVE,
  /** @deprecated Internal to Flotilla. */ record,
  /** @deprecated Internal to Flotilla. */ type Rules,
  /** @deprecated Internal to Flotilla. */ shown,
  /** @deprecated Internal to Flotilla. */ SIGNAL,
  /** @deprecated Internal to Flotilla. */ TEXT,
  /** @deprecated Internal to Flotilla. */ WHOLE,
} from './argument-rules.js';
export { /** @deprecated Internal to Flotilla. */ type DetailKind } from './error-codes.js';
export { /** @deprecated Internal to Flotilla. */ InvariantViolation } from './flotilla-error.js';
export {
  /** @deprecated Internal to Flotilla. */ ENCODED_ERROR_BYTES_MAX,
  /** @deprecated Internal to Flotilla. */ toFlotillaError,
} from './wire-form.js';
