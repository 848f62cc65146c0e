/** The globals that tell which runtime this is. */
export interface Host {
  readonly process?: { readonly versions?: { readonly node?: string } };
  readonly navigator?: { readonly userAgent?: string };
}

/**
 * Refuses a Node that is too old. The errors from the functions that it lacks could look like network failures, and
 * would be retried.
 */
export function requireSupportedNode({ process, navigator }: Host): void {
  // Deno, Bun, workerd and polyfills claim a Node version too, but have their own user agent. Node 20 has none.
  if (navigator?.userAgent?.startsWith('Node.js') === false) return;
  const version = process?.versions?.node;
  if (version === undefined) return;
  if (Number.parseInt(version, 10) < 26) {
    throw new Error(`flotilla needs Node 26 or newer; this is Node ${version}.`);
  }
}
