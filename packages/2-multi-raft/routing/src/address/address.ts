import { addressParts, isLocalScheme } from '@flotilla/bytes/internal';
import { invalidAddress } from '@flotilla/errors/internal';

const KIND_ORDER = { ipv4: 0, ipv6: 1, name: 2 } as const;

/** A parsed address, such as `wss://example.org:443`. */
export interface Address {
  /** Without the colon: `ws`, `wss`, `quic`, `mem`, `port`. */
  readonly scheme: string;
  readonly kind: keyof typeof KIND_ORDER;
  /** In canonical form; an IPv6 address without brackets. */
  readonly host: string;
  /** The 4 bytes of an IPv4 address or the eight 16-bit parts of an IPv6 address; empty for a name. */
  readonly numbers: readonly number[];
  /** 0: not chosen yet (only for listening), or absent with `mem` and `port`. */
  readonly port: number;
  /** The canonical URL, which is compared, stored and shown. */
  readonly text: string;
}

/**
 * Parses an address `scheme://host:port` and returns its canonical form: lower case, IPv4 in dotted decimal, IPv6 as in
 * RFC 5952, no trailing dot, no path.
 *
 * @throws {FlotillaError} InvalidArgument for an invalid URL or host, a port that is missing or outside 0 to 65,535, or
 * any user, path, query or fragment.
 */
export function parseAddress(text: string): Address {
  const address = addressOrFault(text);
  if (typeof address === 'string') throw invalidAddress(text, address);
  return address;
}

function addressOrFault(text: string): Address | string {
  const parts = addressParts(text);
  if (typeof parts === 'string') return parts;
  const { scheme, kind, host, port } = parts;
  if (/[^.]{64}/.test(host)) return `invalid host name ${host}`;
  if (/:0\d+\/?$/.test(text)) return 'the port must not begin with 0';
  const hostInUrl = kind === 'ipv6' ? `[${host}]` : host;
  return { ...parts, port: port ?? 0, text: `${scheme}://${hostInUrl}${port === undefined ? '' : `:${port}`}` };
}

/** The canonical form of an address. @throws {FlotillaError} InvalidArgument, as `parseAddress` */
export function canonicalAddress(text: string): string {
  return parseAddress(text).text;
}

/** Whether the text is a canonical address that others can dial: its port is not 0. */
export function isAdvertisable(text: string): boolean {
  const address = addressOrFault(text);
  return typeof address !== 'string' && address.text === text && (address.port > 0 || isLocalScheme(address.scheme));
}

/**
 * Total order of addresses: by scheme, then numeric addresses (IPv4, then IPv6, by their numbers) before names, then by
 * port number. Returns 0 only if the canonical forms are equal.
 */
export function compareAddresses(a: Address, b: Address): number {
  if (a.scheme !== b.scheme) return a.scheme < b.scheme ? -1 : 1;
  if (a.kind !== b.kind) return KIND_ORDER[a.kind] - KIND_ORDER[b.kind];
  for (const [at, number] of a.numbers.entries()) {
    const other = b.numbers[at] ?? 0;
    if (number !== other) return number - other;
  }
  if (a.host !== b.host) return a.host < b.host ? -1 : 1;
  if (a.port !== b.port) return a.port - b.port;
  if (a.text === b.text) return 0;
  return a.text < b.text ? -1 : 1;
}

/**
 * The addresses in canonical form, sorted and without duplicates.
 *
 * @throws {FlotillaError} InvalidArgument for an invalid one
 */
export function sortedAddresses(texts: readonly string[]): string[] {
  const sorted = texts.map(parseAddress).toSorted(compareAddresses);
  return sorted.map((address) => address.text).filter((text, at, all) => text !== all[at - 1]);
}

/**
 * The seed that founds the cluster, in canonical form; undefined without seeds.
 *
 * @throws {FlotillaError} InvalidArgument for an invalid one
 */
export function smallestSeed(seeds: readonly string[]): string | undefined {
  return sortedAddresses(seeds)[0];
}
