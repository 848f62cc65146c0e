import { invalidConfig } from '@flotilla/errors/internal';
import { certificatesOf } from '../certificates/certificate-facts.js';
import { certificateExtensions } from './certificate-extensions.js';

/** The trust domain of an id or a pattern; undefined for any other URI. */
export function trustDomainOf(uri: string): string | undefined {
  return /^spiffe:\/\/([^/]+)/i.exec(uri)?.[1]?.toLowerCase();
}

/**
 * Leaves out the authorities that name another trust domain. A bundle may hold those of federated domains, and TLS
 * would let them sign any id.
 *
 * @throws {FlotillaError} InvalidConfig if none is left, or the last one is cut off
 */
export function bundleOf(trustDomain: string, pem: string): string {
  if (pem.lastIndexOf('-----BEGIN') > pem.lastIndexOf('-----END CERTIFICATE-----'))
    throw invalidConfig('tlsCa', 'the last certificate of the bundle is incomplete');
  const own = certificatesOf('tlsCa', pem).filter(({ raw }) =>
    certificateExtensions(raw).uris.every((uri) => (trustDomainOf(uri) ?? trustDomain) === trustDomain),
  );
  if (own.length === 0) throw invalidConfig('tlsCa', `the bundle has no authority of the trust domain ${trustDomain}`);
  return own.map((authority) => `${authority.toString().trim()}\n`).join('');
}
