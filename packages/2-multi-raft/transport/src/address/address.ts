import { addressParts, formatIpv6, parseIpv4, parseIpv6 } from '@flotilla/bytes/internal';
import { invalidAddress } from '@flotilla/errors/internal';

/** A parsed address. */
export interface ParsedAddress {
  /** Lower case, with the colon: `ws:`, `wss:`, `mem:`. */
  readonly scheme: string;
  /** In canonical form; an IPv6 address without brackets. */
  readonly host: string;
  readonly kind: 'ipv4' | 'ipv6' | 'name';
  /** Optional only for local schemes. */
  readonly port: number | undefined;
}

/**
 * Parses an address. It must have no user name, path, query or fragment; IPv4 only as four decimal numbers.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function parseAddress(text: string): ParsedAddress {
  const parts = addressParts(text);
  if (typeof parts === 'string') throw invalidAddress(text, parts);
  const { scheme, kind, host, numbers, port } = parts;
  return { scheme: `${scheme}:`, kind, host: kind === 'ipv6' ? ipv6Text(numbers) : host, port };
}

/** Formats an address in its canonical form. */
export function formatAddress(address: ParsedAddress): string {
  const host = address.kind === 'ipv6' ? `[${address.host}]` : address.host;
  return `${address.scheme}//${host}${address.port === undefined ? '' : `:${address.port}`}`;
}

/** Formats an IPv6 address, and an IPv4-mapped one in mixed form (RFC 5952, section 5). */
export function ipv6Text(groups: readonly number[]): string {
  return isIpv4Mapped(groups) ? `::ffff:${mappedIpv4(groups).join('.')}` : formatIpv6(groups);
}

function isIpv4Mapped(groups: readonly number[]): boolean {
  return groups.slice(0, 5).every((group) => group === 0) && groups[5] === 0xffff;
}

function mappedIpv4(groups: readonly number[]): readonly number[] {
  const [high = 0, low = 0] = groups.slice(6);
  return [high >> 8, high & 0xff, low >> 8, low & 0xff];
}

/**
 * Whether a numeric address is local to this computer: 127.0.0.0/8, ::1 and their IPv4-mapped forms. For a name, first
 * resolve it and check the result.
 */
export function isLoopbackAddress(ip: string): boolean {
  const ipv4 = parseIpv4(ip);
  if (ipv4 !== undefined) return ipv4[0] === 127;
  const groups = parseIpv6(ip);
  if (groups === undefined) return false;
  if (isIpv4Mapped(groups)) return mappedIpv4(groups)[0] === 127;
  return groups.slice(0, 7).every((group) => group === 0) && groups[7] === 1;
}

/** The same address with another port. */
export function withPort(address: ParsedAddress, port: number): string {
  return formatAddress({ ...address, port });
}

/** Whether `address` is worth a try when connections to `failing` break. Many networks that harm QUIC let TCP pass. */
export function isFallbackFor(failing: string, address: string): boolean {
  return /^(?:quic|wt):/.test(failing) && address.startsWith('wss:');
}
