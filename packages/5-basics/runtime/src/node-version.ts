/** The globals that tell which runtime this is. */
export interface Host {
  readonly process?: { readonly versions?: { readonly node?: string } };
  readonly navigator?: { readonly userAgent?: string };
}

/**
 * Refuses a Node that is too old. It lacks functions such as `Promise.withResolvers`, and the resulting errors would
 * look like network failures and be retried.
 */
export function requireSupportedNode({ process, navigator }: Host): void {
  // Deno, Bun, workerd and polyfills claim a Node version too, but have their own user agent. Node 20 has none.
  if (navigator?.userAgent?.startsWith('Node.js') === false) return;
  const version = process?.versions?.node;
  if (version === undefined) return;
  const [major = NaN, minor = NaN] = version.split('.').map((part) => Number.parseInt(part, 10));
  if (major < 22 || (major === 22 && minor < 12)) {
    throw new Error(`flotilla needs Node 22.12 or newer; this is Node ${version}.`);
  }
}
