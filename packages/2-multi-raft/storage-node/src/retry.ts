import { setTimeout as delay } from 'node:timers/promises';
import { codeOf } from './node-error.js';

/** The process or the system lacks resources that others will release: file descriptors, threads. */
const SHORTAGES: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE', 'EAGAIN']);
/**
 * Another program has the file open, as virus scanners and indexers do for a moment. On Windows, `open` fails with
 * these too.
 */
const HOLDS: ReadonlySet<string> = new Set(['EPERM', 'EACCES', 'EBUSY']);

const SHORTAGE_MS = 30_000;
const HOLD_MS = 3_000;
const FIRST_WAIT_MS = 10;
const WAIT_MAX_MS = 500;

/**
 * Runs a file system operation and retries it if the error is temporary: for up to 30 s if file descriptors are short,
 * and up to 3 s if another program holds the file.
 *
 * @throws the last error
 */
export async function retried<T>(operation: 'open' | 'names' | 'other', work: () => Promise<T>): Promise<T> {
  const start = performance.now();
  for (let waitMs = FIRST_WAIT_MS; ; waitMs = Math.min(2 * waitMs, WAIT_MAX_MS)) {
    try {
      return await work();
    } catch (error) {
      if (performance.now() - start + waitMs > retryWindowMs(operation, codeOf(error) ?? '')) throw error;
    }
    await delay(waitMs);
  }
}

function retryWindowMs(operation: 'open' | 'names' | 'other', code: string): number {
  if (SHORTAGES.has(code)) return SHORTAGE_MS;
  const mayBeHeld = operation === 'names' || (operation === 'open' && process.platform === 'win32');
  return mayBeHeld && HOLDS.has(code) ? HOLD_MS : 0;
}
