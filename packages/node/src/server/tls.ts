import type { ClusterNode, ClusterNodeConfig } from '@flotilla/cluster';
import { isFlotillaError } from '@flotilla/errors';
import { invalidConfig } from '@flotilla/errors/internal';
import { systemRuntime } from '@flotilla/runtime/system';
import { CertificateReloader, type NodeRecord } from '../certificates/certificate-reloader.js';
import {
  hostsNotNamed,
  readIdentityTexts,
  type ServerIdentity,
  validateIdentity,
} from '../certificates/server-identity.js';
import type { Logger } from '../log/logger.js';
import type { CertifiedTransport, TlsFiles } from '../transports/web-socket.js';
import type { ServerConfig } from './server-config.js';

/** The longest validity for `serverCertificateHashes` (W3C WebTransport, custom certificate requirements). */
const BROWSER_LIFETIME_MS = 14 * 86_400_000;

/** Reads and validates the server's certificates, if it has any. @throws {FlotillaError} InvalidConfig */
export async function readServerIdentity({ tls, node }: ServerConfig): Promise<ServerIdentity | undefined> {
  if (tls === undefined) return undefined;
  return validateIdentity(await readIdentityTexts(tls), {
    nowMs: systemRuntime.wallClock(),
    nodeId: node.nodeId,
    addresses: [...node.listen, ...(node.advertise ?? [])],
  });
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
 * The key that the cluster should pin for this node. A node without any TLS address cannot present one.
 *
 * @returns a node option with the SHA-256 of the SubjectPublicKeyInfo
 */
export function pinOption(
  { listen, advertise = [] }: ClusterNodeConfig,
  identity: ServerIdentity | undefined,
): { readonly spkiPin?: Uint8Array } {
  const isPlain = [...listen, ...advertise].every((address) => address.startsWith('ws:'));
  if (identity === undefined || isPlain) return {};
  return { spkiPin: Uint8Array.from(Buffer.from(identity.certificate.spkiPin, 'hex')) };
}

/** Starts reloading renewed certificates into all transports of a running node. */
export function startCertificateReloader(
  { files, pollMs, identity }: { readonly files: TlsFiles; readonly pollMs: number; readonly identity: ServerIdentity },
  node: ClusterNode,
  transports: readonly Pick<CertifiedTransport, 'reloadTls'>[],
  logger: Logger,
): CertificateReloader {
  const record = (): NodeRecord => ({
    nodeId: node.nodeId,
    spkiPins: node.topology().nodes.get(node.nodeId)?.spkiPins ?? [],
  });
  const hosts = hostsNotNamed(identity.certificate, node.addresses);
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
  const reloader = new CertificateReloader({
    runtime: systemRuntime,
    logger,
    identity,
    read: () => readIdentityTexts(files),
    record,
    apply: (tls) => {
      for (const transport of transports) transport.reloadTls(tls);
    },
    pollMs,
    addresses: [...node.listening, ...node.addresses],
  });
  node.watchMetadata(() => reloader.recordChanged());
  reloader.recordChanged();
  return reloader;
}
