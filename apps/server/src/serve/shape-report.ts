import type { ClusterNode } from '@flotilla/cluster';
import type { Logger } from '@flotilla/node/internal';
import type { ServeConfig } from '@flotilla/node/internal/server';
import { METADATA_GROUP, parentOf } from '@flotilla/routing';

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
    const routing = node.routing();
    const founded = [...routing.groups.keys()].filter(
      (group) => group !== METADATA_GROUP && parentOf(routing, group) === undefined,
    );
    const cluster = { numGroups: founded.length, replicationFactor: node.status().replicationFactor };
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
