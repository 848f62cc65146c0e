import { inspect } from 'node:util';
import type { ClusterNode, MetricFamily, ReadinessCheck } from '@flotilla/cluster';
import { machineStatus } from '@flotilla/kv/internal/endpoint';
import { systemRuntime } from '@flotilla/runtime/system';
import type { Logger } from '../log/logger.js';
import { memoryCheck } from '../server/data-memory.js';
import { isRemoved, type OpenNode } from '../server/open-node.js';
import { checkAddress } from '../server/preconditions.js';
import type { ServerConfig } from '../server/server-config.js';
import type { ApiListener } from './api-listener.js';
import { healthCheck, healthMetric, ownHealth, type ServerStatus } from './host-status.js';
import { parseHttpAddress } from './http-address.js';
import { type HttpEndpoint, type HttpSource, startHttp } from './http-server.js';
import { DiskSpace, nodeMetrics } from './node-metrics.js';

/** How far a server has started. HTTP answers before the node is open. */
export interface StartProgress {
  open?: OpenNode;
  /** Why the last attempt to open the node failed. */
  waitingFor?: string | undefined;
}

/**
 * Serves the health checks, metrics, status and console of a node at `config.http`.
 *
 * @param moreMetrics Additional metrics for `/metrics`
 * @throws {FlotillaError} InvalidConfig, AddressInUse
 */
export async function startNodeHttp(
  config: ServerConfig,
  progress: Readonly<StartProgress>,
  logger: Logger,
  moreMetrics: () => readonly MetricFamily[] = () => [],
  api?: ApiListener,
): Promise<HttpEndpoint> {
  const { hostname, port } = parseHttpAddress(config.http);
  const host = hostname.replaceAll(/^\[|\]$/g, '');
  await checkAddress({ key: 'http', address: config.http, host, port: Number(port) });
  const disk = new DiskSpace(config.dataFolder, systemRuntime);
  const source: HttpSource = {
    livenessProblem: () => progress.open && livenessProblem(progress.open.node, config),
    readiness: () => (progress.open === undefined ? [starting(progress.waitingFor)] : readiness(progress.open)),
    status: () => progress.open && statusOf(progress.open),
    metrics: async () => {
      const { open } = progress;
      const own = open === undefined ? [] : [...(await nodeMetrics(open)), healthMetric(statusOf(open).health)];
      return [...own, ...(await disk.metrics()), ...(api?.metrics() ?? []), ...moreMetrics()];
    },
    failed: (error) => logger.error('http.failed', { route: 'monitoring', cause: inspect(error) }),
  };
  return await startHttp(config.http, config.allowedHosts, source, api);
}

function statusOf(open: OpenNode): ServerStatus {
  const status = { ...open.node.status(), ...machineStatus(open.groups), ...open.hostStatus() };
  return { ...status, health: ownHealth(status) };
}

function livenessProblem(node: ClusterNode, config: ServerConfig): string | undefined {
  if (config.rejoinAfterRemoval && isRemoved(node)) return undefined;
  const { lifecycle } = node;
  return lifecycle.phase === 'failed' ? `the node failed: ${lifecycle.reason}` : undefined;
}

function readiness(open: OpenNode): readonly ReadinessCheck[] {
  const { node, groups, folder } = open;
  return [...node.readiness(), memoryCheck(groups), folder.check(), healthCheck(statusOf(open).health)];
}

function starting(waitingFor: string | undefined): ReadinessCheck {
  return { name: 'lifecycle', ok: false, detail: waitingFor === undefined ? 'starting' : `waiting: ${waitingFor}` };
}
