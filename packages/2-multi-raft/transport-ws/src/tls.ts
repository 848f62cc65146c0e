import { createPrivateKey, X509Certificate } from 'node:crypto';
import { createSecureContext, type PeerCertificate, type TLSSocket } from 'node:tls';
import type { TlsIdentity } from '@flotilla/transport';
import { asError, checkCredentials, invalidOption } from '@flotilla/transport/internal/multiplex';
import { certificateIdentity } from './certificate-identity.js';
import type { IdentifyPeer, WebSocketTls } from './options.js';

/** TLS options for both sides of a connection. */
export interface TlsMaterial {
  readonly ca: string[];
  readonly cert: string;
  readonly key: string;
  readonly minVersion: 'TLSv1.3';
}

/** The certificates as they were configured, and as TLS takes them. */
export interface CheckedTls {
  readonly given: WebSocketTls;
  readonly material: TlsMaterial;
}

/** Checks the certificates, and that only their authority is trusted. @throws {FlotillaError} InvalidConfig */
export function tlsMaterial(tls: WebSocketTls): TlsMaterial {
  const { ca } = checkCredentials(tls, { X509Certificate, createPrivateKey });
  try {
    const material: TlsMaterial = { ca: trustAnchors(ca), cert: tls.cert, key: tls.key, minVersion: 'TLSv1.3' };
    createSecureContext(material);
    return material;
  } catch (error) {
    throw invalidOption('tls', `invalid certificates: ${asError(error).message}`, error);
  }
}

/** OpenSSL's trust settings in DER: trusted to sign for TLS servers and for TLS clients. */
const TRUSTED_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/**
 * The authorities in the form in which each can end a chain (RFC 5280, 6.1.1). OpenSSL demands a root, unless an
 * intermediate authority has trust settings, and Node's servers ignore `allowPartialTrustChain`.
 */
export function trustAnchors(authorities: readonly string[]): string[] {
  // Deno's TLS ends a chain at any authority that it was given.
  if ('Deno' in globalThis) return [...authorities];
  return authorities.map((pem) =>
    pem.replaceAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g, (block) => {
      const certificate = new X509Certificate(block);
      if (!certificate.ca || certificate.checkIssued(certificate)) return block;
      const lines = Buffer.concat([certificate.raw, TRUSTED_FOR_TLS])
        .toString('base64')
        .replaceAll(/.{1,64}/g, '$&\n');
      return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
    }),
  );
}

/** Says so if the certificate of the other side has expired or is not valid yet. */
export function dateFault(socket: TLSSocket, nowMs: number): string | undefined {
  const certificate = socket.getPeerCertificate();
  if (!hasCertificate(certificate)) return undefined;
  const [from, to] = [new Date(certificate.valid_from), new Date(certificate.valid_to)];
  if (nowMs > to.getTime()) return `it expired at ${to.toISOString()}`;
  return nowMs < from.getTime() ? `it is not valid before ${from.toISOString()}` : undefined;
}

/** @throws {FlotillaError} InvalidConfig; TLS itself would take an empty text for the system's authorities */
export function checkAuthority(pem: string): X509Certificate {
  try {
    trustAnchors([pem]);
    return new X509Certificate(pem);
  } catch (error) {
    throw invalidOption('tls.ca', 'must be a certificate in PEM (-----BEGIN CERTIFICATE-----)', error);
  }
}

/** The identity of the other side by its certificate; undefined if it presented none. @throws as `identify` */
export function tlsIdentity(
  socket: TLSSocket,
  side: 'dialled' | 'accepted',
  identify: IdentifyPeer = certificateIdentity,
): TlsIdentity | undefined {
  const certificate = socket.getPeerCertificate();
  return hasCertificate(certificate) ? identify(certificate.raw, side) : undefined;
}

/**
 * Whether the other side uses the certificate of an authority (CA:TRUE) as its own. Its owner could sign others (RFC
 * 5280, 4.2.1.9). OpenSSL accepts such a certificate; rustls does not (CaUsedAsEndEntity).
 */
export function showedAuthority(socket: TLSSocket): boolean {
  const certificate = socket.getPeerCertificate();
  return hasCertificate(certificate) && new X509Certificate(certificate.raw).ca;
}

/** Whether the other side presented a certificate. */
export function showedCertificate(socket: TLSSocket): boolean {
  return hasCertificate(socket.getPeerCertificate());
}

function hasCertificate(certificate: Partial<PeerCertificate> | null | undefined): certificate is PeerCertificate {
  return certificate?.raw !== undefined;
}
