import type { ClusterNode, MetricFamily, ReadinessCheck } from '@flotilla/cluster';
import type { FlotillaError } from '@flotilla/errors';
import { toFlotillaError } from '@flotilla/errors/internal';
import type { QuotaUse } from '@flotilla/kv';
import { CleanupStack, type Logger, VERSION } from '@flotilla/node/internal';
import {
  checkAddress,
  memoryCheck,
  type OpenNode,
  openNode,
  type ServerConfig,
  validateConfig,
} from '@flotilla/node/internal/server';
import { systemRuntime } from '@flotilla/runtime/system';
import { parseHttpAddress } from '../http/http-address.js';
import { isLoopbackUrl, startHttp } from '../http/http-server.js';
import { keepHeapHeadroom } from './heap-headroom.js';
import { releaseHeapAfterDeletes } from './heap-release.js';
import { healthCheck, healthMetric, ownHealth, type ServerStatus } from './host-status.js';
import { startWithLargerHeap } from './larger-heap.js';
import { DiskSpace, nodeMetrics } from './node-metrics.js';
import { afterRemoval, isRemoved } from './removed-member.js';
import { retryStartup } from './retry-startup.js';
import { checkOwnSeeds, warnOfIgnoredSettings } from './startup-checks.js';

/** A running server. */
export interface Server {
  /** Resolves to the error if the node fails, or to `rejoin` if it is to start again as a new member. */
  readonly failed: Promise<FlotillaError | 'rejoin'>;
  /** Reloads the certificates now, if the server has any. Never rejects. */
  reloadCertificates(): Promise<void>;
  /** Hands over leadership, then stops. */
  stop(): Promise<void>;
}

/** Options for `startServer`. */
export interface StartOptions {
  readonly logger: Logger;
  /** Ends a start that waits for something, with its reason. */
  readonly signal: AbortSignal;
  /** Additional metrics for `/metrics`. */
  readonly metrics: () => readonly MetricFamily[];
  /** Resolves when pending log lines are written, or the output is not being read. */
  readonly flush: () => Promise<unknown>;
}

/** Leadership is handed over within this time, or not at all (ms). */
const HANDOVER_MS = 5_000;

/**
 * Starts a server: HTTP first, so that health checks are answered whatever the rest waits for; then data folder,
 * transports, node and key-value endpoint. What was opened is closed again when a later step fails.
 *
 * @throws {FlotillaError} StorageLocked, StorageCorrupt, StorageFailed, InvalidConfig, AddressInUse,
 * IncompatibleVersion
 */
export async function startServer(
  config: ServerConfig,
  { logger, signal, metrics, flush }: StartOptions,
): Promise<Server> {
  const startedAt = systemRuntime.now();
  // Validate the configuration before opening anything.
  const httpUrl = parseHttpAddress(config.http);
  validateConfig(config);
  if (!isLoopbackUrl(config.http))
    logger.warn('http.not_loopback', {
      address: config.http,
      note: 'anybody who can reach it can read status and metrics',
    });

  const state: { open?: OpenNode; waitingFor?: string | undefined } = {};
  const statusOf = (open: OpenNode): ServerStatus => {
    const status = { ...open.node.status(), ...open.hostStatus() };
    return { ...status, health: ownHealth(status) };
  };
  const disk = new DiskSpace(config.dataFolder, systemRuntime);
  const wait = {
    runtime: systemRuntime,
    logger,
    signal,
    waitingFor: (reason: string | undefined) => {
      state.waitingFor = reason;
    },
  };
  await using stack = new CleanupStack();
  const quotaUses = (): readonly QuotaUse[] => state.open?.groups.quota.uses ?? [];
  stack.use(keepHeapHeadroom(systemRuntime, quotaUses));
  stack.use(releaseHeapAfterDeletes(systemRuntime, quotaUses));
  const http = await retryStartup(async () => {
    const host = httpUrl.hostname.replaceAll(/^\[|\]$/g, '');
    await checkAddress({ key: 'http', address: config.http, host, port: Number(httpUrl.port) });
    return await startHttp(config.http, config.allowedHosts, {
      livenessProblem: () => (state.open === undefined ? undefined : livenessProblem(state.open.node, config)),
      readiness: () =>
        state.open === undefined
          ? [starting(state.waitingFor)]
          : [...readiness(state.open), healthCheck(statusOf(state.open).health)],
      status: () => (state.open === undefined ? undefined : statusOf(state.open)),
      metrics: async () => [
        ...(state.open === undefined
          ? []
          : [...(await nodeMetrics(state.open)), healthMetric(statusOf(state.open).health)]),
        ...(await disk.metrics()),
        ...metrics(),
      ],
    });
  }, wait);
  stack.defer(() => http.close());
  const open = stack.use(await retryStartup(() => openNode(config, { logger, startedAt, http: http.address }), wait));
  state.open = open;
  const { node, reloader } = open;
  if (node.nodeId === 0) await checkOwnSeeds(config.node.seeds ?? [], [...node.listening, ...node.addresses]);
  logger.info('server.started', {
    version: VERSION,
    pid: process.pid,
    listen: node.listening,
    http: http.address,
    dataFolder: config.dataFolder,
  });
  warnOfIgnoredSettings(config, node, logger);
  const failed = failureOf(node).then(async (error) =>
    config.rejoinAfterRemoval && isRemoved(node) ? await afterRemoval(open, logger) : error,
  );
  const kept = stack.move();
  return {
    failed: Promise.race([failed, open.outgrown.then((memory) => startWithLargerHeap(memory, logger, flush))]),
    reloadCertificates: async () => {
      if (reloader === undefined)
        logger.info('certificate.none', { note: 'SIGHUP reads certificates again; there are none' });
      else await reloader.reload();
    },
    stop: async () => {
      logger.info('server.stopping');
      const { handedOver, kept: stillLed } = await node.handOver({ timeoutMs: HANDOVER_MS });
      logger.info('server.handed_over', { groups: handedOver, stillLed });
      await kept[Symbol.asyncDispose]();
      logger.info('server.stopped');
    },
  };
}

function livenessProblem(node: ClusterNode, config: ServerConfig): string | undefined {
  if (config.rejoinAfterRemoval && isRemoved(node)) return undefined;
  const { lifecycle } = node;
  return lifecycle.phase === 'failed' ? `the node failed: ${lifecycle.reason}` : undefined;
}

function readiness({ node, groups, folder }: OpenNode): readonly ReadinessCheck[] {
  return [...node.readiness(), memoryCheck(groups), folder.check()];
}

function starting(waitingFor: string | undefined): ReadinessCheck {
  return { name: 'lifecycle', ok: false, detail: waitingFor === undefined ? 'starting' : `waiting: ${waitingFor}` };
}

function failureOf(node: ClusterNode): Promise<FlotillaError> {
  return new Promise((resolve) => {
    const check = (): void => {
      // The lifecycle keeps the error itself for those who wait for readiness.
      if (node.lifecycle.phase === 'failed')
        node.whenReady().catch((error: unknown) => resolve(toFlotillaError(error)));
    };
    node.watchLifecycle(check);
    check();
  });
}
