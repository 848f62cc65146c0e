import { isFlotillaError } from '@flotilla/errors';
import { delay, type Runtime } from '@flotilla/runtime';

/** How long the files of one renewal may disagree before that counts as an error (ms). */
const SETTLE_MS = 2_000;
const RETRY_MS = 100;

/**
 * Repeats the loading of certificates for a moment if it fails. The agent that renews them overwrites certificate, key
 * and bundle in turn, so a reader can find a new certificate beside the old key, or half a file.
 */
export async function whenSettled<T>(runtime: Runtime, load: () => Promise<T>): Promise<T> {
  for (let waitedMs = 0; ; waitedMs += RETRY_MS) {
    try {
      return await load();
    } catch (error) {
      if (waitedMs >= SETTLE_MS || !isFlotillaError(error, 'InvalidConfig')) throw error;
    }
    await delay(runtime, RETRY_MS);
  }
}
