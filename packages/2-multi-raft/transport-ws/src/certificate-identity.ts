import { createHash, X509Certificate } from 'node:crypto';
import type { TlsIdentity } from '@flotilla/transport';
import { invalidOption } from '@flotilla/transport/internal/multiplex';

/**
 * The identity that others see in a certificate: the hash of its public key, and its names. If the PEM contains several
 * certificates, the first counts.
 *
 * @param encoded text in PEM, or DER
 * @throws {FlotillaError} InvalidConfig
 */
export function certificateIdentity(encoded: string | Uint8Array): TlsIdentity {
  const certificate = parsed(encoded);
  const spki = certificate.publicKey.export({ type: 'spki', format: 'der' });
  const { subject, subjectaltname } = certificate.toLegacyObject();
  return {
    spkiSha256: Uint8Array.from(createHash('sha256').update(spki).digest()),
    names: certificateNames(subject.CN, subjectaltname),
  };
}

function parsed(encoded: string | Uint8Array): X509Certificate {
  try {
    return new X509Certificate(encoded);
  } catch (error) {
    throw invalidOption('certificate', 'must be a certificate in PEM (-----BEGIN CERTIFICATE-----)', error);
  }
}

/** The common name and the DNS names, without duplicates. */
function certificateNames(commonName: unknown, alternativeNames: string | undefined): readonly string[] {
  const names = (Array.isArray(commonName) ? commonName : [commonName]).filter((name) => typeof name === 'string');
  for (const entry of splitAlternativeNames(alternativeNames ?? '')) {
    if (entry.startsWith('DNS:')) names.push(entry.slice('DNS:'.length));
  }
  return [...new Set(names)];
}

/** Entries are separated by commas. Those with special characters are quoted, so that one name cannot look like two. */
function splitAlternativeNames(text: string): readonly string[] {
  const entries: string[] = [];
  const entry = /\s*([A-Za-z ]+:)("(?:[^"\\]|\\.)*"|[^,]*)(?:,|$)/y;
  while (entry.lastIndex < text.length) {
    const match = entry.exec(text);
    if (match === null) break;
    const [, kind = '', value = ''] = match;
    entries.push(kind + (value.startsWith('"') ? String(JSON.parse(value)) : value.trim()));
  }
  return entries;
}
