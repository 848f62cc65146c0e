// A plain listener gives all rights to its callers, because they are on this computer. A forwarder makes a stranger
// look like one of them, but the request still names the address that the stranger has dialled.
import type { IncomingMessage } from 'node:http';
import { isLoopbackAddress } from '@flotilla/transport';
import type { WebSocketAddress } from './address.js';
import type { CheckedOptions } from './options.js';
import { resolveHost } from './resolve.js';

/** Headers that proxies add to a request. */
const PROXY_HEADER = /^(forwarded|via|x-forwarded-.*|x-real-ip|cf-connecting-ip|true-client-ip)$/;

/**
 * Repeats `Host`, which a proxy such as nginx replaces by the listener's address. Then follow the IP addresses that the
 * dialler has found for it, all separated by spaces.
 */
export const DIALLED_HEADER = 'flotilla-dialled';

/** The parts of a request that show which way it came. */
export type Arrival = Pick<IncomingMessage, 'headers'> & {
  readonly socket: { readonly localAddress?: string | undefined; readonly localPort?: number | undefined };
};

/** A page, curl and earlier releases give no IP addresses. */
function dialled(headers: Arrival['headers']): { readonly url: URL | null; readonly ips: readonly string[] } {
  const [host, ...ips] = String(headers[DIALLED_HEADER] ?? headers.host ?? '').split(' ');
  return { url: URL.parse(`ws://${host}`), ips: ips.map(unmapped) };
}

function unmapped(ip: string): string {
  return ip.replace(/^::ffff:/, '');
}

export function hasProxyHeader({ headers }: Pick<Arrival, 'headers'>): boolean {
  return Object.keys(headers).some((name) => PROXY_HEADER.test(name));
}

/**
 * Whether a request names the loopback address and the port at which it has arrived.
 *
 * @param ownName The host of the listener's address
 */
export function namesOwnAddress({ headers, socket }: Arrival, ownName?: string): boolean {
  const { url, ips } = dialled(headers);
  const ownIp = unmapped(socket.localAddress ?? '');
  if (url === null || Number(url.port || 80) !== socket.localPort) return false;
  if (ips.length > 0) return ips.includes(ownIp) && isLoopbackAddress(ownIp);
  const { hostname } = url;
  if (hostname === ownName || /(^|\.)localhost\.?$/.test(hostname)) return true;
  // IPv6 has one loopback address, with several spellings.
  if (hostname.startsWith('[')) return isLoopbackAddress(hostname.slice(1, -1));
  return hostname === ownIp && isLoopbackAddress(hostname);
}

/**
 * Whether a request names one of the aliases, and that address is on loopback here. No other name counts: a computer's
 * own name often leads to loopback there, and to a forwarder from elsewhere. Never rejects.
 */
export async function namesLocalAlias(
  { headers }: Arrival,
  aliases: readonly WebSocketAddress[],
  options: CheckedOptions,
): Promise<boolean> {
  const { url: named, ips } = dialled(headers);
  const alias = aliases.find(({ url }) => URL.parse(url)?.host === named?.host);
  if (alias === undefined || !ips.every(isLoopbackAddress)) return false;
  const [lookup] = await Promise.allSettled([resolveHost(alias, options)]);
  return lookup.status === 'fulfilled';
}
