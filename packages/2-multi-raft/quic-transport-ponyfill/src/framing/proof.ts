import {
  createHash,
  createPrivateKey,
  createPublicKey,
  type KeyObject,
  sign,
  verify,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { invalidArgument, QuicError } from '../errors.js';
import { concatBytes } from '../http3/varint.js';

const LABEL = 'quic-transport-ponyfill server proof 1';

/** The data that a server signs: the client's identity as seen in TLS. */
export interface ProofContext {
  /** From the client's hello. */
  readonly nonce: Uint8Array;
  /** The client's leaf certificate (DER) as the server saw it in TLS; undefined if there was none. */
  readonly clientLeaf: Uint8Array | undefined;
}

/** A side's own certificates and key. */
export interface Identity {
  /** DER, leaf first. */
  readonly chain: readonly Uint8Array[];
  readonly key: KeyObject;
}

/** Reads a certificate chain and its key. @throws QuicError `InvalidArgument` */
export function readIdentity(cert: string, key: string): Identity {
  const chain = certificatesOf(cert, 'tls.cert').map((certificate) => new Uint8Array(certificate.raw));
  const [leaf] = chain;
  if (leaf === undefined) throw invalidArgument('tls.cert must contain a certificate');
  let privateKey: KeyObject;
  try {
    privateKey = createPrivateKey(key);
  } catch (cause) {
    throw invalidArgument('tls.key must be a private key in PEM', cause);
  }
  if (!new X509Certificate(leaf).checkPrivateKey(privateKey)) {
    throw invalidArgument('tls.key must be the private key of tls.cert');
  }
  return { chain, key: privateKey };
}

/** Reads the certificates in a PEM text. @throws QuicError `InvalidArgument` */
export function certificatesOf(pem: string, option: string): readonly X509Certificate[] {
  const blocks = pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/gu) ?? [];
  if (blocks.length === 0) throw invalidArgument(`${option} must contain a certificate in PEM`);
  try {
    return blocks.map((block) => new X509Certificate(block));
  } catch (cause) {
    throw invalidArgument(`${option} contains an invalid certificate`, cause);
  }
}

/** The server's signature. */
export function signProof(identity: Identity, context: ProofContext): Uint8Array {
  const signed = signedBytes(context, identity.chain[0] ?? new Uint8Array(0));
  return new Uint8Array(sign(digestFor(identity.key), signed, identity.key));
}

/** What a client requires of a server. */
export interface ProofExpectations {
  /** Undefined if the platform's issuers are trusted. They cannot be checked here, but TLS has done that. */
  readonly ca: string | undefined;
  readonly serverName: string;
  /** Accepts leaf certificates with these SHA-256 hashes, regardless of issuers and names. */
  readonly hashes: readonly Uint8Array[] | undefined;
  readonly now: number;
}

/**
 * Checks a server's proof. The leaf certificate must have a trusted issuer and the expected name; TLS has only checked
 * the connection's certificate, which may be another one. The leaf's key must have signed this client's nonce and the
 * client certificate of this connection.
 *
 * @returns the leaf
 * @throws QuicError `PeerUnproven`
 */
export function checkProof(
  chain: readonly Uint8Array[],
  signature: Uint8Array,
  context: ProofContext,
  expected: ProofExpectations,
): Uint8Array {
  const [leaf, ...intermediates] = chain.map((der) => readCertificate(der));
  const der = chain[0];
  if (leaf === undefined || der === undefined) throw unproven('it sent no certificate');
  if (leaf.ca) throw unproven('it uses the certificate of an authority (CA:TRUE)');
  if (expected.hashes === undefined) checkTrust(leaf, intermediates, expected);
  else if (!expected.hashes.some((hash) => sameBytes(hash, sha256(der))))
    throw unproven('the hash of its certificate does not match');
  // Always use the key from the certificate.
  const key = createPublicKey(leaf.publicKey.export({ type: 'spki', format: 'pem' }));
  if (!verify(digestFor(key), signedBytes(context, der), key, signature)) {
    throw unproven(
      context.clientLeaf === undefined
        ? 'its signature does not match its key and this connection'
        : 'it did not see the certificate of this client in TLS (there is an intermediary, or it requests none), or its signature is invalid',
    );
  }
  return der;
}

function checkTrust(
  leaf: X509Certificate,
  intermediates: readonly X509Certificate[],
  expected: ProofExpectations,
): void {
  const named =
    isIP(expected.serverName) === 0 ? leaf.checkHost(expected.serverName) : leaf.checkIP(expected.serverName);
  if (named === undefined) throw unproven(`its certificate does not have the name ${expected.serverName}`);
  if (expected.ca === undefined) return;
  const trusted = certificatesOf(expected.ca, 'tls.ca');
  let current = leaf;
  // Each step removes an intermediate certificate, so that a cycle ends.
  const left = [...intermediates];
  for (;;) {
    checkDates(current, expected.now);
    const issuer = trusted.find((candidate) => isIssuedBy(current, candidate));
    if (issuer !== undefined) {
      checkDates(issuer, expected.now);
      return;
    }
    const at = left.findIndex((candidate) => candidate.ca && isIssuedBy(current, candidate));
    const [next] = at < 0 ? [] : left.splice(at, 1);
    if (next === undefined) throw unproven('the issuer of its certificate is not trusted');
    current = next;
  }
}

function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

function checkDates(certificate: X509Certificate, now: number): void {
  if (now < Date.parse(certificate.validFrom)) throw unproven('its certificate is not valid yet');
  if (now > Date.parse(certificate.validTo)) throw unproven('its certificate has expired');
}

function readCertificate(der: Uint8Array): X509Certificate {
  try {
    return new X509Certificate(der);
  } catch (cause) {
    throw unproven('it sent an invalid certificate', cause);
  }
}

function signedBytes(context: ProofContext, leaf: Uint8Array): Uint8Array {
  const label = new TextEncoder().encode(`${LABEL}\0`);
  const client = context.clientLeaf === undefined ? [0] : [1, ...sha256(context.clientLeaf)];
  return concatBytes(label, context.nonce, client, sha256(leaf));
}

/** EdDSA has its own digest (RFC 8032); for all other keys, SHA-256 is used. */
function digestFor(key: KeyObject): 'sha256' | null {
  return key.asymmetricKeyType === 'ed25519' || key.asymmetricKeyType === 'ed448' ? null : 'sha256';
}

function sha256(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash('sha256').update(bytes).digest());
}

function sameBytes(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, at) => byte === right[at]);
}

function unproven(why: string, cause?: unknown): QuicError {
  return new QuicError('PeerUnproven', `the server's identity is not proven: ${why}`, { cause });
}
