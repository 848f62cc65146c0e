import { FlotillaError } from '@flotilla/errors';

interface DenoGlobal {
  readonly permissions: {
    requestSync(permission: { readonly name: 'net'; readonly host: string }): { readonly state: string };
  };
}

/**
 * Asks Deno for access to a host or `host:port`, which may prompt the user. Does nothing on other runtimes. Left to
 * itself, Deno reports the missing permission as a failed lookup or, for a listener, as an uncaught exception.
 *
 * @throws {FlotillaError} InvalidConfig with the flag to add
 */
export function requireNetPermission(host: string, port?: number): void {
  const { Deno: deno } = globalThis as { readonly Deno?: DenoGlobal };
  if (deno === undefined) return;
  const name = host.includes(':') ? `[${host}]` : host;
  const target = port === undefined ? name : `${name}:${port}`;
  if (deno.permissions.requestSync({ name: 'net', host: target }).state === 'granted') return;
  const reason = `Deno was started without a permission that this needs; add --allow-net=${target} to "deno run"`;
  throw new FlotillaError('InvalidConfig', { message: reason, details: { key: 'permissions', reason } });
}
