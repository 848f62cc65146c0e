type Dispatch = (options: object, handler: object) => boolean;

/** Node's `fetch` keeps its connections in this object. A program replaces it, for example to use a proxy. */
const GLOBAL_DISPATCHER = Symbol.for('undici.globalDispatcher.2');

/**
 * The options that keep Node's `fetch` to HTTP/1.1, where an aborted request closes its connection. With HTTP/2, all
 * retries would use the same connection, also one that has gone silent. Empty on Deno.
 *
 * Node creates its dispatcher with the first `Headers`, so call this after that.
 */
export function http1Only(): object {
  const shared = Reflect.get(globalThis, GLOBAL_DISPATCHER) as { dispatch: Dispatch } | undefined;
  if (shared === undefined) return {};
  const dispatch: Dispatch = (options, handler) => shared.dispatch({ ...options, allowH2: false }, handler);
  return { dispatcher: { dispatch } };
}
