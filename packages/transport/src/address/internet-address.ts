import { formatIpv6, parseIpv4, parseIpv6 } from '@flotilla/bytes';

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
 * Whether a numeric address is local to this machine: 127.0.0.0/8, ::1 and their IPv4-mapped forms. For a name, first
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
