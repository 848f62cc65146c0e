import { lookup } from 'node:dns/promises';
import { isLocalScheme } from '@flotilla/bytes/internal';
import { parseAddress } from '@flotilla/routing/internal';
import type { Transport } from '@flotilla/transport';
import { inOwnContext } from '../lifecycle/own-context.js';

/**
 * The transports as a node gets them. Of two that have a scheme, the first serves it. The node cannot close them, since
 * a start that has failed may be repeated.
 */
export function borrowedTransports(transports: readonly Transport[]): Transport[] {
  const leaveOpen = (): Promise<void> => Promise.resolve();
  const servedBy = (scheme: string): Transport | undefined =>
    transports.find(({ schemes }) => schemes.includes(scheme));
  return transports.map((transport) => ({
    schemes: transport.schemes.filter((scheme) => servedBy(scheme) === transport),
    listen: (address, options) => transport.listen(address, options),
    // A socket keeps the context in which it was opened, and then serves many calls.
    dial: (address, options) =>
      inOwnContext(() => transport.dial(transport.resolve ? address : atIp(address, options.ip), options)),
    resolve: (address) => transport.resolve?.(address) ?? severalIpsOf(address),
    close: leaveOpen,
    [Symbol.asyncDispose]: leaveOpen,
  }));
}

/**
 * For a transport that has no `resolve`. It gets its address unchanged, unless DNS knows several hosts of that name.
 */
async function severalIpsOf(address: string): Promise<readonly string[]> {
  const { scheme, host } = parseAddress(address);
  if (isLocalScheme(scheme)) return [];
  // The names of other schemes need not be those of DNS either, so a failed lookup is not an error.
  const found = await lookup(host, { all: true }).catch(() => []);
  return found.length > 1 ? found.map((each) => each.address) : [];
}

function atIp(address: string, ip: string | undefined): string {
  if (ip === undefined) return address;
  const { scheme, port } = parseAddress(address);
  return `${scheme}://${ip.includes(':') ? `[${ip}]` : ip}:${port}`;
}
