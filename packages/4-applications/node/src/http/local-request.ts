import type { IncomingMessage } from 'node:http';

const LOOPBACK_PEER = /^(?:::1$|(?:::ffff:)?127\.)/;
const LOOPBACK_HOST = /^(?:localhost|127\.\d+\.\d+\.\d+|\[::1\])(?::\d+)?$/i;
const PROXY_HEADER = /^(?:forwarded|via|x-forwarded-.*|x-real-ip|cf-connecting-ip|true-client-ip)$/;

/** Whether a request began on this computer: it came through no proxy, and from no page of another site. */
export function isLocalRequest({
  socket,
  headers,
  httpVersion,
}: Pick<IncomingMessage, 'headers' | 'httpVersion'> & {
  readonly socket: { readonly remoteAddress?: string | undefined };
}): boolean {
  if (!LOOPBACK_PEER.test(socket.remoteAddress ?? '') || !LOOPBACK_HOST.test(headers.host ?? '')) return false;
  // That is all by which nginx shows itself, unless it is configured to add a header.
  if (httpVersion === '1.0') return false;
  for (const name in headers) if (PROXY_HEADER.test(name)) return false;
  // A browser sends no origin for an image or a link.
  if (headers.origin === undefined) return headers['sec-fetch-site'] !== 'cross-site';
  return LOOPBACK_HOST.test(headers.origin.replace(/^https?:\/\//, ''));
}
