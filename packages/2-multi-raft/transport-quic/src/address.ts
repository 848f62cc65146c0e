import type { ParsedAddress } from '@flotilla/transport/multiplex';
import { formatAddress, invalidOption, parseAddress } from '@flotilla/transport/internal/multiplex';

/** A parsed address of this transport. */
export interface QuicAddress {
  readonly parsed: ParsedAddress;
  /** In canonical form. */
  readonly url: string;
  /**
   * `quic`: raw QUIC between nodes, and for clients on Node and Deno. `webtransport`: for browsers, on its own port.
   */
  readonly mode: 'quic' | 'webtransport';
  readonly port: number;
}

/** @throws {FlotillaError} InvalidArgument for an invalid address, InvalidConfig for another scheme */
export function quicAddress(text: string): QuicAddress {
  const parsed = parseAddress(text);
  if (parsed.scheme !== 'quic:' && parsed.scheme !== 'wt:') {
    throw invalidOption('address', `must begin with quic: or wt:, got ${text}`);
  }
  return {
    parsed,
    url: formatAddress(parsed),
    mode: parsed.scheme === 'quic:' ? 'quic' : 'webtransport',
    port: parsed.port ?? 0,
  };
}

/** The address with one IP address in the place of its name. QUIC does not check certificates against the host. */
export function atIp(address: QuicAddress, ip: string | undefined): QuicAddress {
  if (ip === undefined) return address;
  return { ...address, parsed: { ...address.parsed, host: ip, kind: ip.includes(':') ? 'ipv6' : 'ipv4' } };
}

/** The path of a WebTransport session. Its number is the version of how messages are sent over streams. */
export const WEB_TRANSPORT_PATH = '/flotilla/1';
/** The protocol of raw QUIC (RFC 7301), with the same version number. */
export const ALPN = 'flotilla/1';

/** The URL that is dialled for the address. */
export function sessionUrl(address: QuicAddress): string {
  const { host, kind } = address.parsed;
  const authority = `${kind === 'ipv6' ? `[${host}]` : host}:${address.port}`;
  return address.mode === 'quic' ? `quic://${authority}` : `https://${authority}${WEB_TRANSPORT_PATH}`;
}
