import { type BackupsReport, MachineBackups, type MemberSource } from '@flotilla/backups/internal';
import type { OpenTelemetry } from '@flotilla/client';
import type { ClusterEvent, ClusterNode, GroupObserver, ReplaceRebalancerParts, StateMachine } from '@flotilla/cluster';
import { type Gateway, startGateway } from '@flotilla/gateway';
import type { KvGroups } from '@flotilla/kv';
import { type KvEndpoint, startKvNode } from '@flotilla/kv/endpoint';
import { DEFAULT_HISTORY_POLICY } from '@flotilla/kv/internal/endpoint';
import type { ProgramDeploys } from '@flotilla/machine/internal';
import type { HostMemory } from '@flotilla/runtime';
import { systemRuntime } from '@flotilla/runtime/system';
import type { SnapshotStore } from '@flotilla/storage';
import { parseAddress } from '@flotilla/transport/internal/multiplex';
import type { PageHttp } from '@flotilla/transport-ws/internal';
import { BACKUP_TOOLS } from '../backups/backup-tools.js';
import { droppedStatus, hostBackupsOf } from '../backups/host-backups.js';
import { type MemberBackups, startBackups } from '../backups/member-backups.js';
import { openSpoolFile } from '../backups/spool-file.js';
import type { CertificateReloader, CertificateStatus } from '../certificates/certificate-reloader.js';
import type { ServerLifecycle } from '../lifecycle/server-lifecycle.js';
import { EventLog } from '../log/event-log.js';
import { processName } from '../process-name.js';
import { withKnownSizes } from '../tenants/known-sizes.js';
import type { MemberDatabases } from '../tenants/member-databases.js';
import type { MemberFiles } from '../tenants/member-files.js';
import { VERSION } from '../version.js';
import {
  givenMemory,
  logQuota,
  logUnknownMemory,
  memoryStatus,
  type MemoryStatus,
  watchProcessMemory,
} from './data-memory.js';
import { clientConnectionsOf } from './connection-limits.js';
import { claimFolder } from './folder-kind.js';
import type { DiskStatus, FolderWatch } from './folder-watch.js';
import { openResources } from './open-resources.js';
import { checkAddress } from './preconditions.js';
import { builtInAddresses, type ServerConfig } from './server-config.js';
import { certifiedIdError, pinOption, startCertificateReloader, withCertifiedId } from './tls.js';

/** The fields that the server process adds to the node's status. */
export interface HostStatus {
  readonly pid: number;
  readonly version: string;
  /** Address of the HTTP server. */
  readonly http: string;
  /** Absolute path; empty if the program has given the storage. */
  readonly dataFolder: string;
  /** Describes the loss of the data folder; null while it exists. */
  readonly dataFolderProblem: string | null;
  /** Null if it cannot be measured. */
  readonly disk: DiskStatus | null;
  readonly uptimeMs: number;
  /** Time in which its thread was not idle; null if the runtime does not measure it. */
  readonly busyMs: number | null;
  /** The certificate that it shows; null without TLS. */
  readonly certificate: CertificateStatus | null;
  readonly memory: MemoryStatus;
  /** Only with automatic backups. */
  readonly backups?: BackupsReport;
}

/** What a program adds to the server inside it. */
export interface ProgramParts {
  /** The stores of the groups (default: plain key-value stores). */
  readonly groups?: KvGroups;
  /** Makes a state machine over bytes for each group, in the place of a store. */
  readonly stateMachine?: () => StateMachine;
  readonly databases?: MemberDatabases | undefined;
  /** Only for a program with typed machines or databases. */
  readonly deploys?: ProgramDeploys;
  readonly observers?: readonly GroupObserver[];
  readonly rebalancerParts?: ReplaceRebalancerParts | undefined;
  readonly onEvent?: ((event: ClusterEvent) => void) | undefined;
  /** At a stop, finishes the program's work on this server, such as effects. It must end when the signal aborts. */
  readonly drain?: (graceEnded: AbortSignal) => Promise<void>;
  /** For the server's own client. */
  readonly openTelemetry?: OpenTelemetry | undefined;
  /** Runs at a stop when the program's calls have ended, while this server still leads. */
  readonly beforeHandOver?: () => Promise<void>;
}

/** The process around a node. */
export interface HostProcess extends ProgramParts {
  readonly groups: KvGroups;
  readonly files: MemberFiles;
  readonly lifecycle: ServerLifecycle;
  /** By `systemRuntime.now()`. */
  readonly startedAt: number;
  /** The address of its HTTP server; empty if it has none. */
  readonly http: string;
  readonly pageHttp: PageHttp;
}

/** A listening node, with its key-value endpoint and the watchers of its certificates and folder. */
export interface OpenNode extends AsyncDisposable {
  readonly files: MemberFiles;
  readonly deploys: ProgramDeploys | undefined;
  readonly node: ClusterNode;
  /** Undefined without TLS. */
  readonly reloader: CertificateReloader | undefined;
  readonly groups: KvGroups;
  readonly folder: FolderWatch | undefined;
  readonly endpoint: KvEndpoint;
  /** Has the server's own client. */
  readonly gateway: Gateway;
  readonly backups: MemberBackups | undefined;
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
  const { lifecycle, startedAt, http, groups, stateMachine, files, observers = [] } = around;
  const { logger, runtime } = lifecycle;
  for (const address of builtInAddresses(config, config.node.listen)) {
    const { host, port = 0 } = parseAddress(address);
    await checkAddress({ key: 'listen', address, host, port });
  }
  await using stack = new AsyncDisposableStack();
  const resources = stack.use(await openResources(config, lifecycle, around.pageHttp));
  const { identity, transports, storage, folder } = resources;
  if (stateMachine === undefined) stack.use(await files.open(storage.catalog));
  else await claimFolder(storage.catalog, 'bytes');
  const { quotaBytes } = config;
  const outgrown = quotaBytes === 0 ? new Promise<never>(() => undefined) : outgrownHeap(groups);
  if (quotaBytes !== 0 && stateMachine === undefined) stack.use(watchProcessMemory(groups));
  const acceptedBy = new Set<number>();
  let backups: MemberBackups | undefined;
  let source: MemberSource | undefined;
  const machines =
    stateMachine &&
    new MachineBackups({ runtime, tools: BACKUP_TOOLS, openSpool: () => openSpoolFile(config.dataFolder) });
  const hostStatus = (): Readonly<Record<string, unknown>> & HostStatus => ({
    pid: process.pid,
    version: VERSION,
    http,
    dataFolder: config.dataFolder,
    dataFolderProblem: folder?.problem ?? null,
    disk: folder?.disk ?? null,
    uptimeMs: Math.round(systemRuntime.now() - startedAt),
    busyMs: systemRuntime.busyMs?.() || null,
    certificate: reloader?.status() ?? null,
    memory: memoryStatus(groups),
    ...(backups && { backups: backups.report() }),
    ...(config.backups === undefined && droppedStatus(groups, node.clusterId ?? null, source)),
  });
  // The published options of a node leave these out.
  const unpublished = {
    programNeeds: files,
    rejoinsAfterRemoval: config.rejoinAfterRemoval,
    hostBackups: hostBackupsOf(() => ({ gateway, backups, source }), runtime),
  };
  const events = stack.use(new EventLog(logger, runtime));
  const { node, endpoint }: Pick<OpenNode, 'node' | 'endpoint'> = stack.use(
    await startKvNode({
      config: withCertifiedId(config.node, identity),
      transports,
      ...pinOption(config, identity),
      storage: withKnownSizes(storage, files),
      ...unpublished,
      runtime: { ...runtime, memory: givenHostMemory },
      groups,
      ...(stateMachine && { stateMachine, adminOnly: true }),
      ...(machines && { metadataStateMachine: () => machines.newRecordMachine() }),
      observers,
      ...(around.rebalancerParts && { rebalancerParts: around.rebalancerParts }),
      onEvent: (event) => {
        if (event.name === 'peer.connected') acceptedBy.add(event.peer);
        events.log(event);
        around.onEvent?.(event);
      },
      hostStatus,
      clientConnectionsMax: clientConnectionsOf(config),
      visitorQuotaBytes: config.visitorQuotaBytes,
      history: {
        bytes: config.historyBytes ?? DEFAULT_HISTORY_POLICY.bytes,
        versions: config.historyVersions ?? DEFAULT_HISTORY_POLICY.versions,
      },
      ...(quotaBytes === undefined ? {} : { quotaBytes }),
    }).catch((error: unknown) => {
      throw certifiedIdError(error, config.node, identity);
    }),
  );
  if (machines !== undefined) source = stack.use(machines.serve(node));
  const gateway: Gateway = stack.use(
    startGateway({
      node,
      endpoint,
      runtime,
      transports,
      openTelemetry: around.openTelemetry,
      lockHolder: processName(),
      log: (event, fields) => logger.warn(event, fields),
    }),
  );
  const reloader: CertificateReloader | undefined = startCertificateReloader(config, resources, node, logger);
  if (reloader !== undefined) stack.use(reloader);
  logQuota(groups, logger);
  if (quotaBytes === undefined) logUnknownMemory(systemRuntime.memory?.(), logger);
  if (config.backups !== undefined)
    backups = stack.use(startBackups(config.backups, { node, gateway, files, source }, lifecycle));
  const kept = stack.move();
  const { snapshots } = storage;
  return {
    files,
    deploys: around.deploys,
    backups,
    node,
    reloader,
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
