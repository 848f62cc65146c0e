import { toHex } from '@flotilla/bytes';
import type { Runtime } from '@flotilla/runtime';
import type { Catalog } from '@flotilla/storage';
import { FOLDER_ID_BYTES, HostCatalog, type StandaloneMember } from '../catalog/host-catalog.js';
import { refuseOption } from '../options/option-checks.js';
import { MemberFolders } from './member-folders.js';
import { ReplicaList } from './replica-list.js';

/** The catalog of a node without a cluster. */
export interface StandaloneCatalog {
  /** A ClusterNode refuses a folder that lists groups, instead of dropping them. */
  readonly replicas: ReplicaList;
  readonly folders: MemberFolders;
}

/** The node that opens a folder. */
export interface FolderClaim {
  readonly id: number;
  /** Undefined: none was configured. */
  readonly clusterId: string | undefined;
  /** For a RaftNode: its one group, and that group's members in ascending order. */
  readonly only?: { readonly group: number; readonly founders: readonly number[] };
}

/**
 * Reads a folder's catalog, and records its owner. A folder of an earlier release has no owner, and goes to the first
 * node that opens it.
 *
 * @throws InvalidConfig if the folder belongs to a ClusterNode, to another member or to another group; StorageCorrupt,
 * StorageFailed, IncompatibleVersion
 */
export async function claimFolder(stored: Catalog, claim: FolderClaim, runtime: Runtime): Promise<StandaloneCatalog> {
  const { id, clusterId, only } = claim;
  const catalog = new HostCatalog(stored);
  const record = await catalog.load();
  if (record.clusterId !== undefined) {
    refuseOption('storage', `the folder belongs to a node of cluster ${record.clusterId}; open it with ClusterNode`);
  }
  const replicas = new ReplicaList(record.groups, (held) => catalog.saveGroups(held));
  const known = record.standalone;
  if (known !== undefined) checkOwner(known, claim);
  if (only !== undefined) checkFounders(replicas, only);
  const folders = known?.folders ?? new Map([[id, toHex(runtime.randomBytes(FOLDER_ID_BYTES))]]);
  const save = (all: ReadonlyMap<number, string>): Promise<void> =>
    catalog.saveStandalone({ id, clusterId, folders: all });
  if (known === undefined || known.clusterId !== clusterId) await save(folders);
  if (only !== undefined) await replicas.add(only.group, only.founders, () => undefined);
  return { replicas, folders: new MemberFolders(id, folders, save) };
}

function checkOwner(known: StandaloneMember, { id, clusterId }: FolderClaim): void {
  if (known.id !== id) {
    refuseOption(
      'id',
      `the folder belongs to member ${known.id}, not to member ${id}. Each member needs its own folder`,
    );
  }
  if (known.clusterId !== undefined && known.clusterId !== clusterId) {
    refuseOption('clusterId', `the folder belongs to cluster ${known.clusterId}, and ${clusterId ?? 'none'} was given`);
  }
}

/**
 * Refuses other members: their quorum need not include a node that has the acknowledged commands (thesis, section 4.1).
 */
function checkFounders(replicas: ReplicaList, { group, founders }: NonNullable<FolderClaim['only']>): void {
  for (const held of replicas.all) {
    if (held.group !== group || held.founders === undefined) {
      refuseOption('storage', 'the folder belongs to a MultiRaft node; nothing was changed');
    }
    if (held.founders.join() === founders.join()) continue;
    refuseOption(
      'members',
      `the folder belongs to a group with the members ${held.founders.join(', ')}, and ${founders.join(', ')} were ` +
        'given. Other members would lose acknowledged commands. Give the same ids as before (addresses may change), or ' +
        'found a new group with empty folders',
    );
  }
}
