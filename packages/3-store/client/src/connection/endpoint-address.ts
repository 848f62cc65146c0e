import { canonicalAddress } from '@flotilla/routing/internal';

const WEB_SOCKET = /^(wss?):\/\/(\[[^\]]*\]|[^:/]+)(:\d+)?(\/[\w.~%/-]*)?$/i;

/**
 * The canonical form of an address that a client dials. That of a proxy may have a path, and lack the port. A bare
 * `ws://host` is taken for a server whose port was forgotten.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function endpointAddress(text: string): string {
  const [, scheme = '', host, port, path = '/'] = WEB_SOCKET.exec(text) ?? [];
  const isSecure = scheme.length === 3;
  if (path === '/' && !isSecure) return canonicalAddress(text);
  return canonicalAddress(`${scheme}://${host}${port ?? (isSecure ? ':443' : ':80')}`) + (path === '/' ? '' : path);
}
