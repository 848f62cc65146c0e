import { ByteReader, ByteWriter, fromHex, MalformedBytes, toHex } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import type { Catalog } from '@flotilla/storage';

/** A replica that this node holds, as its catalog lists it. */
export interface HeldGroup {
  readonly group: number;
  /** As in the routing table. */
  readonly incarnation: number;
  /** The initial voters if this node founded the group; undefined if it joined. */
  readonly founders: readonly number[] | undefined;
  /** The log has held something: if it is ever found empty, it was lost. */
  readonly established: boolean;
  /** The index of group 0 at which the replica was wanted here. An older view must not drop it. */
  readonly openedAt?: number;
}

/** The RaftNode or MultiRaft that owns a folder. */
export interface StandaloneMember {
  readonly id: number;
  /** Undefined: none was configured. */
  readonly clusterId: string | undefined;
  /** The random ids of its own folder and of those of the members that it has met. */
  readonly folders: ReadonlyMap<number, string>;
}

/** The values of the catalog that the host reads. */
export interface HostRecord {
  /** Set once the folder belongs to a member of a managed cluster. */
  readonly clusterId: string | undefined;
  readonly groups: readonly HeldGroup[];
  /** Undefined for a ClusterNode, for a fresh folder, and for one of release 0.2.0 or earlier. */
  readonly standalone?: StandaloneMember | undefined;
}

type CatalogValues = ReadonlyMap<string, Uint8Array>;
/** A key and its new value; undefined deletes the key. */
export type CatalogChange = readonly [string, Uint8Array | undefined];

export const CLUSTER_ID = 'cluster-id';
const GROUPS = 'groups';
/** Apart from the list of groups, so that older releases can still read that. */
const OPENED_AT = 'opened-at';
const STANDALONE = 'standalone-member';

const GROUPS_VERSION = 1;
const GROUP_BYTES_MIN = 5;
/** The number of the log that holds a group. A node has one log; the format has room for several. */
const LOG_NUMBER = 0;
const STANDALONE_VERSION = 1;
export const FOLDER_ID_BYTES = 8;
export const CLUSTER_ID_BYTES = 16;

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
    return this.save([[STANDALONE, writeStandalone(member)]]);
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
  const openedAt = readValue(values, OPENED_AT, readOpenedAt);
  return {
    clusterId: readValue(values, CLUSTER_ID, (reader) => toHex(reader.raw(CLUSTER_ID_BYTES))),
    groups: (readValue(values, GROUPS, readGroups) ?? []).map((held) => {
      const index = openedAt?.get(held.group);
      return index === undefined ? held : { ...held, openedAt: index };
    }),
    standalone: readValue(values, STANDALONE, readStandalone),
  };
}

/** The changes that store a list of replicas. */
export function groupChanges(groups: readonly HeldGroup[]): CatalogChange[] {
  return [
    [GROUPS, writeGroups(groups)],
    [OPENED_AT, writeOpenedAt(groups)],
  ];
}

function writeGroups(groups: readonly HeldGroup[]): Uint8Array {
  const writer = new ByteWriter(16 + 16 * groups.length);
  writer.u8(GROUPS_VERSION);
  writer.varint(groups.length);
  for (const { group, incarnation, founders, established } of groups) {
    writer.varint(group);
    writer.varint(LOG_NUMBER);
    writer.varint(incarnation);
    writer.boolean(established);
    writer.varint(founders?.length ?? 0);
    for (const founder of founders ?? []) writer.varint(founder);
  }
  return writer.copy();
}

function writeOpenedAt(groups: readonly HeldGroup[]): Uint8Array | undefined {
  const writer = new ByteWriter();
  for (const { group, openedAt } of groups) {
    if (openedAt === undefined) continue;
    writer.varint(group);
    writer.varint(openedAt);
  }
  return writer.length === 0 ? undefined : writer.copy();
}

function readOpenedAt(reader: ByteReader): Map<number, number> {
  const indexes = new Map<number, number>();
  while (reader.remaining > 0) indexes.set(reader.varint(), reader.varint());
  return indexes;
}

function writeStandalone({ id, clusterId = '', folders }: StandaloneMember): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(STANDALONE_VERSION);
  writer.varint(id);
  writer.string(clusterId);
  for (const [member, folder] of folders) {
    writer.varint(member);
    writer.raw(fromHex(folder));
  }
  return writer.copy();
}

function readStandalone(reader: ByteReader): StandaloneMember {
  checkVersion(reader.u8(), STANDALONE_VERSION, 'the member');
  const id = reader.varint();
  const clusterId = reader.string(2 * CLUSTER_ID_BYTES) || undefined;
  const folders = new Map<number, string>();
  while (reader.remaining > 0) folders.set(reader.varint(), toHex(reader.raw(FOLDER_ID_BYTES)));
  return { id, clusterId, folders };
}

export function checkVersion(version: number, ours: number, what: string): void {
  if (version === ours) return;
  throw new FlotillaError('IncompatibleVersion', {
    message: `${what} in the catalog has format version ${version}, this build reads ${ours}. Upgrade this node`,
    details: { ours: String(ours), theirs: String(version) },
  });
}

function readGroups(reader: ByteReader): readonly HeldGroup[] {
  checkVersion(reader.u8(), GROUPS_VERSION, 'the list of groups');
  return Array.from({ length: reader.count(GROUP_BYTES_MIN) }, () => {
    const group = reader.varint();
    if (reader.varint() !== LOG_NUMBER) reader.fail(`group ${group} is in another log`);
    const incarnation = reader.varint();
    const established = reader.boolean();
    const founders = Array.from({ length: reader.count(1) }, () => reader.varint());
    return { group, incarnation, established, founders: founders.length === 0 ? undefined : founders };
  });
}

/** Decodes one value; undefined if it is absent. @throws StorageCorrupt */
export function readValue<T>(values: CatalogValues, name: string, decode: (reader: ByteReader) => T): T | undefined {
  const bytes = values.get(name);
  if (bytes === undefined) return undefined;
  const reader = new ByteReader(bytes);
  try {
    const value = decode(reader);
    reader.end();
    return value;
  } catch (error) {
    if (!(error instanceof MalformedBytes)) throw error;
    throw corrupt(name, reader.offset, error.message, error);
  }
}

export function corrupt(name: string, offset: number, reason: string, cause: unknown): FlotillaError {
  return new FlotillaError('StorageCorrupt', {
    message: `the catalog's value '${name}' cannot be read: ${reason}`,
    details: { path: `catalog/${name}`, offset, reason },
    cause,
  });
}
