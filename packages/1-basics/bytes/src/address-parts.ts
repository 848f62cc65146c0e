import { formatIpv6, parseIpv4, parseIpv6 } from './ip-address.js';

/** An address `scheme://host:port`, in lower case. */
export interface AddressParts {
  readonly scheme: string;
  readonly kind: 'ipv4' | 'ipv6' | 'name';
  /** In canonical form: IPv6 as in RFC 5952 and without brackets, a name without a trailing dot. */
  readonly host: string;
  /** The 4 bytes of an IPv4 address or the eight 16-bit parts of an IPv6 address; empty for a name. */
  readonly numbers: readonly number[];
  readonly port: number | undefined;
}

const ADDRESS = /^([a-z][a-z0-9+.-]*):\/\/(\[[^\]]*\]|[^:/?#@[\]]+)(?::(\d{1,5}))?\/?$/i;
const NAME = /^[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*$/;
const NAME_CHARACTERS_MAX = 253;

/** Whether the hosts of a scheme are names within a process. Then any name is allowed, and the port is optional. */
export function isLocalScheme(scheme: string): boolean {
  return scheme === 'mem' || scheme === 'port';
}

/** The parts of an address, or why it is none. It has no user, path, query or fragment. */
export function addressParts(text: string): AddressParts | string {
  const [, scheme, host = '', digits] = ADDRESS.exec(text)?.map((part?: string) => part?.toLowerCase()) ?? [];
  if (scheme === undefined) return 'must have the form scheme://host:port';
  const port = digits === undefined ? undefined : Number(digits);
  if (port === undefined && !isLocalScheme(scheme)) return 'the port is missing';
  if (port !== undefined && port > 65_535) return `the port must be ≤ 65535, got ${port}`;
  const parts = hostParts(host, isLocalScheme(scheme));
  return typeof parts === 'string' ? parts : { scheme, ...parts, port };
}

function hostParts(host: string, isLocal: boolean): Pick<AddressParts, 'kind' | 'host' | 'numbers'> | string {
  if (host.startsWith('[')) {
    const numbers = parseIpv6(host.slice(1, -1));
    return numbers === undefined
      ? `invalid IPv6 address ${host}`
      : { kind: 'ipv6', host: formatIpv6(numbers), numbers };
  }
  const numbers = parseIpv4(host);
  if (numbers !== undefined) return { kind: 'ipv4', host, numbers };
  const name = host.replace(/\.$/, '');
  if (name.length > NAME_CHARACTERS_MAX || !NAME.test(name)) return `invalid host name ${host}`;
  // Some programs read a host that ends in a number as an IPv4 address, others as a name.
  if (!isLocal && /(^|\.)(\d+|0x[0-9a-f]*)$/.test(name)) return `invalid IPv4 address ${host}`;
  return { kind: 'name', host: name, numbers: [] };
}
