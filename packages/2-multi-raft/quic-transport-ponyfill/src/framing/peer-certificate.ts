import { createHash, X509Certificate } from 'node:crypto';
import { QuicError } from '../errors.js';
import type { PeerCertificate } from '../session.js';

/** Reads a peer's certificate. @throws QuicError `PeerUnproven` if it is not a valid peer certificate */
export function readPeerCertificate(der: Uint8Array): PeerCertificate {
  let certificate: X509Certificate;
  try {
    certificate = new X509Certificate(der);
  } catch (cause) {
    throw new QuicError('PeerUnproven', 'the certificate of the peer is invalid', { cause });
  }
  if (certificate.ca) throw new QuicError('PeerUnproven', 'the peer uses the certificate of an authority (CA:TRUE)');
  const spki = certificate.publicKey.export({ type: 'spki', format: 'der' });
  const names = alternativeNames(certificate.subjectAltName ?? '');
  return {
    der,
    spkiSha256: new Uint8Array(createHash('sha256').update(spki).digest()),
    commonName: /^CN=(.+)$/mu.exec(certificate.subject ?? '')?.[1],
    dnsNames: names.flatMap(([kind, name]) => (kind === 'DNS' ? [name] : [])),
    ipAddresses: names.flatMap(([kind, name]) => (kind === 'IP Address' ? [canonicalAddress(name)] : [])),
    notBefore: Date.parse(certificate.validFrom),
    notAfter: Date.parse(certificate.validTo),
  };
}

/**
 * The entries of a subjectAltName as printed by OpenSSL. Names with special characters are quoted as JSON, and are
 * ignored.
 */
function alternativeNames(text: string): readonly (readonly [kind: string, name: string])[] {
  const unquoted = text.replaceAll(/[^,\s][^,]*:"(?:[^"\\]|\\.)*"/gu, '');
  return unquoted.split(', ').flatMap((entry) => {
    const colon = entry.indexOf(':');
    return colon < 0 ? [] : [[entry.slice(0, colon), entry.slice(colon + 1)] as const];
  });
}

/** Formats an IPv6 address in its shortest form (RFC 5952), as in URLs, since runtimes differ. */
function canonicalAddress(address: string): string {
  return address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}
