import { isIP } from 'node:net';
import { invalidArgument } from '@flotilla/errors/internal';
import { isReservedName } from '@flotilla/transport/internal';

export interface CertificateHost {
  readonly type: 'dns' | 'ip';
  readonly value: string;
}

const HOST_CHARACTERS_MAX = 253;
const LABEL = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/;

/** Parses the values of `--host`, each of which may be a list with commas. */
export function certificateHosts(texts: readonly string[]): CertificateHost[] {
  return [...new Set(texts.flatMap((text) => text.split(',')))].map(certificateHost);
}

/**
 * Parses an IP address (IPv6 with or without brackets) or a host name, which may start with `*.`. Names are converted
 * to lower case and punycode.
 *
 * @throws {FlotillaError} InvalidArgument for anything else, and for the reserved names under `flotilla`
 */
export function certificateHost(text: string): CertificateHost {
  const bare = text.trim().replace(/^\[(.*)\]$/, '$1');
  const kind = isIP(bare);
  if (kind === 4) return { type: 'ip', value: bare };
  if (kind === 6 && !bare.includes('%'))
    return { type: 'ip', value: new URL(`http://[${bare}]`).hostname.slice(1, -1) };
  const [, wildcard = '', name = ''] = /^(\*\.)?(.*)$/.exec(bare) ?? [];
  const isBare = !/[/?#@:\\]/.test(name) && URL.canParse(`http://${name}`);
  const ascii = isBare ? new URL(`http://${name}`).hostname : '';
  const labels = ascii.split('.');
  if (ascii.length > HOST_CHARACTERS_MAX || !labels.every((label) => LABEL.test(label)) || isIP(ascii) !== 0) {
    throw invalidArgument('host', `"${text}" must be an IP address or a host name, such as 10.0.0.1 or db-1.example`);
  }
  if (isReservedName(ascii)) {
    throw invalidArgument(
      'host',
      `"${text}" is not a valid host: names under "flotilla" are reserved for cluster roles`,
    );
  }
  return { type: 'dns', value: wildcard + ascii };
}
