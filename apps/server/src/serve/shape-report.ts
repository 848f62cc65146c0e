import type { ClusterNode } from '@flotilla/cluster';
import type { Logger } from '../log/logger.js';
import type { ServeConfig } from './node-config.js';

const NOTES = {
  numGroups: 'fixed when the cluster was founded',
  replicationFactor: 'only used to found a cluster; "flotilla replication-factor COUNT" changes it',
} as const;

/** Warns once the node is ready if a setting that only founds a cluster differs from what its cluster has. */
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
        note: NOTES[setting],
      });
    }
  };
  // A node that fails or stops says so elsewhere.
  node.whenReady().then(report, () => undefined);
}
