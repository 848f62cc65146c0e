import { FlotillaError } from '@flotilla/errors';
import { isLoopbackAddress } from '@flotilla/transport';
import { parseAddress } from '@flotilla/transport/multiplex';
import type { ServeConfig } from './node-config.js';
import { requireCertificates } from './address-kinds.js';

const SCHEMES: ReadonlySet<string> = new Set(['ws:', 'wss:', 'quic:', 'wt:']);

/**
 * Checks that each listen and advertise address has a usable transport and can be dialled. Name resolution and free
 * ports are checked later, when binding.
 *
 * @throws {FlotillaError} InvalidConfig naming the setting
 */
export function checkListenAddresses({ node, listenPages, tls, allowPlain }: ServeConfig): void {
  const seen = new Set<string>();
  for (const address of node.listen) {
    const key = listenPages.includes(address) ? 'listenPages' : 'listen';
    const { scheme, host, kind, port = 0 } = parseAddress(address);
    if (!SCHEMES.has(scheme)) throw invalid(key, `must begin with ws:, wss:, quic: or wt:, got ${address}`);
    requireCertificates(key, [address], tls);
    if (scheme === 'ws:' && kind !== 'name' && !isLoopbackAddress(host) && !allowPlain) {
      throw invalid(
        key,
        `plain ${address} is for loopback only: use wss: with certificates ("flotilla cert" makes them), or allow it with --allow-plain`,
      );
    }
    if (isOfManyMachines(host))
      throw invalid(key, `${address} cannot be listened on: it is a multicast or reserved address`);
    // QUIC uses UDP, so its ports do not collide with WebSocket's.
    const place = `${scheme.startsWith('ws') ? 'TCP' : 'UDP'} ${host} ${port}`;
    if (port !== 0 && seen.has(place)) throw invalid(key, `${address} is listened on twice`);
    seen.add(place);
    if (isEveryAddress(host) && node.advertise === undefined) {
      throw invalid(
        'advertise',
        `${address} is every address of this machine: advertise the one that other nodes can reach`,
      );
    }
  }
  for (const address of node.advertise ?? []) {
    const { host, port = 0 } = parseAddress(address);
    if (isEveryAddress(host) || port === 0) {
      throw invalid('advertise', `${address} cannot be dialled by other nodes: give a host and a port of this machine`);
    }
  }
}

/** Multicast, reserved and broadcast addresses (RFC 6890): no machine can own one. */
function isOfManyMachines(host: string): boolean {
  return /^(22[4-9]|2[3-5]\d)\.|^ff[0-9a-f]{2}:/.test(host);
}

function isEveryAddress(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

function invalid(key: string, reason: string): FlotillaError<'InvalidConfig'> {
  return new FlotillaError('InvalidConfig', { message: `${key}: ${reason}`, details: { key, reason } });
}
