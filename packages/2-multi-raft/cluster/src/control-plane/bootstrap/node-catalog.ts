import { convert, hex, list, rest, struct, trailing, varint } from '@flotilla/bytes/internal';
import type { SnapshotStore } from '@flotilla/storage';
import {
  type CatalogChange,
  CatalogKey,
  CLUSTER_ID,
  CLUSTER_ID_BYTES,
  firstVersion,
  groupChanges,
  type HeldGroup,
  HostCatalog,
  type HostRecord,
  readHostRecord,
  STARTS,
} from '../../host/catalog/host-catalog.js';
import type { StartRecord } from '../../host/catalog/known-starts.js';
import { publishStaged, type StagedSnapshot } from '../../host/snapshot/staged-snapshot.js';
import {
  decodeMetadataState,
  EMPTY_METADATA,
  encodeMetadataState,
  type MetadataState,
} from '../metadata/metadata-state.js';

/** Marks a cluster that was made by a restore or a recovery. */
interface Recovery {
  /** The id of the cluster that it continues; undefined for a copy with an id of its own. */
  readonly replaces: string | undefined;
}

/** The stored state that a node reads before it opens any group. */
export interface NodeRecord extends HostRecord {
  /** 16 hexadecimal digits, drawn at random when the data folder was formatted; undefined for a fresh folder. */
  readonly incarnation: string | undefined;
  /** 0 until the node has one. */
  readonly nodeId: number;
  readonly clusterEpoch: number;
  readonly hostEpoch: number;
  readonly metadata: MetadataState;
  /** Snapshots of an interrupted recovery. They must be published before any group opens. */
  readonly staged: readonly StagedSnapshot[];
  /** Undefined unless the folder was restored or recovered. */
  readonly recovery?: Recovery | undefined;
}

const INCARNATION = new CatalogKey('incarnation', hex(8));
const NODE_ID = new CatalogKey('node-id', varint);
const CLUSTER_EPOCH = new CatalogKey('cluster-epoch', varint);
const HOST_EPOCH = new CatalogKey('host-epoch', varint);
const METADATA = new CatalogKey('metadata', convert(rest, decodeMetadataState, encodeMetadataState));
const STAGED_SNAPSHOT = struct<StagedSnapshot>({ group: varint, index: varint, term: varint, size: varint });
const STAGED = new CatalogKey('staged-snapshots', firstVersion('the list of staged snapshots', list(STAGED_SNAPSHOT)));
const RECOVERY = new CatalogKey('refounding', struct<Recovery>({ replaces: trailing(hex(CLUSTER_ID_BYTES)) }));

/** The catalog of a member of a cluster: the host's values, and those of the control plane. */
export class NodeCatalog extends HostCatalog {
  #offeredMetadata: MetadataState | undefined;

  /** @throws StorageCorrupt, IncompatibleVersion */
  override async load(): Promise<NodeRecord> {
    const values = await this.stored.load();
    return {
      ...readHostRecord(values),
      incarnation: INCARNATION.read(values),
      nodeId: NODE_ID.read(values) ?? 0,
      clusterEpoch: CLUSTER_EPOCH.read(values) ?? 0,
      hostEpoch: HOST_EPOCH.read(values) ?? 0,
      metadata: METADATA.read(values) ?? EMPTY_METADATA,
      staged: STAGED.read(values) ?? [],
      recovery: RECOVERY.read(values),
    };
  }

  /** Records the incarnation of the disk, and the epoch and the time of this start. */
  saveStart(incarnation: string, hostEpoch: number, starts?: StartRecord): Promise<void> {
    return this.save([INCARNATION.set(incarnation), HOST_EPOCH.set(hostEpoch), STARTS.set(starts)]);
  }

  /** Records, in one transaction, that the node belongs to a cluster. */
  saveMembership(record: {
    readonly clusterId: string;
    readonly nodeId: number;
    readonly clusterEpoch: number;
    readonly groups: readonly HeldGroup[];
    readonly metadata: MetadataState;
    /** See `NodeRecord.staged`. */
    readonly staged?: readonly StagedSnapshot[];
    readonly recovery?: Recovery;
  }): Promise<void> {
    const { staged, recovery } = record;
    return this.save([
      ...(staged === undefined ? [] : [STAGED.set(staged)]),
      ...(recovery === undefined ? [] : [RECOVERY.set(recovery)]),
      CLUSTER_ID.set(record.clusterId),
      NODE_ID.set(record.nodeId),
      CLUSTER_EPOCH.set(record.clusterEpoch),
      ...groupChanges(record.groups),
      METADATA.set(record.metadata),
    ]);
  }

  /** Call it once all staged snapshots are published. */
  forgetStaged(): Promise<void> {
    return this.save([STAGED.set(undefined)]);
  }

  saveClusterEpoch(epoch: number): Promise<void> {
    return this.save([CLUSTER_EPOCH.set(epoch)]);
  }

  saveMetadata(state: MetadataState): Promise<void> {
    return this.save([METADATA.set(state)]);
  }

  /** The next save includes this state, so the list of groups is never stored without the state that explains it. */
  offerMetadata(state: MetadataState): void {
    this.#offeredMetadata = state;
  }

  protected override save(changes: readonly CatalogChange[]): Promise<void> {
    const offered = this.#offeredMetadata;
    this.#offeredMetadata = undefined;
    return super.save(offered === undefined ? changes : [METADATA.set(offered), ...changes]);
  }
}

/**
 * Finishes an interrupted recovery or restore by publishing its staged snapshots, if any. Resolves to the updated
 * record.
 *
 * @throws StorageCorrupt, StorageFailed
 */
export async function finishStaged(
  catalog: NodeCatalog,
  snapshots: SnapshotStore,
  record: NodeRecord,
): Promise<NodeRecord> {
  if (record.staged.length === 0) return record;
  const votersOf = (group: number): readonly number[] => record.metadata.routing.groups.get(group)?.voters ?? [];
  await publishStaged(snapshots, votersOf, record.staged);
  await catalog.forgetStaged();
  return { ...record, staged: [] };
}
