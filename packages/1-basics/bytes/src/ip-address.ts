const HEXTETS = 8;

/**
 * Parses dotted decimal without leading zeros into four bytes; undefined for anything else. Shorter forms (`127.1`,
 * `0x7f.1`) are refused, since programs interpret them differently.
 */
export function parseIpv4(text: string): number[] | undefined {
  const parts = text.split('.');
  if (parts.length !== 4) return undefined;
  const bytes: number[] = [];
  for (const part of parts) {
    if (!/^(0|[1-9][0-9]{0,2})$/.test(part) || Number(part) > 255) return undefined;
    bytes.push(Number(part));
  }
  return bytes;
}

/**
 * Parses an IPv6 address without a zone into eight 16-bit parts (RFC 4291, section 2.2); undefined for anything else.
 */
export function parseIpv6(text: string): number[] | undefined {
  // A URL would skip white space, and would end the address at a bracket.
  if (!/^[\da-f:.]+$/i.test(text) || !URL.canParse(`http://[${text}]`)) return undefined;
  const [head = [], tail = []] = canonicalIpv6(text)
    .split('::')
    .map((half) => (half === '' ? [] : half.split(':').map((part) => Number.parseInt(part, 16))));
  return [...head, ...Array.from({ length: HEXTETS - head.length - tail.length }, () => 0), ...tail];
}

/** Formats an IPv6 address (RFC 5952, section 4). */
export function formatIpv6(hextets: readonly number[]): string {
  return canonicalIpv6(hextets.map((part) => part.toString(16)).join(':'));
}

function canonicalIpv6(text: string): string {
  return new URL(`http://[${text}]`).hostname.slice(1, -1);
}
