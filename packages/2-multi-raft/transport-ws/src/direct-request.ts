// A plain listener gives all rights to its callers, because they are on this computer. A forwarder makes a stranger
// look like one of them, but the request still names the address that the stranger has dialled.
import type { IncomingMessage } from 'node:http';
import { isLoopbackAddress } from '@flotilla/transport';
import { type WebSocketAddress, webSocketAddress } from './address.js';
import type { CheckedOptions } from './options.js';
import { hasNetPermission, resolveHost } from './resolve.js';

/** Headers that proxies add to a request. */
const PROXY_HEADER = /^(forwarded|via|x-forwarded-.*|x-real-ip|cf-connecting-ip|true-client-ip)$/;

/** Repeats `Host`, which a proxy such as nginx replaces by the listener's address. */
export const DIALLED_HEADER = 'flotilla-dialled';

/** The parts of a request that show which way it came. */
export type Arrival = Pick<IncomingMessage, 'headers'> & {
  readonly socket: { readonly localAddress?: string | undefined; readonly localPort?: number | undefined };
};

function dialledUrl(headers: Arrival['headers']): string {
  return `ws://${String(headers[DIALLED_HEADER] ?? headers.host ?? '')}`;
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
  const url = URL.parse(dialledUrl(headers));
  if (url === null || Number(url.port || 80) !== socket.localPort) return false;
  const { hostname } = url;
  if (hostname === ownName || /(^|\.)localhost\.?$/.test(hostname)) return true;
  // IPv6 has one loopback address, with several spellings.
  if (hostname.startsWith('[')) return isLoopbackAddress(hostname.slice(1, -1));
  return hostname === socket.localAddress?.replace(/^::ffff:/, '') && isLoopbackAddress(hostname);
}

/**
 * Whether a request names one of the aliases, or a host name with the listener's port, and that address is on
 * loopback here. Never rejects.
 */
export async function namesLocalAlias(
  { headers, socket }: Arrival,
  aliases: readonly WebSocketAddress[],
  options: CheckedOptions,
): Promise<boolean> {
  try {
    const named = new URL(dialledUrl(headers)).host;
    const alias = aliases.find(({ url }) => new URL(url).host === named);
    const address = alias ?? webSocketAddress(`ws://${named}`);
    const { kind, host } = address.parsed;
    const isOtherName = kind === 'name' && address.port === socket.localPort;
    // A stranger must not make Deno ask its user for a permission.
    if (alias === undefined && !(isOtherName && (options.resolve !== undefined || hasNetPermission(host))))
      return false;
    await resolveHost(address, options);
    return true;
  } catch {
    // The address is malformed, unknown, or beyond loopback.
    return false;
  }
}
