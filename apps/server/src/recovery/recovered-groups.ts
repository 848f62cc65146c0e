import { join } from 'node:path';
import type { RecoveryFolders } from '@flotilla/cluster/internal';
import type { KvGroups } from '@flotilla/kv';
import { groupsThatDeferCalls } from '@flotilla/machine/internal';
import { claimFolder, kindOfFolder } from '@flotilla/node/internal';
import type { Catalog } from '@flotilla/storage';
import { nodeDisk } from '@flotilla/storage-node/internal';
import { keepTenantsForRecovery } from '@flotilla/tenants/internal';

interface RecoveredGroups extends AsyncDisposable {
  readonly groups: KvGroups;
  readonly folders: RecoveryFolders | undefined;
}

/** The state machines that can replay the logs of a data folder. @throws InvalidConfig if only its own program can */
export async function groupsIn(dataFolder: string, catalog: Catalog): Promise<RecoveredGroups> {
  const [kind, groups] = [await kindOfFolder(catalog), groupsThatDeferCalls()];
  if (kind !== 'tenants' && kind !== 'databases') {
    await claimFolder(catalog, 'stores');
    return { groups, folders: undefined, [Symbol.asyncDispose]: () => Promise.resolve() };
  }
  const copy = join(dataFolder, 'machines', 'scratch', 'recovery');
  // Only the snapshots that are made from the copies must be durable.
  const disk = nodeDisk(dataFolder, () => Promise.resolve());
  const folders = {
    own: (group: number) => join(dataFolder, 'machines', `group-${group}`),
    async empty(group: number, keepsEarlier: boolean) {
      const folder = join(copy, String(group));
      await disk.removeFolder(keepsEarlier ? folder : copy);
      return folder;
    },
  };
  keepTenantsForRecovery(groups, disk);
  return { groups, folders, [Symbol.asyncDispose]: () => disk.removeFolder(copy) };
}
