// An effect may await a call of its instance in an `async` callback that nobody awaits, as with `stream.on('data')`.
// If that call is refused, the callback's promise is an unhandled rejection, which ends the process. A visitor's click
// on "stop" would be enough.
//
// No library can reach that promise, and a call that never settled would skip the `finally` of those who do wait for
// it. So the runtime's report is intercepted, for the errors of these calls alone.
import { isObject } from '@flotilla/machine-format/internal';

interface RejectionEvent {
  readonly reason: unknown;
  preventDefault(): void;
  stopImmediatePropagation(): void;
}

interface Globals {
  readonly process?: { emit?: (name: string, ...args: unknown[]) => boolean };
  readonly addEventListener?: (name: string, listener: (event: RejectionEvent) => void, capture: boolean) => void;
}

/** A callback may wrap the error in others. */
const CAUSES_MAX = 8;

const handlers = new WeakMap<object, () => void>();
let isIntercepting = false;

/** If the error becomes an unhandled rejection, the handler hears of that, and the runtime does not. */
export function whenUnhandled(error: unknown, handler: () => void): void {
  if (!isObject(error)) return;
  handlers.set(error, handler);
  if (!isIntercepting) intercept();
  isIntercepting = true;
}

function intercept(): void {
  const { process, addEventListener } = globalThis as Globals;
  const listener = (event: RejectionEvent): void => {
    if (!handle(event.reason)) return;
    event.preventDefault();
    event.stopImmediatePropagation();
  };
  addEventListener?.call(globalThis, 'unhandledrejection', listener, true);
  // On Node, a listener would count as the handler of all rejections, and could not keep ours from the other listeners.
  const emit = process?.emit;
  if (process === undefined || emit === undefined) return;
  process.emit = (name, ...args) =>
    (name === 'unhandledRejection' && handle(args[0])) || emit.call(process, name, ...args);
}

function handle(reason: unknown): boolean {
  for (let [error, depth] = [reason, 0]; isObject(error) && depth < CAUSES_MAX; depth++) {
    const handler = handlers.get(error);
    handler?.();
    if (handler !== undefined) return true;
    error = (error as { readonly cause?: unknown }).cause;
  }
  return false;
}
