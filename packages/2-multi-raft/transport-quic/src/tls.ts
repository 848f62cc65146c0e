import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import type { QuicSession } from '@flotilla/quic-transport-ponyfill';
import { NODE_CERTIFICATE_NAME, type TlsIdentity } from '@flotilla/transport/internal';
import { checkCredentials } from '@flotilla/transport/internal/multiplex';
import type { QuicTls } from './options.js';

/** TLS options for both sides of a connection. */
export interface TlsMaterial {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
  readonly serverName: string;
  readonly clientCertificatesRequired: boolean;
  /** SHA-256 of the leaf certificate in DER. */
  readonly leafSha256: Uint8Array;
}

/** Checks the certificates. @throws {FlotillaError} InvalidConfig */
export function tlsMaterial(tls: QuicTls): TlsMaterial {
  const { ca, certificate } = checkCredentials(tls, { X509Certificate, createPrivateKey });
  return {
    ca: ca.join('\n'),
    cert: tls.cert,
    key: tls.key,
    serverName: tls.serverName ?? NODE_CERTIFICATE_NAME,
    clientCertificatesRequired: tls.clientCertificates !== 'optional',
    leafSha256: sha256(certificate.raw),
  };
}

function sha256(bytes: Uint8Array): Uint8Array {
  return Uint8Array.from(createHash('sha256').update(bytes).digest());
}

/** The identity in the certificate that TLS or the session's hello has verified, if the peer presented one. */
export function peerIdentity({ peerCertificate }: QuicSession): TlsIdentity | undefined {
  if (peerCertificate === undefined) return undefined;
  const { der, spkiSha256, dnsNames } = peerCertificate;
  const certificate = new X509Certificate(der);
  const { CN: commonName } = certificate.toLegacyObject().subject;
  const names = (Array.isArray(commonName) ? commonName : [commonName]).filter((name) => typeof name === 'string');
  return { spkiSha256, names: [...new Set([...names, ...dnsNames])] };
}
