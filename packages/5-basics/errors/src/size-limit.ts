import { limitExceeded } from './named-errors.js';

/** @throws {FlotillaError} LimitExceeded if `what` takes more than `bytesMax` */
export function checkSize(what: string, bytes: number, bytesMax: number): void {
  if (bytes <= bytesMax) return;
  const message = `${what} would take ${bytes} bytes, and at most ${bytesMax} are allowed; nothing was changed`;
  throw limitExceeded(`bytes of ${what}`, bytesMax, bytes, message);
}
