import { parseIpv4, parseIpv6 } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import { ipv6Text } from './internet-address.js';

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

/** Schemes within a process: any host name is allowed, and the port is optional. */
const LOCAL_SCHEMES: ReadonlySet<string> = new Set(['mem:', 'port:']);
const ADDRESS = /^([a-z][a-z0-9+.-]*:)\/\/(\[[^\]]*\]|[^:/?#@[\]]+)(?::(\d{1,5}))?\/?$/i;
const NAME = /^[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*$/;

/**
 * Parses an address. It must have no user name, path, query or fragment; IPv4 only as four decimal numbers.
 *
 * @throws {FlotillaError} InvalidArgument
 */
export function parseAddress(text: string): ParsedAddress {
  const match = ADDRESS.exec(text);
  if (match === null) throw invalid(text, 'must have the form scheme://host:port');
  const [, schemeText = '', host = '', digits] = match;
  const scheme = schemeText.toLowerCase();
  const local = LOCAL_SCHEMES.has(scheme);
  const port = digits === undefined ? undefined : Number(digits);
  if (port === undefined && !local) throw invalid(text, 'the port is missing');
  if (port !== undefined && port > 65_535) throw invalid(text, `the port must be ≤ 65535, got ${port}`);
  return { scheme, ...parseHost(text, host.toLowerCase(), local), port };
}

function parseHost(text: string, host: string, local: boolean): Pick<ParsedAddress, 'host' | 'kind'> {
  if (host.startsWith('[')) {
    const groups = parseIpv6(host.slice(1, -1));
    if (groups === undefined) throw invalid(text, `invalid IPv6 address ${host}`);
    return { host: ipv6Text(groups), kind: 'ipv6' };
  }
  if (parseIpv4(host) !== undefined) return { host, kind: 'ipv4' };
  const name = host.endsWith('.') ? host.slice(0, -1) : host;
  if (!NAME.test(name) || name.length > 253) throw invalid(text, `invalid host name ${host}`);
  const lastLabel = name.slice(name.lastIndexOf('.') + 1);
  if (!local && /^(\d+|0x[0-9a-f]*)$/.test(lastLabel)) {
    throw invalid(
      text,
      `${host} is neither an IPv4 address (four decimal numbers) nor a name, since names do not end in a number`,
    );
  }
  return { host: name, kind: 'name' };
}

/** Formats an address in its canonical form. */
export function formatAddress(address: ParsedAddress): string {
  const host = address.kind === 'ipv6' ? `[${address.host}]` : address.host;
  return `${address.scheme}//${host}${address.port === undefined ? '' : `:${address.port}`}`;
}

function invalid(text: string, reason: string): FlotillaError<'InvalidArgument'> {
  const shown = text.length > 200 ? `${text.slice(0, 200)}…` : text;
  return new FlotillaError('InvalidArgument', {
    message: `invalid address ${JSON.stringify(shown)}: ${reason}. Example: ws://127.0.0.1:7000`,
    details: { argument: 'address', reason },
  });
}
