import type { IncomingMessage } from 'node:http';
import { type Arrival, hasProxyHeader, namesOwnAddress } from '@flotilla/transport-ws/internal';

const LOOPBACK_PEER = /^(?:::1$|(?:::ffff:)?127\.)/;
const LOOPBACK_HOST = /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])(?::\d+)?$/i;

/** Whether a request began on this computer: it came through no proxy, and from no page of another site. */
export function isLocalRequest(
  request: Arrival &
    Pick<IncomingMessage, 'httpVersion'> & { readonly socket: { readonly remoteAddress?: string | undefined } },
): boolean {
  const { socket, headers, httpVersion } = request;
  if (!LOOPBACK_PEER.test(socket.remoteAddress ?? '') || !LOOPBACK_HOST.test(headers.host ?? '')) return false;
  if (!namesOwnAddress(request) || hasProxyHeader(request)) return false;
  // That is all by which nginx shows itself, unless it is configured to add a header.
  if (httpVersion === '1.0') return false;
  // A browser sends no origin for an image or a link.
  if (headers.origin === undefined) return headers['sec-fetch-site'] !== 'cross-site';
  return LOOPBACK_HOST.test(headers.origin.replace(/^https?:\/\//, ''));
}
