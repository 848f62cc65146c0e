import { lookup } from 'node:dns/promises';
import { type FlotillaError, invalidConfig, unreachable } from '@flotilla/errors/internal';
import { isLoopbackAddress } from '@flotilla/transport';
import { requirePlainAllowed, type WebSocketAddress } from './address.js';
import type { CheckedOptions, ResolvedAddress } from './options.js';

/**
 * Resolves the host. For an unencrypted address, all results must be loopback. Connect or bind only to the returned
 * addresses; do not resolve again.
 *
 * @throws {FlotillaError} Unreachable if the name does not exist; InvalidConfig for an unencrypted address on another
 * machine, or a missing permission of Deno
 */
export async function resolveHost(
  address: WebSocketAddress,
  options: CheckedOptions,
): Promise<readonly [ResolvedAddress, ...ResolvedAddress[]]> {
  const { host } = address.parsed;
  const isName = address.parsed.kind === 'name';
  // Deno allows looking a name up only with permission for all its ports.
  if (isName && options.resolve === undefined) requireNetPermission(host);
  let resolved: readonly ResolvedAddress[];
  try {
    resolved = await (isName && options.resolve !== undefined ? options.resolve(host) : lookup(host, { all: true }));
  } catch (error) {
    throw unresolved(address.url, host, error);
  }
  const [first, ...others] = resolved;
  if (first === undefined) throw unresolved(address.url, host, undefined);
  const beyond = resolved.find(({ address: ip }) => !isLoopbackAddress(ip));
  if (!address.secure && beyond !== undefined) {
    requirePlainAllowed(options, address.url, `${host} is ${beyond.address}`);
  }
  return [first, ...others];
}

function unresolved(url: string, host: string, cause: unknown): FlotillaError<'Unreachable'> {
  return unreachable(url, `${url}: ${host} cannot be resolved`, { cause });
}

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
  throw invalidConfig('permissions', reason, { message: reason });
}
