import type { FlotillaError } from './flotilla-error.js';
import { limitExceeded } from './named-errors.js';

/** @throws {FlotillaError} LimitExceeded if `what` takes more than `bytesMax` */
export function checkSize(what: string, bytes: number, bytesMax: number): void {
  if (bytes <= bytesMax) return;
  const message = `${what} would take ${bytes} bytes, and at most ${bytesMax} are allowed; nothing was changed`;
  throw limitExceeded(`bytes of ${what}`, bytesMax, bytes, message);
}

/** Like `checkSize`, for a walk over a value that stops at the limit. @throws {FlotillaError} LimitExceeded */
export function checkSizeSoFar(what: string, bytes: number, bytesMax: number): void {
  if (bytes > bytesMax) throw sizeExceeded(what, bytes, bytesMax);
}

/** The error of a walk that has stopped at its limit. @param bytes The least that the whole value takes */
export function sizeExceeded(what: string, bytes: number, bytesMax: number): FlotillaError<'LimitExceeded'> {
  const message =
    `${what} would take more than the ${bytesMax} bytes that are allowed; nothing was changed. ` +
    'An object counts each time it occurs';
  return limitExceeded(`bytes of ${what}`, bytesMax, bytes, message);
}
