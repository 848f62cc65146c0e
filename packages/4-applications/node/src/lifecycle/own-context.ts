import { AsyncLocalStorage } from 'node:async_hooks';
import type { Runtime } from '@flotilla/runtime';

/** Taken when the module loads, since a program may start its server inside the first request. */
const inFirstContext = AsyncLocalStorage.snapshot();

/**
 * Runs a function outside the `AsyncLocalStorage` context of its caller. A server does the work of many calls together,
 * and that work would otherwise see the context of whichever call woke it.
 */
export function inOwnContext<T>(run: () => T): T {
  return inFirstContext(run);
}

/** A runtime whose timers and turns do not inherit the context in which they were asked for. */
export function withOwnContext(runtime: Runtime): Runtime {
  return {
    ...runtime,
    setTimer: (delayMs, callback) => inFirstContext(() => runtime.setTimer(delayMs, callback)),
    nextTurn: (callback) => inFirstContext(() => runtime.nextTurn(callback)),
  };
}
