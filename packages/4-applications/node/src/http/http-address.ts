import { isIP } from 'node:net';
import { invalidConfig } from '@flotilla/errors/internal';

/** The parts of an `http:` URL to listen on. @throws {FlotillaError} InvalidConfig */
export function parseHttpAddress(address: string): URL {
  const url = URL.canParse(address) ? new URL(address) : undefined;
  if (url !== undefined && url.protocol === 'http:' && url.pathname === '/') return url;
  throw invalidConfig('http', 'no http URL', {
    message: `http: "${address}" must be a URL such as http://127.0.0.1:7201`,
  });
}

const LOOPBACK = new Set(['127.0.0.1', 'localhost', '::1', '[::1]']);

/** Whether an `http:` URL stays on this computer. */
export function isLoopbackUrl(address: string): boolean {
  return URL.canParse(address) && LOOPBACK.has(new URL(address).hostname);
}

const ANY_HOST = '*';
/** A name or an IPv6 address in brackets, and perhaps a port. */
const AUTHORITY = /^(?:([\w.-]+?)\.?|\[([\da-f:.]+)(?:%[\w.-]+)?\])(?::\d*)?$/i;

/**
 * Validates the setting `allowedHosts`, and returns its names as `isAllowedHost` takes them. Ports are ignored.
 * @throws {FlotillaError} InvalidConfig
 */
export function parseAllowedHosts(hosts: readonly string[]): readonly string[] {
  return hosts.map((host) => {
    const name = host === ANY_HOST ? host : hostName(host);
    if (name !== undefined && !name.startsWith('.')) return name;
    throw invalidConfig('allowedHosts', `must be names such as metrics.example, or ${ANY_HOST} for all, got "${host}"`);
  });
}

/**
 * Whether a request may name this host. A web page can point its own name at 127.0.0.1 and then read the answers (DNS
 * rebinding). That is not possible with an address or with localhost (RFC 6761).
 */
export function isAllowedHost(authority: string, allowed: readonly string[]): boolean {
  if (allowed.includes(ANY_HOST)) return true;
  const name = hostName(authority);
  if (name === undefined) return false;
  return isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost') || allowed.includes(name);
}

/** In lower case, without port, brackets and final dot; undefined if it is malformed. */
function hostName(authority: string): string | undefined {
  const [, name, address] = AUTHORITY.exec(authority) ?? [];
  return (name ?? address)?.toLowerCase();
}
