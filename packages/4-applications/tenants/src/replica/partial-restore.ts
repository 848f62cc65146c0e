// A partial snapshot lacks the tenants that its receiver has. So its files take their places one by one, and all others
// stay. After a crash in between, the snapshot is restored again.
//
// Nothing here relies on the base that the receiver has named. A file that stays is trusted only if its record is the
// same as before, and is otherwise checked, and fetched if need be.
import type { TenantDisk } from '@flotilla/storage/internal';
import { pathsOf } from '../files/tenant-paths.js';
import type { TenantReplica } from './tenant-replica.js';

/** By key, the versions of the tenants whose files a replica takes to be right. */
export function trustedVersionsOf({ directory, files, large }: TenantReplica): ReadonlyMap<string, number> {
  const versions = new Map<string, number>();
  for (const [key, { version }] of directory.all())
    if (!files.isDoubted(key) && !large.isUnfinished(key)) versions.set(key, version);
  return versions;
}

/** Moves the files of one tenant from one folder of tenants to another. */
export function moveTenant(disk: TenantDisk, key: string, from: string, to: string): void {
  const [source, target] = [pathsOf(from, key), pathsOf(to, key)];
  for (const part of ['file', 'checksums'] as const) {
    const file = disk.open(source[part]);
    file?.[Symbol.dispose]();
    if (file === undefined) disk.remove(target[part]);
    else disk.rename(source[part], target[part]);
  }
}

/** Removes the files of all other tenants than these. Returns the folders that have changed. */
export function removeOthers(disk: TenantDisk, tenants: string, keys: Iterable<string>): string[] {
  const wanted = new Set<string>();
  for (const key of keys) {
    const { file, checksums } = pathsOf(tenants, key);
    wanted.add(file).add(checksums);
  }
  return disk.list(tenants).flatMap((vshard) => {
    const folder = `${tenants}/${vshard}`;
    const others = disk.list(folder).filter((name) => !wanted.has(`${folder}/${name}`));
    for (const name of others) disk.remove(`${folder}/${name}`);
    return others.length === 0 ? [] : [folder];
  });
}
