// A release covers the files that define a machine, and all that those import. Only the stack tells which they are.

/** The part of V8's `CallSite` that is needed. */
interface CallSite {
  getFileName(): string | null | undefined;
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
/** These frames of Node and Deno stand between an async function and those that await it. */
const RESUMING = /^(?:node:internal\/process\/task_queues|ext:core\/01_core\.js)$/;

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
    const files = sites.flatMap((site) => site.getFileName() ?? []).filter((file) => !RESUMING.test(file));
    // Behind the loader of modules come the files that merely import this one.
    const end = files.findIndex((file) => IN_RUNTIME.test(file));
    return [...new Set(files.slice(0, end < 0 ? FRAMES_MAX : end))];
  } finally {
    Object.assign(api, { stackTraceLimit, prepareStackTrace });
  }
}

/** What `filesCalling` gave when the machine was defined. */
export function definingFilesOf(machine: object): readonly string[] {
  return (machine as { readonly [DEFINED_IN]?: readonly string[] })[DEFINED_IN] ?? [];
}
