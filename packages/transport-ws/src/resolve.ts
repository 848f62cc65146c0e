import { lookup } from 'node:dns/promises';
import { FlotillaError } from '@flotilla/errors';
import { isLoopbackAddress } from '@flotilla/transport';
import type { WebSocketAddress } from './address.js';
import { requireNetPermission } from './deno-permissions.js';
import type { CheckedOptions, ResolvedAddress } from './options.js';
import { requirePlainAllowed } from './plain-policy.js';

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
  return new FlotillaError('Unreachable', {
    message: `${url}: ${host} cannot be resolved`,
    details: { address: url },
    cause,
  });
}
