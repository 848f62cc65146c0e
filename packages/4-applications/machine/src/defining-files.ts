// A release covers the files that define a machine, and all that those import. Only the stack tells which they are.

/** The part of V8's `CallSite` that is needed. */
interface CallSite {
  getFileName(): string | null | undefined;
  isAsync(): boolean;
}

interface StackApi {
  stackTraceLimit: number;
  prepareStackTrace: ((error: unknown, sites: readonly CallSite[]) => unknown) | undefined;
  captureStackTrace(target: object, below: object): void;
}

/** Has the defining files of a machine, also of one from another copy of this package. */
export const DEFINED_IN: unique symbol = Symbol.for('flotilla.definedIn');
const FRAMES_MAX = 32;
const IN_RUNTIME = /^(?:node|ext):/;

/**
 * The paths or URLs of the files whose code has led to this call of a function, the innermost first. A function that
 * makes a machine may get its helpers from its caller. Empty on a runtime without V8.
 */
export function filesCalling(entry: object): readonly string[] {
  const api = Error as unknown as StackApi;
  const { stackTraceLimit, prepareStackTrace } = api;
  const holder: { stack?: unknown } = {};
  // An assignment would throw in a program that has frozen `Error`.
  if (!Reflect.set(api, 'prepareStackTrace', (_: unknown, sites: readonly CallSite[]) => sites)) return [];
  try {
    api.stackTraceLimit = FRAMES_MAX;
    api.captureStackTrace?.(holder, entry);
    const sites: readonly CallSite[] = Array.isArray(holder.stack) ? holder.stack : [];
    const end = sites.findIndex((site) => site.isAsync() || IN_RUNTIME.test(site.getFileName() ?? ''));
    return [...new Set(sites.slice(0, end < 0 ? FRAMES_MAX : end).flatMap((site) => site.getFileName() ?? []))];
  } finally {
    Object.assign(api, { stackTraceLimit, prepareStackTrace });
  }
}

/** What `filesCalling` gave when the machine was defined. */
export function definingFilesOf(machine: object): readonly string[] {
  return (machine as { readonly [DEFINED_IN]?: readonly string[] })[DEFINED_IN] ?? [];
}
