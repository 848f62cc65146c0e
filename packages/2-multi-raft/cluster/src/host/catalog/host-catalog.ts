import {
  absentAs,
  type Codec,
  convert,
  decode,
  encode,
  flag,
  hex,
  list,
  MalformedBytes,
  pairsToEnd,
  prefixed,
  struct,
  utf8,
  varint,
  versioned,
} from '@flotilla/bytes/internal';
import { type FlotillaError, isFlotillaError, unsupportedVersion } from '@flotilla/errors/internal';
import type { Catalog } from '@flotilla/storage';
import { storageCorrupt } from '../errors.js';
import type { StartRecord } from './known-starts.js';
import { ROSTER, type Roster } from './roster.js';

/** A replica that this node holds, as its catalog lists it. */
export interface HeldGroup {
  readonly group: number;
  /** As in the routing table. */
  readonly incarnation: number;
  /** The initial voters if this node founded the group; undefined if it joined. */
  readonly founders: readonly number[] | undefined;
  /** The log has held a record. If it is ever found empty, it was lost. */
  readonly established: boolean;
  /** The index of group 0 at which the replica was wanted here. An older view must not drop it. */
  readonly openedAt?: number;
}

/** The RaftNode or MultiRaft that owns a folder. */
export interface StandaloneMember {
  readonly id: number;
  /** Undefined: none was configured. */
  readonly clusterId: string | undefined;
  /** The random id of each known member's folder, its own included. */
  readonly folders: ReadonlyMap<number, string>;
}

/** A group that a MultiRaft has founded, and that has gone on without it. */
export interface LeftGroup {
  readonly group: number;
  readonly founders: readonly number[];
  /** The other members, as the replica knew them last. */
  readonly successors: readonly number[];
}

/** The values of the catalog that the host reads. */
export interface HostRecord {
  /** Set once the folder belongs to a member of a managed cluster. */
  readonly clusterId: string | undefined;
  readonly groups: readonly HeldGroup[];
  /** Undefined for a ClusterNode, and for a folder that no member has claimed. */
  readonly standalone?: StandaloneMember | undefined;
  /** Only for a RaftNode. */
  readonly roster?: Roster | undefined;
  /** Only for a MultiRaft. */
  readonly leftGroups?: readonly LeftGroup[] | undefined;
  readonly starts?: StartRecord | undefined;
}

type CatalogValues = ReadonlyMap<string, Uint8Array>;
/** A key and its new value; undefined deletes the key. */
export type CatalogChange = readonly [string, Uint8Array | undefined];

/** One key of the catalog, with the format of its value. */
export class CatalogKey<T> {
  readonly #name: string;
  readonly #codec: Codec<T>;

  constructor(name: string, codec: Codec<T>) {
    this.#name = name;
    this.#codec = codec;
  }

  /** Undefined if the key is absent. @throws StorageCorrupt, IncompatibleVersion */
  read(values: CatalogValues): T | undefined {
    const bytes = values.get(this.#name);
    try {
      return bytes === undefined ? undefined : decode(this.#codec, bytes);
    } catch (error) {
      if (error instanceof MalformedBytes) throw this.#corrupt(error.offset, error.message, error);
      throw isFlotillaError(error, 'MalformedFrame') ? this.#corrupt(0, error.details.reason, error) : error;
    }
  }

  /** The change that stores `value`, or deletes the key if it is undefined. */
  set(value: T | undefined): CatalogChange {
    return [this.#name, value === undefined ? undefined : encode(this.#codec, value).slice()];
  }

  #corrupt(offset: number, reason: string, cause: unknown): FlotillaError {
    return storageCorrupt(
      { path: `catalog/${this.#name}`, offset, reason },
      `the catalog's value '${this.#name}' cannot be read: ${reason}`,
      { cause },
    );
  }
}

/** The version byte 1, then the value. `what` names the value in the error for another version. */
export function firstVersion<T>(what: string, codec: Codec<T>): Codec<T> {
  return versioned(1, codec, unsupportedVersion(`${what} in the catalog`, 1));
}

export const FOLDER_ID_BYTES = 8;
export const CLUSTER_ID_BYTES = 16;
/** The number of the log that holds a group. A node has one log; the format has room for several. */
const LOG_NUMBER = 0;

const HELD_GROUP = struct<Omit<HeldGroup, 'openedAt'>>({
  group: varint,
  incarnation: prefixed(varint, LOG_NUMBER, 'the group is in another log', varint),
  established: flag,
  founders: convert(
    list(varint),
    (ids) => (ids.length === 0 ? undefined : ids),
    (ids) => ids ?? [],
  ),
});

const MEMBER = struct<StandaloneMember>({
  id: varint,
  clusterId: absentAs('', utf8(2 * CLUSTER_ID_BYTES)),
  folders: pairsToEnd(varint, hex(FOLDER_ID_BYTES)),
});

export const CLUSTER_ID: CatalogKey<string> = new CatalogKey('cluster-id', hex(CLUSTER_ID_BYTES));
const GROUPS = new CatalogKey('groups', firstVersion('the list of groups', list(HELD_GROUP)));
/** Stored apart from the list of groups, so that older releases can still read the list. */
const OPENED_AT = new CatalogKey('opened-at', pairsToEnd(varint, varint));
const STANDALONE = new CatalogKey('standalone-member', firstVersion('the member', MEMBER));
const GROUP_ROSTER = new CatalogKey('roster', firstVersion('the roster', ROSTER));
const LEFT_GROUP = struct<LeftGroup>({ group: varint, founders: list(varint), successors: list(varint) });
const LEFT_GROUPS = new CatalogKey('left-groups', firstVersion('the list of left groups', list(LEFT_GROUP)));
export const STARTS: CatalogKey<StartRecord> = new CatalogKey(
  'starts',
  firstVersion('the list of starts', struct<StartRecord>({ own: list(varint), others: pairsToEnd(varint, varint) })),
);

/** Typed access to a node's catalog. Every save is one transaction. While one is in flight, later saves are merged. */
export class HostCatalog {
  protected readonly stored: Catalog;
  #pending: Map<string, Uint8Array | undefined> | undefined;
  #tail: Promise<void> = Promise.resolve();

  constructor(stored: Catalog) {
    this.stored = stored;
  }

  /** @throws StorageCorrupt, IncompatibleVersion */
  async load(): Promise<HostRecord> {
    return readHostRecord(await this.stored.load());
  }

  saveGroups(groups: readonly HeldGroup[]): Promise<void> {
    return this.save(groupChanges(groups));
  }

  saveStandalone(member: StandaloneMember): Promise<void> {
    return this.save([STANDALONE.set(member)]);
  }

  saveRoster(roster: Roster): Promise<void> {
    return this.save([GROUP_ROSTER.set(roster)]);
  }

  saveLeftGroups(groups: readonly LeftGroup[]): Promise<void> {
    return this.save([LEFT_GROUPS.set(groups)]);
  }

  saveStarts(starts: StartRecord): Promise<void> {
    return this.save([STARTS.set(starts)]);
  }

  /** Waits for the saves in flight, and ignores their errors. */
  async settled(): Promise<void> {
    await this.#tail.catch(() => undefined);
  }

  protected save(changes: readonly CatalogChange[]): Promise<void> {
    if (this.#pending === undefined) {
      const pending = new Map<string, Uint8Array | undefined>();
      this.#pending = pending;
      // Errors of earlier saves went to their callers.
      this.#tail = this.#tail
        .catch(() => undefined)
        .then(() => {
          this.#pending = undefined;
          return this.stored.save(pending);
        });
    }
    for (const [name, bytes] of changes) this.#pending.set(name, bytes);
    return this.#tail;
  }
}

/** @throws StorageCorrupt, IncompatibleVersion */
export function readHostRecord(values: CatalogValues): HostRecord {
  const openedAt = OPENED_AT.read(values);
  return {
    clusterId: CLUSTER_ID.read(values),
    groups: (GROUPS.read(values) ?? []).map((held) => {
      const index = openedAt?.get(held.group);
      return index === undefined ? held : { ...held, openedAt: index };
    }),
    standalone: STANDALONE.read(values),
    roster: GROUP_ROSTER.read(values),
    leftGroups: LEFT_GROUPS.read(values),
    starts: STARTS.read(values),
  };
}

/** The changes that store a list of replicas. */
export function groupChanges(groups: readonly HeldGroup[]): CatalogChange[] {
  const indexes = new Map<number, number>();
  for (const { group, openedAt } of groups) if (openedAt !== undefined) indexes.set(group, openedAt);
  return [GROUPS.set(groups), OPENED_AT.set(indexes.size === 0 ? undefined : indexes)];
}
