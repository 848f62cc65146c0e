import { verify, X509Certificate } from 'node:crypto';
import { unauthorized } from '@flotilla/errors/internal';
import type { ProofVerifier, TlsIdentity } from '@flotilla/transport';
import { certificateIdentity } from '@flotilla/transport-ws';
import { parseAddress } from '@flotilla/transport/internal/multiplex';
import { decodeProof, provenBytes } from '@flotilla/transport/internal/proof';
import type { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import type { TlsFiles } from '../transports/web-socket.js';
import { certificateFacts, readCertificates } from './certificate-facts.js';
import { isValidAt, namesHost } from './server-identity.js';

export interface ProofVerifierOptions {
  /** The trusted authorities, and the certificate with this server's names. */
  readonly tls: Pick<TlsFiles, 'ca' | 'cert'>;
  /** Canonical URLs of this server in addition to the names in its certificate, such as that of a proxy. */
  readonly addresses: () => readonly string[];
  /** ms since 1970. */
  readonly wallClock: () => number;
  readonly spiffe?: SpiffePolicy | undefined;
}

interface Trusted {
  readonly authorities: readonly X509Certificate[];
  readonly own: ReturnType<typeof certificateFacts>;
}

/** DER encodings of "extended key usage" and of TLS client authentication (RFC 5280, 4.2.1.12). */
const EXTENDED_KEY_USAGE = Buffer.from('0603551d25', 'hex');
const CLIENT_AUTHENTICATION = Buffer.from('06082b06010505070302', 'hex');

/**
 * Verifies the proof of a page. The certificate must be a valid leaf, signed directly by a trusted authority. Its key
 * must have signed this connection's nonce and one of this server's host names. Signing the host prevents another
 * server from relaying the proof.
 */
export class CertificateProofVerifier implements ProofVerifier {
  readonly #options: ProofVerifierOptions;
  #trusted: Trusted;

  /** @throws {FlotillaError} InvalidArgument where the PEM cannot be read */
  constructor(options: ProofVerifierOptions) {
    this.#options = options;
    this.#trusted = trusted(options.tls);
  }

  /** Replaces the trusted authorities. @throws {FlotillaError} InvalidArgument for invalid PEM; nothing changes then */
  reloadTls(tls: Pick<TlsFiles, 'ca' | 'cert'>): void {
    this.#trusted = trusted(tls);
  }

  verify(bytes: Uint8Array, nonce: Uint8Array): TlsIdentity {
    const { certificate: der, host, signature } = decodeProof(bytes);
    const certificate = certificateOf(der);
    this.#validateCertificate(certificate);
    const { publicKey } = certificate;
    const signed = provenBytes(nonce, host);
    const isP256 = publicKey.asymmetricKeyType === 'ec' && signature.length === 64;
    if (!isP256 || !verify('sha256', signed, { key: publicKey, dsaEncoding: 'ieee-p1363' }, signature)) {
      throw unauthorized('the proof is not signed by the key of its certificate, or answers another challenge');
    }
    if (!this.#isOwn(host)) {
      throw unauthorized(
        `the proof is for ${host}, which is not a name of this server: dial a host from its certificate or its advertise setting`,
      );
    }
    return this.#options.spiffe?.identify(certificate.raw, 'accepted') ?? certificateIdentity(certificate.toString());
  }

  #validateCertificate(certificate: X509Certificate): void {
    const nowMs = this.#options.wallClock();
    if (certificate.ca) throw unauthorized('the certificate belongs to an authority (CA:TRUE)');
    const issuers = this.#trusted.authorities.filter(
      (authority) => authority.ca && certificate.checkIssued(authority) && certificate.verify(authority.publicKey),
    );
    // A renewed authority may be listed together with its previous certificate.
    const issuer = issuers.find((authority) => isValidAt(authority, nowMs)) ?? issuers[0];
    if (issuer === undefined) throw unauthorized('the certificate is signed by an untrusted authority');
    const untimely = [certificate, issuer].find((each) => !isValidAt(each, nowMs));
    if (untimely !== undefined) {
      const { validFrom, validTo } = untimely;
      const state = nowMs > Date.parse(validTo) ? 'has expired' : 'is not valid yet';
      throw unauthorized(`the certificate, or its authority's, ${state}: it is valid from ${validFrom} to ${validTo}`);
    }
    const { raw } = certificate;
    if (raw.includes(EXTENDED_KEY_USAGE) && !raw.includes(CLIENT_AUTHENTICATION)) {
      throw unauthorized('the certificate does not allow client authentication (extended key usage)');
    }
  }

  #isOwn(host: string): boolean {
    if (namesHost(this.#trusted.own, host)) return true;
    return this.#options.addresses().some((address) => parseAddress(address).host === host);
  }
}

function trusted(tls: Pick<TlsFiles, 'ca' | 'cert'>): Trusted {
  const [own] = readCertificates(tls.cert, 'tlsCert');
  return { authorities: readCertificates(tls.ca, 'tlsCa'), own: certificateFacts(own) };
}

function certificateOf(der: Uint8Array): X509Certificate {
  try {
    return new X509Certificate(der);
  } catch (cause) {
    throw unauthorized('the certificate cannot be read', { cause });
  }
}
