/*
 * The host's own clock and timers. Fake timers replace these globals during a test, and a cluster whose heartbeats and
 * messages wait for the test would hang. `Date` is not among them, so a test can still set the date.
 */

/** The globals that fake timers replace. */
export interface HostTimers {
  readonly performance: {
    now(): number;
    /** Node only. */
    eventLoopUtilization?(): { readonly active: number };
  };
  readonly setTimeout: (callback: () => void, delayMs: number) => unknown;
  readonly clearTimeout: (handle: unknown) => void;
  readonly setImmediate?: ((callback: () => void) => unknown) | undefined;
  readonly queueMicrotask: (callback: () => void) => void;
}

/** A fake of @sinonjs/fake-timers, which Jest and Vitest use. Its clock keeps each original as `_name`. */
interface Fake {
  readonly clock?: Readonly<Record<string, unknown>>;
}

/** The timers that a host has now, or those that its fakes have replaced. */
export function realTimersOf(host: HostTimers): HostTimers {
  const { clock } = host.setTimeout as Fake;
  const real = <Name extends keyof HostTimers>(name: Name): HostTimers[Name] =>
    (clock?.[`_${name}`] ?? host[name]) as HostTimers[Name];
  return {
    performance: real('performance'),
    setTimeout: real('setTimeout'),
    clearTimeout: real('clearTimeout'),
    setImmediate: real('setImmediate'),
    queueMicrotask: real('queueMicrotask'),
  };
}

/** Call its functions without a receiver: browsers refuse any but the global object. */
export const realTimers: HostTimers = /* @__PURE__ */ realTimersOf(globalThis as unknown as HostTimers);

/** Whether fake timers are on that keep no originals. Those of Bun stop every clock of the process. */
export function isClockStopped(): boolean {
  return (globalThis as { readonly setTimeout?: { readonly clock?: unknown } }).setTimeout?.clock === true;
}

/** The host's `queueMicrotask`, which the fake timers of Jest do not hold back. */
export function microtask(callback: () => void): void {
  const { queueMicrotask } = realTimers;
  queueMicrotask(callback);
}
