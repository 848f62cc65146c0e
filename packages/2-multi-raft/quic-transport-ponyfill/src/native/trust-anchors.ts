import { X509Certificate } from 'node:crypto';

/** The trust settings of BoringSSL in DER: trusted to sign for TLS servers and for TLS clients. */
const TRUSTED_FOR_TLS = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

/**
 * The authorities in the form in which each can end a chain (RFC 5280 section 6.1.1). The library's BoringSSL demands a
 * root, unless an intermediate authority has trust settings.
 */
export function trustAnchors(pem: string): string {
  return pem.replaceAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu, (block) => {
    const { ca, issuer, subject, raw } = new X509Certificate(block);
    if (!ca || issuer === subject) return block;
    const base64 = Buffer.concat([raw, TRUSTED_FOR_TLS]).toString('base64');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${base64.replaceAll(/.{1,64}/gu, '$&\n')}-----END TRUSTED CERTIFICATE-----`;
  });
}
