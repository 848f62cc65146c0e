import { type ErrorCode, type FlotillaError, isFlotillaError } from '@flotilla/errors';

/** Another attempt, or another member, would meet these too. So they are the outcome of a call. */
const REFUSALS: readonly ErrorCode[] = [
  'InvalidConfig',
  'InvalidArgument',
  'LimitExceeded',
  'QuotaExceeded',
  'StorageCorrupt',
];

export function isRefusal(error: unknown): error is FlotillaError {
  return isFlotillaError(error) && error.outcome !== 'unknown' && REFUSALS.includes(error.code);
}
