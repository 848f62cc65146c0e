import { onAbort } from '@flotilla/runtime';

/**
 * Calls `run` now, and again whenever the page wakes. Its signal aborts just before the page is closed, frozen or put
 * into the back/forward cache, and on `stopped`. A worker gets no such notice.
 */
export function whilePageRuns(run: (signal: AbortSignal) => void, stopped: AbortSignal): void {
  let running: AbortController | undefined;
  const wake = (): void => {
    if (running !== undefined) return;
    running = new AbortController();
    run(running.signal);
  };
  const sleep = (): void => {
    running?.abort();
    running = undefined;
  };
  // `freeze` and `resume` do not bubble from the document, but the window can capture them.
  for (const [event, listener] of Object.entries({ pageshow: wake, resume: wake, pagehide: sleep, freeze: sleep })) {
    addEventListener(event, listener, { capture: true, signal: stopped });
  }
  wake();
  onAbort(stopped, sleep);
}
