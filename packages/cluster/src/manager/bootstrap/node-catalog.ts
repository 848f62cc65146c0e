import { ByteReader, ByteWriter, fromHex, MalformedBytes, toHex } from '@flotilla/bytes';
import { FlotillaError, isFlotillaError } from '@flotilla/errors';
import type { Catalog } from '@flotilla/storage';
import type { HeldGroup } from '../placement/group-host.js';
import { readIds, writeIds } from '../metadata/id-list.js';
import {
  decodeMetadataState,
  EMPTY_METADATA,
  encodeMetadataState,
  type MetadataState,
} from '../metadata/metadata-state.js';
import type { StagedSnapshot } from '../../host/snapshot/staged-snapshot.js';

/** How a restore or a recovery made a node's cluster. */
interface Refounding {
  /** The id of the cluster that it continues; undefined for a copy with an id of its own. */
  readonly replaces: string | undefined;
}

/** All that a node must know before it opens any group. */
export interface NodeRecord {
  /** 16 hexadecimal digits, minted when the data folder was formatted; undefined for a fresh folder. */
  readonly incarnation: string | undefined;
  /** Undefined until the node belongs to a cluster. */
  readonly clusterId: string | undefined;
  /** 0 until the node has one. */
  readonly nodeId: number;
  readonly clusterEpoch: number;
  readonly hostEpoch: number;
  readonly groups: readonly HeldGroup[];
  readonly metadata: MetadataState;
  /** Snapshots of an interrupted recovery. They must be published before any group opens. */
  readonly staged: readonly StagedSnapshot[];
  /** Undefined unless the folder was restored or recovered. */
  readonly refounding?: Refounding | undefined;
  /** Undefined for a ClusterNode, for a fresh folder, and for one of release 0.2.0 or earlier. */
  readonly standalone?: StandaloneMember | undefined;
}

/** Whose folder it is, for a RaftNode or a MultiRaft. */
export interface StandaloneMember {
  readonly id: number;
  /** Undefined: none was configured. */
  readonly clusterId: string | undefined;
  /** The random ids of its own folder and of those of the members that it has met. */
  readonly folders: ReadonlyMap<number, string>;
}

const INCARNATION = 'incarnation';
const CLUSTER_ID = 'cluster-id';
const NODE_ID = 'node-id';
const CLUSTER_EPOCH = 'cluster-epoch';
const HOST_EPOCH = 'host-epoch';
const GROUPS = 'groups';
/** Apart from the list of groups, so that older releases can still read that. */
const OPENED_AT = 'opened-at';
const METADATA = 'metadata';
const STAGED = 'staged-snapshots';
/** The 16 bytes of the cluster id that was replaced, or no bytes. */
const REFOUNDING = 'refounding';
const STANDALONE = 'standalone-member';

const GROUPS_VERSION = 1;
const GROUP_BYTES_MIN = 5;
/** The number of the log that holds a group. A node has one log; the format has room for several. */
const LOG_NUMBER = 0;
const STAGED_VERSION = 1;
const STAGED_BYTES_MIN = 4;
const STANDALONE_VERSION = 1;
const INCARNATION_BYTES = 8;
const CLUSTER_ID_BYTES = 16;

/**
 * Typed access to the node's catalog. Every save is one transaction. While one is in flight, later saves are merged.
 */
export class NodeCatalog {
  readonly #catalog: Catalog;
  #pending: Map<string, Uint8Array | undefined> | undefined;
  #tail: Promise<void> = Promise.resolve();
  #offeredMetadata: MetadataState | undefined;

  constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  /** @throws StorageCorrupt, IncompatibleVersion */
  async load(): Promise<NodeRecord> {
    const values = await this.#catalog.load();
    const read = <T>(name: string, absent: T, decode: (reader: ByteReader) => T): T => {
      const bytes = values.get(name);
      return bytes === undefined ? absent : decodeValue(name, bytes, decode);
    };
    const metadata = values.get(METADATA);
    const openedAt = read(OPENED_AT, new Map<number, number>(), readOpenedAt);
    return {
      incarnation: read<string | undefined>(INCARNATION, undefined, (reader) => toHex(reader.raw(INCARNATION_BYTES))),
      clusterId: read<string | undefined>(CLUSTER_ID, undefined, (reader) => toHex(reader.raw(CLUSTER_ID_BYTES))),
      nodeId: read(NODE_ID, 0, (reader) => reader.varint()),
      clusterEpoch: read(CLUSTER_EPOCH, 0, (reader) => reader.varint()),
      hostEpoch: read(HOST_EPOCH, 0, (reader) => reader.varint()),
      groups: read<readonly HeldGroup[]>(GROUPS, [], readGroups).map((held) => {
        const index = openedAt.get(held.group);
        return index === undefined ? held : { ...held, openedAt: index };
      }),
      metadata: metadata === undefined ? EMPTY_METADATA : decodeMetadata(metadata),
      staged: read<readonly StagedSnapshot[]>(STAGED, [], readStaged),
      refounding: read<Refounding | undefined>(REFOUNDING, undefined, (reader) => ({
        replaces: reader.remaining === 0 ? undefined : toHex(reader.raw(CLUSTER_ID_BYTES)),
      })),
      standalone: read<StandaloneMember | undefined>(STANDALONE, undefined, readStandalone),
    };
  }

  /** The folder belongs to this start of this disk. */
  saveStart(incarnation: string, hostEpoch: number): Promise<void> {
    return this.#save([
      [INCARNATION, fromHex(incarnation)],
      [HOST_EPOCH, number(hostEpoch)],
    ]);
  }

  /** The node belongs to a cluster: all of it, or nothing. */
  saveMembership(record: {
    readonly clusterId: string;
    readonly nodeId: number;
    readonly clusterEpoch: number;
    readonly groups: readonly HeldGroup[];
    readonly metadata: MetadataState;
    /** See `NodeRecord.staged`. */
    readonly staged?: readonly StagedSnapshot[];
    readonly refounding?: Refounding;
  }): Promise<void> {
    const { staged, refounding } = record;
    return this.#save([
      ...(staged === undefined ? [] : [[STAGED, writeStaged(staged)] as const]),
      ...(refounding === undefined ? [] : [[REFOUNDING, fromHex(refounding.replaces ?? '')] as const]),
      [CLUSTER_ID, fromHex(record.clusterId)],
      [NODE_ID, number(record.nodeId)],
      [CLUSTER_EPOCH, number(record.clusterEpoch)],
      [GROUPS, writeGroups(record.groups)],
      [OPENED_AT, writeOpenedAt(record.groups)],
      [METADATA, encodeMetadataState(record.metadata)],
    ]);
  }

  /** All that was staged is published. */
  forgetStaged(): Promise<void> {
    return this.#save([[STAGED, undefined]]);
  }

  saveClusterEpoch(epoch: number): Promise<void> {
    return this.#save([[CLUSTER_EPOCH, number(epoch)]]);
  }

  saveGroups(groups: readonly HeldGroup[]): Promise<void> {
    return this.#save([
      [GROUPS, writeGroups(groups)],
      [OPENED_AT, writeOpenedAt(groups)],
    ]);
  }

  saveStandalone(member: StandaloneMember): Promise<void> {
    return this.#save([[STANDALONE, writeStandalone(member)]]);
  }

  saveMetadata(state: MetadataState): Promise<void> {
    return this.#save([[METADATA, encodeMetadataState(state)]]);
  }

  /** The next save includes this state, so the list of groups is never stored without the state that explains it. */
  offerMetadata(state: MetadataState): void {
    this.#offeredMetadata = state;
  }

  /** Waits for saves on their way, whatever becomes of them. */
  async settled(): Promise<void> {
    await this.#tail.catch(() => undefined);
  }

  #save(values: readonly (readonly [string, Uint8Array | undefined])[]): Promise<void> {
    if (this.#pending === undefined) {
      const pending = new Map<string, Uint8Array | undefined>();
      this.#pending = pending;
      // Errors of earlier saves went to their callers.
      this.#tail = this.#tail
        .catch(() => undefined)
        .then(() => {
          this.#pending = undefined;
          return this.#catalog.save(pending);
        });
    }
    if (this.#offeredMetadata !== undefined) this.#pending.set(METADATA, encodeMetadataState(this.#offeredMetadata));
    this.#offeredMetadata = undefined;
    for (const [name, bytes] of values) this.#pending.set(name, bytes);
    return this.#tail;
  }
}

function number(value: number): Uint8Array {
  const writer = new ByteWriter(8);
  writer.varint(value);
  return writer.copy();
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
    writeIds(writer, founders ?? []);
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

function writeStaged(staged: readonly StagedSnapshot[]): Uint8Array {
  const writer = new ByteWriter(16 + 16 * staged.length);
  writer.u8(STAGED_VERSION);
  writer.varint(staged.length);
  for (const { group, index, term, size } of staged) for (const part of [group, index, term, size]) writer.varint(part);
  return writer.copy();
}

function readStaged(reader: ByteReader): readonly StagedSnapshot[] {
  checkVersion(reader.u8(), STAGED_VERSION, 'the list of staged snapshots');
  return Array.from({ length: reader.count(STAGED_BYTES_MIN) }, () => ({
    group: reader.varint(),
    index: reader.varint(),
    term: reader.varint(),
    size: reader.varint(),
  }));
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
  while (reader.remaining > 0) folders.set(reader.varint(), toHex(reader.raw(INCARNATION_BYTES)));
  return { id, clusterId, folders };
}

function checkVersion(version: number, ours: number, what: string): void {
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
    const founders = readIds(reader);
    return { group, incarnation, established, founders: founders.length === 0 ? undefined : founders };
  });
}

function decodeMetadata(bytes: Uint8Array): MetadataState {
  try {
    return decodeMetadataState(bytes);
  } catch (error) {
    if (!isFlotillaError(error, 'MalformedFrame')) throw error;
    throw corrupt(METADATA, 0, error.details.reason, error);
  }
}

function decodeValue<T>(name: string, bytes: Uint8Array, decode: (reader: ByteReader) => T): T {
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

function corrupt(name: string, offset: number, reason: string, cause: unknown): FlotillaError {
  return new FlotillaError('StorageCorrupt', {
    message: `the catalog's value '${name}' cannot be read: ${reason}`,
    details: { path: `catalog/${name}`, offset, reason },
    cause,
  });
}
