import type { ClusterNode } from '@flotilla/cluster';
import type { Logger } from '../log/logger.js';
import type { ServeConfig } from './node-config.js';

/**
 * Warns once the node is ready if it was given another shape than its cluster has: number of groups and voters are
 * fixed when it is founded.
 */
export function reportShape(
  { node: config, given }: Pick<ServeConfig, 'node' | 'given'>,
  node: Pick<ClusterNode, 'whenReady' | 'status' | 'routing'>,
  logger: Pick<Logger, 'warn'>,
): void {
  const report = (): void => {
    // Group 0 is not a data group.
    const cluster = { numGroups: node.routing().groups.size - 1, replicationFactor: node.status().replicationFactor };
    for (const setting of ['numGroups', 'replicationFactor'] as const) {
      if (!given.has(setting) || config[setting] === cluster[setting]) continue;
      logger.warn('setting.ignored', {
        setting,
        given: config[setting],
        cluster: cluster[setting],
        note: 'fixed when the cluster was founded',
      });
    }
  };
  // A node that fails or stops says so elsewhere.
  node.whenReady().then(report, () => undefined);
}
