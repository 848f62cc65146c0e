interface AsyncHooks {
  readonly AsyncLocalStorage?: { snapshot?(): <T>(run: () => T) => T };
}

interface Host extends AsyncHooks {
  readonly process?: { getBuiltinModule?(name: 'node:async_hooks'): AsyncHooks | undefined };
}

/**
 * Ties a callback of the program to the present `AsyncLocalStorage` context. Calls share connections and watches, so it
 * would otherwise run in the context of whichever call opened them. Pages have no such context.
 */
export function inCallerContext<Args extends unknown[], T>(callback: (...args: Args) => T): (...args: Args) => T {
  const host = globalThis as Host;
  const storage = host.AsyncLocalStorage ?? host.process?.getBuiltinModule?.('node:async_hooks')?.AsyncLocalStorage;
  const inContext = storage?.snapshot?.();
  return inContext === undefined ? callback : (...args) => inContext(() => callback(...args));
}

/** The same options, with `onConnection` tied to the present context. */
export function withCallerContext<Options extends { readonly onConnection?: (connected: boolean) => void }>(
  options: Options,
): Options {
  const { onConnection } = options;
  return onConnection === undefined ? options : { ...options, onConnection: inCallerContext(onConnection) };
}
