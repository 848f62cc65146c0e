import { setTimeout as delay } from 'node:timers/promises';

const PATIENCE_MS = 120_000;

/** Waits until `isSo`. Rejects after two minutes by default. */
export async function until(
  what: string,
  isSo: () => boolean | Promise<boolean>,
  everyMs: number = 100,
  patienceMs: number = PATIENCE_MS,
): Promise<void> {
  const deadline = performance.now() + patienceMs;
  while (!(await isSo())) {
    if (performance.now() > deadline) throw new Error(`timed out waiting until ${what}`);
    await delay(everyMs);
  }
}
