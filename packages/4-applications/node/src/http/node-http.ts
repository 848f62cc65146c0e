import { inspect } from 'node:util';
import type { ClusterNode, MetricFamily, Readiness } from '@flotilla/cluster';
import { systemRuntime } from '@flotilla/runtime/system';
import { isRemoved } from '../lifecycle/removed-member.js';
import type { Logger } from '../log/logger.js';
import type { OpenNode } from '../server/open-node.js';
import { checkAddress } from '../server/preconditions.js';
import { statusOf } from '../server/readiness.js';
import type { ServerConfig } from '../server/server-config.js';
import type { ApiListener } from './api-listener.js';
import { backupMetric, healthMetric } from './host-status.js';
import { parseHttpAddress } from './http-address.js';
import { type HttpEndpoint, type HttpSource, startHttp } from './http-server.js';
import { DiskSpace, nodeMetrics } from './node-metrics.js';
import { publicReadiness, WITHHELD } from './public-status.js';

/** HTTP answers before the node is open. */
interface StartingServer {
  open(): OpenNode | undefined;
  readiness(): Readiness;
}

/**
 * Serves the health checks, metrics, status and console of a node at `config.http`.
 *
 * @param moreMetrics Additional metrics for `/metrics`
 * @throws {FlotillaError} InvalidConfig, AddressInUse
 */
export async function startNodeHttp(
  config: ServerConfig,
  server: StartingServer,
  logger: Logger,
  moreMetrics: () => readonly MetricFamily[] = () => [],
  api?: ApiListener,
): Promise<HttpEndpoint> {
  const { hostname, port } = parseHttpAddress(config.http);
  const host = hostname.replaceAll(/^\[|\]$/g, '');
  await checkAddress({ key: 'http', address: config.http, host, port: Number(port) });
  const disk = config.dataFolder === '' ? undefined : new DiskSpace(config.dataFolder, systemRuntime);
  const source: HttpSource = {
    livenessProblem: () => livenessProblem(server.open()?.node, config),
    readiness: () => publicReadiness(server.readiness()).checks,
    status: () => {
      const open = server.open();
      return open && statusOf(open);
    },
    metrics: async () => {
      const open = server.open();
      const status = open && statusOf(open);
      const own =
        open && status ? [...(await nodeMetrics(open)), healthMetric(status.health), backupMetric(status)] : [];
      return [...own, ...((await disk?.metrics()) ?? []), ...(api?.metrics() ?? []), ...moreMetrics()];
    },
    failed: (error) => logger.error('http.failed', { route: 'monitoring', cause: inspect(error) }),
  };
  return await startHttp(config.http, config.allowedHosts, source, api);
}

function livenessProblem(node: ClusterNode | undefined, config: ServerConfig): string | undefined {
  if (node === undefined || (config.rejoinAfterRemoval && isRemoved(node))) return undefined;
  return node.lifecycle.phase === 'failed' ? `the node failed: ${WITHHELD}` : undefined;
}
