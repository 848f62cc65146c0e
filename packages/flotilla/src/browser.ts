export { replicate, type ReplicateOptions } from './browser/replicate.js';
export { type ErrorCode, FlotillaError, isFlotillaError } from '@flotilla/errors';
export * from '@flotilla/machine';
