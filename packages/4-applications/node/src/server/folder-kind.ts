import { invalidConfig } from '@flotilla/errors/internal';
import type { Catalog } from '@flotilla/storage';
import { TENANTS_FOLDER } from '../migrations/tenants-folder.js';

/**
 * What the groups of a data folder are. One kind of state machine would misread the log of another.
 *
 * - `databases`: stores with files beside them. Any program with stores can open it, and keeps the files.
 * - `tenants`: a former kind of the same. See `TENANTS_FOLDER`.
 */
export type FolderKind = 'stores' | 'bytes' | 'tenants' | 'databases';

/** Values of the catalog, without bytes. */
const MARKS = {
  databases: ['machine-over-bytes', 'databases'],
  tenants: TENANTS_FOLDER.marks,
  bytes: ['machine-over-bytes'],
} as const;

/** Each new folder gets this mark, since release 0.11 reads it. */
const RECENT = 'made-with-level-9';

const OWNERS: Readonly<Record<FolderKind, string>> = {
  stores: 'a server, a typed machine or a list of members; use an empty one',
  bytes: 'a state machine over bytes, which only its own program can read',
  tenants: TENANTS_FOLDER.owner,
  databases: 'a member of a cluster with databases',
};

/** Undefined for a new folder. */
export async function kindOfFolder(catalog: Catalog): Promise<FolderKind | undefined> {
  const values = await catalog.load();
  if (values.size === 0) return undefined;
  const kinds = Object.keys(MARKS) as (keyof typeof MARKS)[];
  return kinds.find((kind) => MARKS[kind].every((mark) => values.has(mark))) ?? 'stores';
}

/** Marks a new folder as one of that kind. @throws {FlotillaError} InvalidConfig for a folder of another kind */
export async function claimFolder(catalog: Catalog, kind: Exclude<FolderKind, 'tenants'>): Promise<void> {
  const found = await kindOfFolder(catalog);
  if (found === undefined && kind !== 'stores') await markFolder(catalog, kind);
  else if (found !== undefined && found !== kind) throw foreignFolder(found);
}

export function foreignFolder(found: FolderKind): Error {
  return invalidConfig('folder', `it belongs to ${OWNERS[found]}`);
}

export function markFolder(catalog: Catalog, kind: 'bytes' | 'databases'): Promise<void> {
  return catalog.save(new Map(MARKS[kind].map((mark) => [mark, new Uint8Array(0)])));
}

/** For the new folder of a member with stores. */
export function markNewFolder(catalog: Catalog, kind: 'stores' | 'databases'): Promise<void> {
  return catalog.save(
    new Map([...(kind === 'stores' ? [] : MARKS[kind]), RECENT].map((mark) => [mark, new Uint8Array(0)])),
  );
}
