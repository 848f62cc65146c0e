import { type Codec, flag, list, optional, struct, utf8, varint, versioned } from '@flotilla/bytes/internal';

/** A cluster that is restored again and again remembers so many folders. */
const FORMERS_MAX = 100;

/** A folder to which this cluster, or one that it was restored from, has written. Nobody here prunes it. */
export interface FormerFolder {
  /** The store. Undefined if it is unknown. */
  readonly to: string | undefined;
  readonly folder: string;
}

/** The point from which a cluster was restored. The restore stores it, and the first writer moves it into the notes. */
export interface BackupOrigin extends FormerFolder {
  readonly isEncrypted: boolean;
}

/** Listed points that cannot be restored. */
export interface Damage {
  /** The object that is missing or damaged. */
  readonly path: string;
  readonly message: string;
}

/** What a cluster remembers beside its `BackupRecord`. It has a key of its own. */
export interface BackupNotes {
  readonly clusterId: string;
  /** The store of the last point. */
  readonly to: string | undefined;
  /** The oldest first. */
  readonly formers: readonly FormerFolder[];
  /** False if this cluster or a predecessor has made backups without notes, so that `formers` may lack folders. */
  readonly knowsAllFormers: boolean;
  /** Whether the last point, or else that of the predecessor, was encrypted. Members of 0.11 read it. */
  readonly wasEncrypted: boolean;
  /** When all series were last checked for lost objects, in ms since 1970. */
  readonly checkedMs: number;
  readonly damage: Damage | undefined;
  readonly pruneFailure: string | undefined;
}

const FORMER = { to: optional(utf8()), folder: utf8() };

export const ORIGIN: Codec<BackupOrigin> = versioned(1, struct<BackupOrigin>({ ...FORMER, isEncrypted: flag }));

export const NOTES: Codec<BackupNotes> = versioned(
  1,
  struct<BackupNotes>({
    clusterId: utf8(),
    to: optional(utf8()),
    formers: list(struct<FormerFolder>(FORMER)),
    knowsAllFormers: flag,
    wasEncrypted: flag,
    checkedMs: varint,
    damage: optional(struct<Damage>({ path: utf8(), message: utf8() })),
    pruneFailure: optional(utf8()),
  }),
);

/** What the keys of a cluster say. In a restored cluster, the record and the notes are those of its predecessor. */
export interface StoredKeys {
  readonly record: { readonly clusterId: string; readonly folder: string } | undefined;
  readonly notes: BackupNotes | undefined;
  readonly origin: BackupOrigin | undefined;
}

/** The stored notes if they are those of this cluster. Otherwise new ones, which name the predecessors. */
export function notesOf(clusterId: string, { record, notes, origin }: StoredKeys): BackupNotes {
  if (notes?.clusterId === clusterId) return notes;
  const isInherited = record !== undefined && record.clusterId !== clusterId;
  // The place of the restore may be a copy of the one to which the predecessor wrote.
  const inherited = [
    ...(isInherited && (notes?.to !== undefined || origin === undefined)
      ? [{ to: notes?.to, folder: record.folder }]
      : []),
    ...(origin === undefined ? [] : [{ to: origin.to, folder: origin.folder }]),
  ];
  return {
    clusterId,
    to: undefined,
    formers: withFormers(notes?.formers ?? [], ...inherited),
    knowsAllFormers: notes?.knowsAllFormers ?? (record === undefined && origin === undefined),
    wasEncrypted: origin?.isEncrypted ?? notes?.wasEncrypted ?? false,
    checkedMs: 0,
    damage: undefined,
    pruneFailure: undefined,
  };
}

export function withFormers(formers: readonly FormerFolder[], ...added: FormerFolder[]): FormerFolder[] {
  const all = [...formers, ...added];
  return all
    .filter(({ to, folder }, at) => all.findLastIndex((other) => other.to === to && other.folder === folder) === at)
    .slice(-FORMERS_MAX);
}
