import { checkClusterConfig } from '@flotilla/cluster';
import { canonicalAddress } from '@flotilla/routing';
import { denoHere } from '../deno/deno.js';
import { requireServePermissions } from '../deno/serve-permissions.js';
import { parseHttpAddress } from '../http/http-address.js';
import { checkListenAddresses } from './listen-addresses.js';
import type { ServeConfig } from './node-config.js';
import { requireCertificates } from './address-kinds.js';

/**
 * Validates the settings without any I/O.
 *
 * @returns the URL of the HTTP address
 * @throws {FlotillaError} InvalidConfig naming the setting
 */
export function judgeConfig(config: ServeConfig): URL {
  const http = parseHttpAddress(config.http);
  judgeNode(config);
  return http;
}

/** Judges everything but the HTTP address. @throws {FlotillaError} InvalidConfig naming the setting */
export function judgeNode(config: ServeConfig): void {
  checkClusterConfig(config.node, canonicalAddress);
  checkListenAddresses(config);
  requireCertificates('seeds', config.node.seeds ?? [], config.tls);
  const deno = denoHere();
  if (deno !== undefined) requireServePermissions(config, deno);
}
