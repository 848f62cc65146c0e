export type { Rule } from './argument-rules.js';
export type { DetailKinds, ErrorCode, ErrorDetails, Outcome } from './error-codes.js';
export type { ErrorCodeInfo } from './error-meanings.js';
export { FlotillaError, type FlotillaErrorOptions, invariant, isFlotillaError } from './flotilla-error.js';
