import { invalidConfig } from '@flotilla/errors/internal';
import type { Catalog } from '@flotilla/storage';

/** What the groups of a data folder are. One kind of state machine would misread the log of another. */
export type FolderKind = 'stores' | 'bytes' | 'tenants';

/** Values of the catalog, without bytes. Release 0.7 knows only the first, so a folder of tenants has both. */
const MARKS = { bytes: ['machine-over-bytes'], tenants: ['machine-over-bytes', 'tenants'] } as const;

const OWNERS: Readonly<Record<FolderKind, string>> = {
  stores: 'a server, a typed machine, a single SQLite database or a list of members; use an empty one',
  bytes: 'a state machine over bytes, which only its own program can read',
  tenants: 'a member with tenants, which only replicateSqlite with numGroups can read',
};

/** Undefined for a new folder. */
export async function kindOfFolder(catalog: Catalog): Promise<FolderKind | undefined> {
  const values = await catalog.load();
  const has = (kind: keyof typeof MARKS): boolean => MARKS[kind].every((mark) => values.has(mark));
  return values.size === 0 ? undefined : has('tenants') ? 'tenants' : has('bytes') ? 'bytes' : 'stores';
}

/** Marks a new folder as one of that kind. @throws {FlotillaError} InvalidConfig for a folder of another kind */
export async function claimFolder(catalog: Catalog, kind: FolderKind): Promise<void> {
  const found = await kindOfFolder(catalog);
  if (found === undefined && kind !== 'stores') await markFolder(catalog, kind);
  else if (found !== undefined && found !== kind) throw invalidConfig('folder', `it belongs to ${OWNERS[found]}`);
}

function markFolder(catalog: Catalog, kind: keyof typeof MARKS): Promise<void> {
  return catalog.save(new Map(MARKS[kind].map((mark) => [mark, new Uint8Array(0)])));
}
