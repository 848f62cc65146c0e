import type { FlotillaError } from '@flotilla/errors';
import { printable } from '@flotilla/node/internal';

/** After this long a person wants to know what a command waits for, in ms. */
export const PATIENCE_MS = 1_200;
const LOOK_MS = 200;

/**
 * Waits for work. If it takes long, prints the reason once on standard error and keeps waiting.
 *
 * @param waitingFor Returns what blocks the work, or undefined if nothing does
 */
export async function impatiently<T>(
  work: Promise<T>,
  waitingFor: () => FlotillaError | undefined,
  tell: (notice: string) => void,
): Promise<T> {
  const startedAt = performance.now();
  const timer = setInterval(() => {
    const reason = waitingFor();
    if (reason === undefined || performance.now() - startedAt < PATIENCE_MS) return;
    clearInterval(timer);
    tell(noticeOf(reason));
  }, LOOK_MS);
  try {
    return await work;
  } finally {
    clearInterval(timer);
  }
}

/** What a command waits for, in a line. */
export function noticeOf(reason: FlotillaError): string {
  return `flotilla: still trying: ${printable(reason.message)}\n`;
}
