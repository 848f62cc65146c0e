import { isFlotillaError } from '@flotilla/errors';
import {
  type CatalogChange,
  checkVersion,
  CLUSTER_ID,
  CLUSTER_ID_BYTES,
  corrupt,
  groupChanges,
  type HeldGroup,
  HostCatalog,
  type HostRecord,
  readHostRecord,
  readValue,
} from '../../host/catalog/host-catalog.js';
import { type ByteReader, ByteWriter, fromHex, toHex } from '@flotilla/bytes';
import type { StagedSnapshot } from '../../host/snapshot/staged-snapshot.js';
import {
  decodeMetadataState,
  EMPTY_METADATA,
  encodeMetadataState,
  type MetadataState,
} from '../metadata/metadata-state.js';

/** How a restore or a recovery made a node's cluster. */
interface Refounding {
  /** The id of the cluster that it continues; undefined for a copy with an id of its own. */
  readonly replaces: string | undefined;
}

/** All that a node must know before it opens any group. */
export interface NodeRecord extends HostRecord {
  /** 16 hexadecimal digits, minted when the data folder was formatted; undefined for a fresh folder. */
  readonly incarnation: string | undefined;
  /** 0 until the node has one. */
  readonly nodeId: number;
  readonly clusterEpoch: number;
  readonly hostEpoch: number;
  readonly metadata: MetadataState;
  /** Snapshots of an interrupted recovery. They must be published before any group opens. */
  readonly staged: readonly StagedSnapshot[];
  /** Undefined unless the folder was restored or recovered. */
  readonly refounding?: Refounding | undefined;
}

const INCARNATION = 'incarnation';
const NODE_ID = 'node-id';
const CLUSTER_EPOCH = 'cluster-epoch';
const HOST_EPOCH = 'host-epoch';
const METADATA = 'metadata';
const STAGED = 'staged-snapshots';
/** The 16 bytes of the cluster id that was replaced, or no bytes. */
const REFOUNDING = 'refounding';

const STAGED_VERSION = 1;
const STAGED_BYTES_MIN = 4;
const INCARNATION_BYTES = 8;

/** The catalog of a member of a cluster: the host's values, and those of the cluster manager. */
export class NodeCatalog extends HostCatalog {
  #offeredMetadata: MetadataState | undefined;

  /** @throws StorageCorrupt, IncompatibleVersion */
  override async load(): Promise<NodeRecord> {
    const values = await this.stored.load();
    const metadata = values.get(METADATA);
    return {
      ...readHostRecord(values),
      incarnation: readValue(values, INCARNATION, (reader) => toHex(reader.raw(INCARNATION_BYTES))),
      nodeId: readValue(values, NODE_ID, (reader) => reader.varint()) ?? 0,
      clusterEpoch: readValue(values, CLUSTER_EPOCH, (reader) => reader.varint()) ?? 0,
      hostEpoch: readValue(values, HOST_EPOCH, (reader) => reader.varint()) ?? 0,
      metadata: metadata === undefined ? EMPTY_METADATA : decodeMetadata(metadata),
      staged: readValue(values, STAGED, readStaged) ?? [],
      refounding: readValue(values, REFOUNDING, (reader) => ({
        replaces: reader.remaining === 0 ? undefined : toHex(reader.raw(CLUSTER_ID_BYTES)),
      })),
    };
  }

  /** The folder belongs to this start of this disk. */
  saveStart(incarnation: string, hostEpoch: number): Promise<void> {
    return this.save([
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
    return this.save([
      ...(staged === undefined ? [] : [[STAGED, writeStaged(staged)] as const]),
      ...(refounding === undefined ? [] : [[REFOUNDING, fromHex(refounding.replaces ?? '')] as const]),
      [CLUSTER_ID, fromHex(record.clusterId)],
      [NODE_ID, number(record.nodeId)],
      [CLUSTER_EPOCH, number(record.clusterEpoch)],
      ...groupChanges(record.groups),
      [METADATA, encodeMetadataState(record.metadata)],
    ]);
  }

  /** All that was staged is published. */
  forgetStaged(): Promise<void> {
    return this.save([[STAGED, undefined]]);
  }

  saveClusterEpoch(epoch: number): Promise<void> {
    return this.save([[CLUSTER_EPOCH, number(epoch)]]);
  }

  saveMetadata(state: MetadataState): Promise<void> {
    return this.save([[METADATA, encodeMetadataState(state)]]);
  }

  /** The next save includes this state, so the list of groups is never stored without the state that explains it. */
  offerMetadata(state: MetadataState): void {
    this.#offeredMetadata = state;
  }

  protected override save(changes: readonly CatalogChange[]): Promise<void> {
    const offered = this.#offeredMetadata;
    this.#offeredMetadata = undefined;
    return super.save(offered === undefined ? changes : [[METADATA, encodeMetadataState(offered)], ...changes]);
  }
}

function number(value: number): Uint8Array {
  const writer = new ByteWriter(8);
  writer.varint(value);
  return writer.copy();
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

function decodeMetadata(bytes: Uint8Array): MetadataState {
  try {
    return decodeMetadataState(bytes);
  } catch (error) {
    if (!isFlotillaError(error, 'MalformedFrame')) throw error;
    throw corrupt(METADATA, 0, error.details.reason, error);
  }
}
