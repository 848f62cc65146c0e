import { createPrivateKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { invalidConfig, reasonOf, toFlotillaError } from '@flotilla/errors/internal';
import { NODE_CERTIFICATE_NAME } from '@flotilla/transport/internal';
import { readPemFile } from '@flotilla/storage-node/internal';
import type { SpiffePolicy } from '../spiffe/spiffe-policy.js';
import type { TlsFiles } from '../transports/web-socket.js';
import { type CertificateFacts, certificateFacts, certificatesOf } from './certificate-facts.js';

/** A server's TLS identity and trusted authorities. */
export interface ServerIdentity {
  /** The files as they were read. */
  readonly texts: TlsFiles;
  /** What TLS gets. With SPIFFE ids, `ca` has only the authorities of the trust domain. */
  readonly tls: TlsFiles;
  readonly certificate: CertificateFacts;
  readonly authorities: readonly CertificateFacts[];
}

/** The circumstances that a certificate is validated against. */
export interface IdentityContext {
  /** ms since 1970. */
  readonly nowMs: number;
  /** The configured or stored node id. Undefined: any. */
  readonly nodeId: number | undefined;
  /** The listen and advertise addresses. Default: none. */
  readonly addresses?: readonly string[];
  readonly spiffe?: SpiffePolicy | undefined;
}

type IdentitySetting = 'tlsCa' | 'tlsCert' | 'tlsKey';

/** Reads the files. @throws {FlotillaError} InvalidConfig naming the setting and the file */
export async function readIdentityTexts(files: TlsFiles): Promise<TlsFiles> {
  const read = async (key: IdentitySetting, path: string): Promise<string> =>
    await readPemFile(path).catch((cause: unknown) => {
      throw invalidConfig(key, `the file ${path} cannot be read: ${(cause as Error).message}`, { cause });
    });
  return {
    ca: await read('tlsCa', files.ca),
    cert: await read('tlsCert', files.cert),
    key: await read('tlsKey', files.key),
  };
}

/**
 * Checks that a certificate matches its key, is signed by a trusted authority, is valid now and belongs to this node.
 * This gives one clear error instead of a refusal on every connection.
 *
 * @throws {FlotillaError} InvalidConfig naming the setting
 */
export function validateIdentity(tls: TlsFiles, context: IdentityContext): ServerIdentity {
  const { spiffe } = context;
  if (spiffe === undefined) return validated(tls, context, (facts) => validateRole(facts, context));
  const identity = validated(tls, context, (_facts, leaf) => validateMemberId(leaf, spiffe));
  // The id alone decides, so the names of a node mean nothing.
  return { ...identity, certificate: { ...identity.certificate, nodeIds: [] } };
}

/** The same for a client, whose role is for the servers to decide. @throws {FlotillaError} InvalidConfig */
export function validateClientIdentity(tls: TlsFiles, context: IdentityContext): ServerIdentity {
  return validated(tls, context, () => undefined);
}

function validated(
  texts: TlsFiles,
  { nowMs, spiffe }: IdentityContext,
  validateLeaf: (facts: CertificateFacts, leaf: X509Certificate) => void,
): ServerIdentity {
  const tls = spiffe === undefined ? texts : { ...texts, ca: spiffe.trusted(texts.ca) };
  const trusted = certificatesOf('tlsCa', tls.ca);
  const authorities = trusted.map(certificateFacts);
  const [leaf, ...chain] = certificatesOf('tlsCert', tls.cert);
  const facts = certificateFacts(leaf);
  if (!leaf.checkPrivateKey(privateKeyOf(tls.key))) {
    throw invalidConfig('tlsKey', `not the key of the certificate in tlsCert ("${facts.commonName}")`);
  }
  validateLeaf(facts, leaf);
  validateDates('tlsCert', facts, nowMs);
  const issuer = issuerOf(leaf, chain, trusted, nowMs);
  if (issuer === undefined) {
    const misplaced = authorities.find(({ role }) => role !== 'authority');
    if (misplaced !== undefined)
      throw invalidConfig('tlsCa', `"${misplaced.commonName}" is not the certificate of an authority (CA:TRUE)`);
    const names = authorities.map(({ commonName }) => `"${commonName}"`).join(', ');
    throw invalidConfig(
      'tlsCert',
      `"${facts.commonName}" is signed by "${facts.issuer}", which is not in tlsCa (${names})`,
    );
  }
  validateDates('tlsCa', certificateFacts(issuer), nowMs);
  return { texts, tls, certificate: facts, authorities };
}

/**
 * Hosts of `wss:` addresses that the certificate lacks. Dials to them fail.
 *
 * @param addresses Canonical URLs of any scheme.
 */
export function hostsNotNamed(facts: CertificateFacts, addresses: readonly string[]): readonly string[] {
  const hosts = addresses
    .filter((address) => address.startsWith('wss:'))
    .map((address) => new URL(address).hostname.replaceAll(/^\[|\]$/g, ''))
    .filter((host) => host !== '0.0.0.0' && host !== '::');
  return [...new Set(hosts)].filter((host) => !namesHost(facts, host));
}

/**
 * Whether a certificate names a host: a star stands for one label, the first (RFC 9525, 6.3), and letters of either
 * case are the same (RFC 4343).
 *
 * @param host as a URL has it: in lower case
 */
export function namesHost(facts: CertificateFacts, host: string): boolean {
  if (isIP(host) !== 0) return facts.addresses.includes(host);
  const [, ...rest] = host.split('.');
  const names = facts.names.map((name) => name.toLowerCase());
  return names.includes(host) || (rest.length > 0 && names.includes(`*.${rest.join('.')}`));
}

function validateMemberId({ raw }: X509Certificate, spiffe: SpiffePolicy): void {
  try {
    spiffe.identify(raw, 'dialled');
  } catch (cause) {
    throw invalidConfig('tlsCert', reasonOf(toFlotillaError(cause)), { cause });
  }
}

function validateRole(facts: CertificateFacts, { nodeId, addresses = [] }: IdentityContext): void {
  const { role, claims, nodeIds, commonName } = facts;
  if (role === 'authority') {
    throw invalidConfig('tlsCert', `"${commonName}" is the certificate of an authority (CA:TRUE), not of a node`);
  }
  if (facts.clientRole === undefined) throw lacksRole(facts);
  if (claims.kind === 'other') {
    throw invalidConfig(
      'tlsCert',
      `"${commonName}" is the certificate of a client: make one with "flotilla cert node"`,
    );
  }
  const quic = addresses.find((address) => address.startsWith('quic:'));
  if (quic !== undefined && !facts.names.some((name) => name.toLowerCase() === NODE_CERTIFICATE_NAME)) {
    throw invalidConfig(
      'tlsCert',
      `"${commonName}" lacks the name ${NODE_CERTIFICATE_NAME}, which peers require when they dial ${quic}`,
    );
  }
  if (nodeId === undefined || nodeIds.length === 0 || nodeIds.includes(nodeId)) return;
  throw invalidConfig(
    'tlsCert',
    `"${commonName}" is the certificate of node ${nodeIds.join(', ')}, and this is node ${nodeId}`,
  );
}

function lacksRole({ commonName, spiffeId }: CertificateFacts): Error {
  const advice =
    spiffeId === undefined
      ? `Renew it with the same key and the DNS name ${NODE_CERTIFICATE_NAME}`
      : 'To let its SPIFFE id decide, set spiffeMembers (--spiffe-members)';
  return invalidConfig('tlsCert', `"${commonName}" names no role, so other servers would refuse it. ${advice}`);
}

function validateDates(
  key: IdentitySetting,
  { commonName, notBefore, notAfter, spiffeId }: CertificateFacts,
  nowMs: number,
): void {
  const now = `now is ${new Date(nowMs).toISOString()}`;
  if (nowMs < notBefore.getTime()) {
    // TLS uses the same code. The usual reason is a clock that is not set yet, so startup retries
    // on this code.
    const cause = Object.assign(new Error('the certificate is not valid yet'), { code: 'CERT_NOT_YET_VALID' });
    throw invalidConfig(key, `"${commonName}" is not valid before ${notBefore.toISOString()}; ${now}`, { cause });
  }
  if (nowMs > notAfter.getTime()) {
    const renew =
      key === 'tlsCert' ? 'renew it with "flotilla cert renew", which keeps the key' : 'renew the authority';
    const act = spiffeId === undefined ? renew : 'check the agent that renews it';
    throw invalidConfig(key, `"${commonName}" expired at ${notAfter.toISOString()}; ${now}: ${act}`);
  }
}

/**
 * Finds the trusted authority behind a certificate, following intermediates in its file. If an authority is listed both
 * renewed and expired, the valid one is used.
 */
function issuerOf(
  leaf: X509Certificate,
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
  nowMs: number,
): X509Certificate | undefined {
  // TLS also accepts a self-signed certificate that is trusted itself.
  if (trusted.some(({ raw }) => raw.equals(leaf.raw)) && leaf.verify(leaf.publicKey)) return leaf;
  let certificate = leaf;
  for (let step = 0; step <= chain.length; step++) {
    const issued = certificate;
    const signed = (by: X509Certificate): boolean => by.ca && issued.checkIssued(by) && issued.verify(by.publicKey);
    const authorities = trusted.filter(signed);
    const authority = authorities.find((each) => isValidAt(each, nowMs)) ?? authorities[0];
    if (authority !== undefined) return authority;
    const next = chain.find(signed);
    if (next === undefined) return undefined;
    certificate = next;
  }
  return undefined;
}

export function isValidAt({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return nowMs >= Date.parse(validFrom) && nowMs <= Date.parse(validTo);
}

function privateKeyOf(pem: string): KeyObject {
  try {
    return createPrivateKey(pem);
  } catch {
    // The cause is left out: it must not carry any of the key into a log.
    throw invalidConfig(
      'tlsKey',
      'the file holds no private key in PEM (-----BEGIN PRIVATE KEY-----), or one with a passphrase',
    );
  }
}
