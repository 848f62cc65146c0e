import { FlotillaError } from '@flotilla/errors';
import type { Catalog } from '@flotilla/storage';
import { NodeCatalog } from '../bootstrap/node-catalog.js';
import type { HeldGroup } from '../membership/group-host.js';

/**
 * The catalog of a node without a cluster: it lists the groups, so that a ClusterNode refuses the folder instead of
 * dropping them.
 */
export interface StandaloneCatalog {
  readonly groups: readonly HeldGroup[];
  save(groups: readonly HeldGroup[]): Promise<void>;
}

/** @throws InvalidConfig if the folder belongs to a ClusterNode; StorageCorrupt, IncompatibleVersion */
export async function loadStandaloneCatalog(catalog: Catalog): Promise<StandaloneCatalog> {
  const node = new NodeCatalog(catalog);
  const { clusterId, groups } = await node.load();
  if (clusterId === undefined) return { groups, save: (held) => node.saveGroups(held) };
  const reason = `the folder belongs to a node of cluster ${clusterId}; open it with ClusterNode`;
  throw new FlotillaError('InvalidConfig', { message: `storage: ${reason}`, details: { key: 'storage', reason } });
}
