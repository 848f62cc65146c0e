import { createHash, X509Certificate } from 'node:crypto';
import { invalidArgument, invalidConfig, isFlotillaError } from '@flotilla/errors/internal';
import { type CertificateClaims, certificateClaims } from '@flotilla/transport';
import {
  type CertificateRole as ClientRole,
  certificateRole,
  CLIENT_CERTIFICATE_NAME,
} from '@flotilla/transport/internal';
import { certificateIdentity } from '@flotilla/transport-ws';
import { namedSpiffeId } from '../spiffe/svid.js';

/** The role of a certificate in a cluster. `other`: it has no name under `flotilla`. */
export type CertificateRole = 'authority' | 'node' | 'client' | 'other';

/** The parsed contents of a certificate. */
export interface CertificateFacts {
  readonly role: CertificateRole;
  /** What it may do as a client; undefined for an authority, and if it names no role. */
  readonly clientRole: ClientRole | undefined;
  readonly claims: CertificateClaims;
  /** The node ids it is bound to, ascending. Empty if it is not bound. */
  readonly nodeIds: readonly number[];
  /** The SPIFFE id stands in for a missing subject. */
  readonly commonName: string;
  readonly spiffeId?: string;
  readonly issuer: string;
  /** Hexadecimal digits. */
  readonly serialNumber: string;
  /** DNS names, without the common name. */
  readonly names: readonly string[];
  readonly addresses: readonly string[];
  readonly notBefore: Date;
  readonly notAfter: Date;
  /** SHA-256 of the SubjectPublicKeyInfo, in hex. The cluster pins this value for a node. */
  readonly spkiPin: string;
  /** SHA-256 of the whole certificate (DER), in hex. Browsers accept it in `serverCertificateHashes`. */
  readonly sha256: string;
  /** `EC P-256`, `RSA`, `Ed25519` or another. */
  readonly key: string;
}

const PEM = /-----BEGIN CERTIFICATE-----[\s\S]+?-----END CERTIFICATE-----/g;

/**
 * Parses all certificates of a PEM file, in order.
 *
 * @param what names the file in errors
 * @throws {FlotillaError} InvalidArgument if there is none, or one is invalid
 */
export function readCertificates(pem: string, what: string): [X509Certificate, ...X509Certificate[]] {
  const [first, ...others] = (pem.match(PEM) ?? []).map((each) => {
    try {
      return new X509Certificate(each);
    } catch (cause) {
      throw invalidArgument(
        'certificate',
        `${what} holds a certificate that cannot be read: ${(cause as Error).message}`,
        { cause },
      );
    }
  });
  if (first === undefined)
    throw invalidArgument('certificate', `${what} holds no certificate in PEM (-----BEGIN CERTIFICATE-----)`);
  return [first, ...others];
}

/** The same for the file of a setting. @throws {FlotillaError} InvalidConfig */
export function certificatesOf(key: string, pem: string): [X509Certificate, ...X509Certificate[]] {
  try {
    return readCertificates(pem, 'the file');
  } catch (error) {
    if (!isFlotillaError(error, 'InvalidArgument')) throw error;
    throw invalidConfig(key, error.details.reason, { cause: error });
  }
}

export function certificateFacts(certificate: X509Certificate): CertificateFacts {
  const { spkiSha256, names } = certificateIdentity(certificate.toString());
  const claims = certificateClaims(names);
  const alternatives = (certificate.subjectAltName ?? '').split(', ');
  const spiffeId = namedSpiffeId(certificate.raw);
  return {
    role: roleOf(certificate, claims, names),
    clientRole: certificate.ca ? undefined : certificateRole(names),
    claims,
    nodeIds: claims.kind === 'node' ? claims.nodeIds : [],
    commonName: nameOf(certificate.subject) || (spiffeId ?? ''),
    ...(spiffeId !== undefined && { spiffeId }),
    issuer: nameOf(certificate.issuer),
    serialNumber: certificate.serialNumber.toLowerCase(),
    names: alternatives.flatMap((each) => valueOf(each, 'DNS:')),
    addresses: alternatives.flatMap((each) => valueOf(each, 'IP Address:')).map(canonicalIp),
    notBefore: new Date(certificate.validFrom),
    notAfter: new Date(certificate.validTo),
    spkiPin: Buffer.from(spkiSha256).toString('hex'),
    sha256: createHash('sha256').update(certificate.raw).digest('hex'),
    key: keyOf(certificate),
  };
}

function roleOf(certificate: X509Certificate, claims: CertificateClaims, names: readonly string[]): CertificateRole {
  if (certificate.ca) return 'authority';
  if (claims.kind === 'node') return 'node';
  return names.includes(CLIENT_CERTIFICATE_NAME) ? 'client' : 'other';
}

/** The common name, or the whole distinguished name if it has no common name. An empty name is undefined. */
function nameOf(distinguished: string | undefined = ''): string {
  const common = distinguished.split('\n').find((line) => line.startsWith('CN='));
  return common === undefined ? distinguished.replaceAll('\n', ', ') : common.slice('CN='.length);
}

function valueOf(alternative: string, kind: string): string[] {
  return alternative.startsWith(kind) ? [alternative.slice(kind.length)] : [];
}

/** Each runtime formats IPv6 addresses differently. */
function canonicalIp(address: string): string {
  return address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

function keyOf({ publicKey }: X509Certificate): string {
  const { namedCurve } = publicKey.asymmetricKeyDetails ?? {};
  if (publicKey.asymmetricKeyType !== 'ec') return publicKey.asymmetricKeyType ?? 'unknown';
  return namedCurve === 'prime256v1' || namedCurve === 'p256' ? 'EC P-256' : `EC ${namedCurve ?? ''}`.trim();
}
