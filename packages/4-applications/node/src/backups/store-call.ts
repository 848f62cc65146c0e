import { aborted, type FlotillaError, isFlotillaError } from '@flotilla/errors/internal';

/** The time limit of a call that moves no data. */
export const CALL_MS = 30_000;
/** A transfer that is slower than 64 kB/s times out. */
const BYTES_PER_MS_MIN = 64;

/** The time limit of a call that moves so many bytes. */
export function transferMs(bytes: number): number {
  return CALL_MS + Math.ceil(bytes / BYTES_PER_MS_MIN);
}

/** The error of a call whose signal has aborted. */
export function abortError({ reason }: AbortSignal): FlotillaError {
  return isFlotillaError(reason) ? reason : aborted('the access to the backups was aborted', { cause: reason });
}
