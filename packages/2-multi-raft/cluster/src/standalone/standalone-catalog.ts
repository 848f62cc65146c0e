import { toHex } from '@flotilla/bytes/internal';
import { isFlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import type { Catalog } from '@flotilla/storage';
import { FOLDER_ID_BYTES, HostCatalog, type HostRecord, type StandaloneMember } from '../host/catalog/host-catalog.js';
import { NO_STARTS, type StartRecord, withStart } from '../host/catalog/known-starts.js';
import { refuseOption } from '../host/options/option-checks.js';
import { MemberFolders } from './member-folders.js';
import { ReplicaList } from './replica-list.js';

/** The catalog of a node without a cluster. */
export interface StandaloneCatalog {
  readonly catalog: HostCatalog;
  /** A ClusterNode refuses a folder that lists groups, instead of dropping them. */
  readonly replicas: ReplicaList;
  readonly folders: MemberFolders;
  /** With this start. */
  readonly starts: StartRecord;
}

/** The node that opens a folder. */
export interface FolderClaim {
  readonly id: number;
  /** Undefined: none was configured. */
  readonly clusterId: string | undefined;
}

/** A folder that was read, and not changed yet. */
export interface UnclaimedFolder {
  readonly record: HostRecord;
  /** Records the owner. A folder of an earlier release has none, and goes to the first node that claims it. */
  readonly claim: () => Promise<StandaloneCatalog>;
}

/**
 * Reads a folder's catalog.
 *
 * @throws InvalidConfig if the folder belongs to a ClusterNode, to another member or to another cluster;
 * StorageCorrupt, StorageFailed, IncompatibleVersion
 */
export async function readFolder(stored: Catalog, owner: FolderClaim, runtime: Runtime): Promise<UnclaimedFolder> {
  const { id, clusterId } = owner;
  const catalog = new HostCatalog(stored);
  const record = await catalog.load();
  if (record.clusterId !== undefined) {
    refuseOption(
      'storage',
      `the folder belongs to a node of cluster ${record.clusterId}, such as a server or a member of a typed machine; open it as before, or with ClusterNode`,
    );
  }
  const known = record.standalone;
  if (known !== undefined) checkOwner(known, owner);
  const claim = async (): Promise<StandaloneCatalog> => {
    const folders = known?.folders ?? new Map([[id, toHex(runtime.randomBytes(FOLDER_ID_BYTES))]]);
    const save = (all: ReadonlyMap<number, string>): Promise<void> =>
      catalog.saveStandalone({ id, clusterId, folders: all });
    if (known === undefined || known.clusterId !== clusterId) await save(folders);
    const replicas = new ReplicaList(record.groups, (held) => catalog.saveGroups(held));
    const starts = await saveStart(catalog, withStart(record, runtime.wallClock()));
    return { catalog, replicas, folders: new MemberFolders(id, folders, save), starts };
  };
  return { record, claim };
}

/** A node starts on a full disk too. Its peers must then not hear of a start that its folder lacks. */
async function saveStart(catalog: HostCatalog, starts: StartRecord): Promise<StartRecord> {
  try {
    await catalog.saveStarts(starts);
    return starts;
  } catch (error) {
    if (isFlotillaError(error, 'StorageFull')) return NO_STARTS;
    throw error;
  }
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
