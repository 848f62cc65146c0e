import type { ClusterNode, ClusterNodeConfig, ClusterNodeOptions } from '@flotilla/cluster';
import { spiffeIdsOf } from '@flotilla/cluster/internal';
import { invalidConfig, isFlotillaError } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import {
  CertificateReloader,
  type CertificateReloaderOptions,
  type NodeRecord,
} from '../certificates/certificate-reloader.js';
import {
  hostsNotNamed,
  readIdentityTexts,
  type ServerIdentity,
  validateIdentity,
} from '../certificates/server-identity.js';
import { whenSettled } from '../certificates/settled-files.js';
import type { Logger } from '../log/logger.js';
import type { TlsFiles } from '../transports/web-socket.js';
import { builtInAddresses, type ServerConfig } from './server-config.js';

/** The longest validity for `serverCertificateHashes` (W3C WebTransport, custom certificate requirements). */
const BROWSER_LIFETIME_MS = 14 * 86_400_000;

/** The certificate that a server has started with, and the way to replace it. */
export interface TlsResources {
  /** Undefined without TLS. */
  readonly identity: ServerIdentity | undefined;
  /** Passes renewed certificates to all parts that use them. */
  readonly reloadTls: (tls: TlsFiles) => void;
}

/** Reads and validates the server's certificates, if it has any. @throws {FlotillaError} InvalidConfig */
export async function readServerIdentity(config: ServerConfig): Promise<ServerIdentity | undefined> {
  const { tls, node, spiffe } = config;
  if (tls === undefined) return undefined;
  const load = async (): Promise<ServerIdentity> =>
    validateIdentity(await textsOf(tls, config), {
      nowMs: systemRuntime.wallClock(),
      nodeId: node.nodeId,
      addresses: [...node.listen, ...(node.advertise ?? [])],
      spiffe,
    });
  return await (spiffe === undefined ? load() : whenSettled(systemRuntime, load));
}

async function textsOf(tls: TlsFiles, { isTlsText }: ServerConfig): Promise<TlsFiles> {
  return isTlsText === true ? tls : await readIdentityTexts(tls);
}

/** Takes the node id from the certificate, if it names one. */
export function withCertifiedId(config: ClusterNodeConfig, identity: ServerIdentity | undefined): ClusterNodeConfig {
  const [nodeId, ...others] = identity?.certificate.nodeIds ?? [];
  if (config.nodeId !== undefined || nodeId === undefined || others.length > 0) return config;
  return { ...config, nodeId };
}

/** Explains a mismatch between the node ids of the certificate and the data folder. */
export function certifiedIdError(
  error: unknown,
  told: ClusterNodeConfig,
  identity: ServerIdentity | undefined,
): unknown {
  const isFromCertificate = told.nodeId === undefined && (identity?.certificate.nodeIds.length ?? 0) > 0;
  if (!isFromCertificate || !isFlotillaError(error, 'InvalidConfig') || error.details.key !== 'nodeId') return error;
  const reason = `names another node than the data folder: the id ${error.details.reason}`;
  return invalidConfig('tlsCert', reason, { cause: error });
}

/**
 * The key or SPIFFE id that the cluster should pin for this node. A node without any TLS address cannot present one.
 */
export function pinOption(
  config: ServerConfig,
  identity: ServerIdentity | undefined,
): Pick<ClusterNodeOptions, 'spkiPin' | 'spiffeId'> {
  const { listen, advertise = [] } = config.node;
  const isPlain = builtInAddresses(config, [...listen, ...advertise]).every((address) => address.startsWith('ws:'));
  if (identity === undefined || isPlain) return {};
  const { spkiPin, spiffeId } = identity.certificate;
  if (config.spiffe !== undefined && spiffeId !== undefined) return { spiffeId };
  return { spkiPin: Uint8Array.from(Buffer.from(spkiPin, 'hex')) };
}

/** Starts reloading renewed certificates into the transports. Undefined without TLS. */
export function certificateReloaderOf(
  config: ServerConfig,
  { identity, reloadTls: apply }: TlsResources,
  holder: Pick<CertificateReloaderOptions, 'record' | 'addresses'>,
  logger: Logger,
): CertificateReloader | undefined {
  const { tls, spiffe, tlsReloadMs: pollMs } = config;
  if (identity === undefined || tls === undefined) return undefined;
  const read = (): Promise<TlsFiles> => textsOf(tls, config);
  return new CertificateReloader({ ...holder, runtime: systemRuntime, logger, identity, read, apply, pollMs, spiffe });
}

/** The same for a node of a cluster. It also warns of a certificate that others will refuse. */
export function startCertificateReloader(
  config: ServerConfig,
  resources: TlsResources,
  node: ClusterNode,
  logger: Logger,
): CertificateReloader | undefined {
  const { spiffe } = config;
  const { identity } = resources;
  if (identity === undefined) return undefined;
  const record = (): NodeRecord => ({
    nodeId: node.nodeId,
    spkiPins: node.topology().nodes.get(node.nodeId)?.spkiPins ?? [],
    spiffeIds: spiffeIdsOf(node, node.nodeId),
  });
  const { spiffeId } = identity.certificate;
  if (spiffe === undefined && spiffeId !== undefined) {
    logger.warn('certificate.spiffe_id_ignored', {
      spiffeId,
      note: 'SPIFFE ids give no rights, and a new key must be pinned, unless you set spiffeMembers (--spiffe-members)',
    });
  }
  const hosts = spiffe === undefined ? hostsNotNamed(identity.certificate, node.addresses) : [];
  if (hosts.length > 0) {
    logger.warn('certificate.host_missing', {
      hosts: hosts.join(', '),
      note: 'others refuse this node at wss: addresses with these hosts; add them with "flotilla cert renew --host"',
    });
  }
  const { notBefore, notAfter } = identity.certificate;
  if (node.listening.some((address) => address.startsWith('wt:')) && +notAfter - +notBefore > BROWSER_LIFETIME_MS) {
    logger.warn('certificate.too_long_for_pages', {
      note: 'browsers accept a certificate by its hash only if it is valid for at most 14 days; make one with "flotilla cert node --browser"',
    });
  }
  const addresses = [...node.listening, ...node.addresses];
  const reloader = certificateReloaderOf(config, resources, { record, addresses }, logger);
  node.watchMetadata(() => reloader?.recordChanged());
  reloader?.recordChanged();
  return reloader;
}
