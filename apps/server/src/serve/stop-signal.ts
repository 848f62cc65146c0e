import { systemRuntime } from '@flotilla/runtime/system';

/**
 * npm and npx pass on a Ctrl-C that the terminal has sent to the server as well: two signals within this time are one
 * (ms).
 */
const SAME_SIGNAL_MS = 250;

/** A signal that SIGINT and SIGTERM abort. A second one calls `atOnce`. */
export function stopSignal(atOnce: () => void): AbortSignal {
  const controller = new AbortController();
  let firstAt = 0;
  const stop = (): void => {
    if (!controller.signal.aborted) {
      firstAt = systemRuntime.now();
      controller.abort();
    } else if (systemRuntime.now() - firstAt > SAME_SIGNAL_MS) {
      atOnce();
    }
  };
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.on(name, stop);
  return controller.signal;
}
