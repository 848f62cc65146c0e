// After a fork, the store has no records of the leaving tenants. So their files are found by the names on the disk.
import { DEFAULT_MACHINE, qualifiedKey } from '@flotilla/protocol/internal';
import type { SplitHistory } from '@flotilla/routing';
import type { TenantFiles } from '../files/tenant-files.js';
import { keyOfFileName } from '../files/tenant-paths.js';

const FOLDER_NAME = /^(?:([\w-]+)\.)?(\d+)$/;
const FILE_NAME = /^([\w-]+)\.sqlite$/;

/** The folder of one database's tenants in one vShard. */
export interface VshardFolder {
  readonly path: string;
  readonly database: string;
}

export function foldersOfVshards({ disk, folder }: TenantFiles, isWanted: (vshard: number) => boolean): VshardFolder[] {
  return disk.list(folder).flatMap((name) => {
    const [, database, vshard] = FOLDER_NAME.exec(name) ?? [];
    if (vshard === undefined || !isWanted(Number(vshard))) return [];
    return [
      { path: `${folder}/${name}`, database: database === undefined ? DEFAULT_MACHINE : keyOfFileName(database) },
    ];
  });
}

/** The folders with the frozen files of a group's splits. */
export function leftFoldersOf(files: TenantFiles, splits: SplitHistory): VshardFolder[] {
  return splits.isEmpty ? [] : foldersOfVshards(files, (vshard) => splits.hasLeft(vshard));
}

/** The qualified keys of the tenants that have a file there. */
export function tenantsInFolder({ disk }: TenantFiles, { path, database }: VshardFolder): string[] {
  return disk.list(path).flatMap((name) => {
    const [, stem] = FILE_NAME.exec(name) ?? [];
    return stem === undefined ? [] : [qualifiedKey(database, keyOfFileName(stem))];
  });
}
