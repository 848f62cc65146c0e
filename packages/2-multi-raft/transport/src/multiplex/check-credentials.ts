import { invalidOption } from './carrier-options.js';

/** TLS certificates of this side and trusted authorities, all as PEM text, not as file names. */
export interface TlsCredentials {
  /** Certificates of the authorities that sign the other sides' certificates. No others are trusted. */
  readonly ca: string | readonly string[];
  /** This side's certificate, followed by any intermediate certificates up to the authority. */
  readonly cert: string;
  /** The certificate's private key. */
  readonly key: string;
}

/** @throws {FlotillaError} InvalidConfig if there are no certificates */
export function requireTls<T>(url: string, tls: T | undefined): T {
  if (tls === undefined) throw invalidOption('tls', `${url} needs ca, cert and key`);
  return tls;
}

/** The parsers of `node:crypto`, which a portable package cannot import. */
interface PemParsers<Certificate, Key> {
  readonly X509Certificate: new (pem: string) => Certificate;
  readonly createPrivateKey: (pem: string) => Key;
}

/**
 * Checks that a carrier's authorities, certificate and key are valid PEM, and that the key matches the certificate.
 *
 * @throws {FlotillaError} InvalidConfig
 */
export function checkCredentials<Key, Certificate extends { checkPrivateKey(key: Key): boolean }>(
  tls: TlsCredentials,
  { X509Certificate, createPrivateKey }: PemParsers<Certificate, Key>,
): { readonly ca: string[]; readonly certificate: Certificate } {
  const parse = (option: string, pem: string): Certificate => {
    try {
      return new X509Certificate(pem);
    } catch (error) {
      throw invalidOption(option, 'must be a certificate in PEM (-----BEGIN CERTIFICATE-----)', error);
    }
  };
  const ca = (typeof tls.ca === 'string' ? [tls.ca] : [...tls.ca]).filter((pem) => pem.trim() !== '');
  // Without an authority here, the system's authorities would be trusted.
  if (ca.length === 0) throw invalidOption('tls.ca', 'must contain at least one certificate in PEM');
  for (const pem of ca) parse('tls.ca', pem);
  const certificate = parse('tls.cert', tls.cert);
  let key: Key;
  try {
    key = createPrivateKey(tls.key);
  } catch {
    // Without the cause, which could leak the key into a log.
    throw invalidOption('tls.key', 'must be a private key in PEM (-----BEGIN PRIVATE KEY-----) without a passphrase');
  }
  if (!certificate.checkPrivateKey(key)) throw invalidOption('tls.key', 'must be the private key of tls.cert');
  return { ca, certificate };
}
