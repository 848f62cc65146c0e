import type { ClusterEvent, ClusterNode, GroupObserver, ReplaceRebalancerParts, StateMachine } from '@flotilla/cluster';
import { type Gateway, startGateway } from '@flotilla/gateway';
import type { KvGroups } from '@flotilla/kv';
import { type KvEndpoint, startKvNode } from '@flotilla/kv/endpoint';
import { groupsWithSessions } from '@flotilla/kv/internal/endpoint';
import type { HostMemory } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { SnapshotStore } from '@flotilla/storage';
import { openNodeStorage } from '@flotilla/storage-node';
import type { Transport } from '@flotilla/transport';
import { parseAddress } from '@flotilla/transport/internal/multiplex';
import type { PageHttp } from '@flotilla/transport-ws/internal';
import type { CertificateReloader, CertificateStatus } from '../certificates/certificate-reloader.js';
import { CertificateProofVerifier } from '../certificates/proof-verifier.js';
import { CleanupStack } from '../cleanup-stack.js';
import { denoHere } from '../deno/deno.js';
import { type Logger, logTransportEvent } from '../log/logger.js';
import { transportsOf } from '../transports/transports.js';
import { type TransportSettings, webSocketTransportOf } from '../transports/web-socket.js';
import { VERSION } from '../version.js';
import { givenMemory, logQuota, logUnknownMemory, memoryStatus, type MemoryStatus } from './data-memory.js';
import { claimForBytes, requireStores } from './folder-kind.js';
import { FolderWatch } from './folder-watch.js';
import { checkAddress, checkDataFolder, checkMount } from './preconditions.js';
import type { ServerConfig } from './server-config.js';
import { certifiedIdError, pinOption, readServerIdentity, startCertificateReloader, withCertifiedId } from './tls.js';

/** The fields that the server process adds to the node's status. */
export interface HostStatus {
  readonly pid: number;
  readonly version: string;
  /** Address of the HTTP server. */
  readonly http: string;
  /** Absolute path. */
  readonly dataFolder: string;
  /** Describes the loss of the data folder; null while it exists. */
  readonly dataFolderProblem: string | null;
  readonly uptimeMs: number;
  /** Time in which its thread was not idle; null if the runtime does not measure it. */
  readonly busyMs: number | null;
  /** The certificate that it shows; null without TLS. */
  readonly certificate: CertificateStatus | null;
  readonly memory: MemoryStatus;
}

/** What a program adds to the server inside it. */
export interface ProgramParts {
  /** The stores of the groups (default: plain key-value stores). */
  readonly groups?: KvGroups;
  /** Makes a state machine over bytes for each group, in the place of a store. */
  readonly stateMachine?: () => StateMachine;
  readonly observers?: readonly GroupObserver[];
  readonly rebalancerParts?: ReplaceRebalancerParts | undefined;
}

/** The process around a node. */
export interface HostProcess extends ProgramParts {
  readonly logger: Logger;
  /** By `systemRuntime.now()`. */
  readonly startedAt: number;
  /** The address of its HTTP server; empty if it has none. */
  readonly http: string;
  readonly pageHttp: PageHttp;
}

/** A listening node, with its key-value endpoint and the watchers of its certificates and folder. */
export interface OpenNode extends AsyncDisposable {
  readonly node: ClusterNode;
  /** Undefined without TLS. */
  readonly reloader: CertificateReloader | undefined;
  /** They belong to the node, and get its renewed certificates. */
  readonly transports: readonly Transport[];
  readonly groups: KvGroups;
  readonly folder: FolderWatch;
  readonly endpoint: KvEndpoint;
  /** Has the server's own client. */
  readonly gateway: Gateway;
  readonly snapshots: SnapshotStore;
  /** Resolves with the memory of the process once the data outgrows its heap. */
  readonly outgrown: Promise<HostMemory>;
  /** The peers that have accepted this node as a member since its start. */
  readonly acceptedBy: ReadonlySet<number>;
  readonly hostStatus: () => HostStatus;
}

/**
 * Opens the data folder, transports, node and key-value endpoint. Checks preconditions before it writes anything.
 * Closes all of them if a later step fails.
 *
 * @throws {FlotillaError} StorageLocked, StorageCorrupt, StorageFailed, StorageFull, InvalidConfig, AddressInUse,
 * IncompatibleVersion
 */
export async function openNode(config: ServerConfig, around: HostProcess): Promise<OpenNode> {
  const { logger, startedAt, http, groups = groupsWithSessions(), stateMachine, observers = [] } = around;
  // First, since certificates may be on that disk, too.
  if (config.dataMount !== undefined) await checkMount(config.dataMount);
  const identity = await readServerIdentity(config);
  // On Deno this check would need more permissions than the server, so opening the storage reports the problem.
  if (denoHere() === undefined) await checkDataFolder(config.dataFolder);
  const { spiffe } = config;
  const { advertise, listen } = config.node;
  for (const address of listen) {
    const { host, port = 0 } = parseAddress(address);
    await checkAddress({ key: 'listen', address, host, port });
  }
  await using stack = new CleanupStack();
  const proofs =
    identity === undefined
      ? undefined
      : new CertificateProofVerifier({
          tls: identity.tls,
          addresses: () => advertise ?? listen,
          wallClock: () => systemRuntime.wallClock(),
          spiffe,
        });
  const settings: TransportSettings = {
    tls: identity?.tls,
    proofs,
    listenPages: config.listenPages,
    pageHttp: around.pageHttp,
    allowPlain: config.allowPlain,
    allowedOrigins: config.allowedOrigins,
    observe: (event) => logTransportEvent(logger, event),
    warn: (text) => logger.warn('transport.insecure', { note: text }),
  };
  const transports = spiffe === undefined ? transportsOf(settings) : [webSocketTransportOf(settings, spiffe)];
  for (const transport of transports) stack.use(transport);
  const storage = stack.use(
    await openNodeStorage({ folder: config.dataFolder, runtime: systemRuntime, blockingWrites: config.blockingWrites }),
  );
  await (stateMachine === undefined ? requireStores : claimForBytes)(storage.catalog);
  const folder = stack.use(new FolderWatch(config.dataFolder, systemRuntime, logger));
  const { quotaBytes } = config;
  const outgrown = quotaBytes === 0 ? new Promise<never>(() => undefined) : outgrownHeap(groups);
  const acceptedBy = new Set<number>();
  let reloader: CertificateReloader | undefined;
  const hostStatus = (): Readonly<Record<string, unknown>> & HostStatus => ({
    pid: process.pid,
    version: VERSION,
    http,
    dataFolder: config.dataFolder,
    dataFolderProblem: folder.problem ?? null,
    uptimeMs: Math.round(systemRuntime.now() - startedAt),
    busyMs: systemRuntime.busyMs?.() || null,
    certificate: reloader?.status() ?? null,
    memory: memoryStatus(groups),
  });
  const { node, endpoint } = stack.use(
    await startKvNode({
      config: withCertifiedId(config.node, identity),
      transports,
      ...pinOption(config, identity),
      storage,
      runtime: { ...systemRuntime, memory: givenHostMemory },
      groups,
      ...(stateMachine && { stateMachine, adminOnly: true }),
      observers,
      ...(around.rebalancerParts && { rebalancerParts: around.rebalancerParts }),
      onEvent: (event) => {
        if (event.name === 'peer.connected') acceptedBy.add(event.peer);
        logEvent(logger, event);
      },
      hostStatus,
      visitorQuotaBytes: config.visitorQuotaBytes,
      ...(quotaBytes === undefined ? {} : { quotaBytes }),
    }).catch((error: unknown) => {
      throw certifiedIdError(error, config.node, identity);
    }),
  );
  const gateway = stack.use(
    startGateway({
      node,
      endpoint,
      runtime: systemRuntime,
      transports,
      log: (event, fields) => logger.warn(event, fields),
    }),
  );
  if (identity !== undefined && config.tls !== undefined) {
    const files = { files: config.tls, pollMs: config.tlsReloadMs, identity, spiffe };
    reloader = stack.use(
      startCertificateReloader(files, node, [...transports, ...(proofs === undefined ? [] : [proofs])], logger),
    );
  }
  logQuota(groups, logger);
  if (quotaBytes === undefined) logUnknownMemory(systemRuntime.memory?.(), logger);
  const kept = stack.move();
  const { snapshots } = storage;
  return {
    node,
    reloader,
    transports,
    groups,
    folder,
    endpoint,
    gateway,
    snapshots,
    outgrown,
    acceptedBy,
    hostStatus,
    [Symbol.asyncDispose]: () => kept[Symbol.asyncDispose](),
  };
}

/** Whether the node failed because it was removed. Only the message distinguishes that from a wiped or copied disk. */
export function isRemoved({ lifecycle }: ClusterNode): boolean {
  return lifecycle.phase === 'failed' && lifecycle.reason.includes('was taken out of the cluster');
}

/** The memory from which the quota follows. */
function givenHostMemory(): HostMemory | undefined {
  const memory = systemRuntime.memory?.();
  return memory === undefined ? undefined : givenMemory(memory);
}

function outgrownHeap({ quota }: KvGroups): Promise<HostMemory> {
  return new Promise((resolve) => {
    const memory = systemRuntime.memory?.();
    if (memory === undefined) return;
    const now = (): HostMemory => systemRuntime.memory?.() ?? memory;
    quota.guardHeap(now, () => resolve(now()));
  });
}

/** Events that are logged as warnings. */
const WARNING_EVENTS: ReadonlySet<string> = new Set<ClusterEvent['name']>([
  'group.stopped',
  'repair.deferred',
  'catalog.save_failed',
  'snapshot.failed',
  'peer.refused',
  'join.attempt_failed',
  'founding.waiting',
  'epoch.persist_failed',
  'storage.full',
]);

function logEvent(logger: Logger, { name, ...fields }: ClusterEvent): void {
  if (WARNING_EVENTS.has(name)) logger.warn(name, fields);
  else logger.info(name, fields);
}
