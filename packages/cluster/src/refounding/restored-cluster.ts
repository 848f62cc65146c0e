import { toHex } from '@flotilla/bytes';
import { FlotillaError } from '@flotilla/errors';
import { createRoutingTable, EMPTY_TOPOLOGY, METADATA_GROUP, type NodeInfo, withNode } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import type { Catalog, SnapshotStore } from '@flotilla/storage';
import { CLUSTER_ID_BYTES, INCARNATION_BYTES, nextIncarnation, WIRE_VERSIONS } from '@flotilla/wire';
import { FOUNDER_ID } from '../bootstrap/cluster-entry.js';
import { finishStaged } from '../bootstrap/finish-staged.js';
import { NodeCatalog } from '../bootstrap/node-catalog.js';
import { targetsOf } from '../metadata/apply-metadata.js';
import { metadataSnapshot } from '../metadata/metadata-state-machine.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import { soleVoter, type StagedSnapshot, stageSnapshot } from '../snapshot/staged-snapshot.js';
import type { PinnedSnapshot } from '../state-machine.js';

/** What a cluster is restored from. */
export interface RestoreClusterOptions {
  /** Storage of a node that belongs to no cluster yet. */
  readonly storage: { readonly catalog: Catalog; readonly snapshots: SnapshotStore };
  readonly runtime: Pick<Runtime, 'randomBytes'>;
  /** Id of the node (default 1). */
  readonly nodeId?: number;
  readonly nodeName?: string;
  readonly replicationFactor: number;
  /** The data group of each vShard. */
  readonly vshards: readonly number[];
  /**
   * The state of each data group, in the form of its state machine's snapshot. Each is read to its end before the next
   * one is asked for.
   */
  readonly groups: AsyncIterable<{ readonly group: number; readonly state: PinnedSnapshot }>;
  /**
   * The id of a permanently lost cluster. The restored one becomes its next incarnation, so its clients continue.
   * Without it, the cluster gets a new id.
   */
  readonly replaces?: string;
}

/** The log position of each group's restored state. */
const FIRST = { index: 1, term: 1 };

/**
 * Writes the storage of a one-node cluster with the given data, and resolves to its id. Start the node as usual, then
 * let others join. One catalog save commits the restore, so a crash leaves it complete or absent.
 *
 * Rejects with InvalidArgument if the storage belongs to a cluster, with StorageFull, StorageFailed, or any error of
 * `groups`.
 */
export async function restoreCluster(options: RestoreClusterOptions): Promise<string> {
  const { storage, runtime, replaces, nodeId = FOUNDER_ID } = options;
  const randomBytes = (length: number): Uint8Array => runtime.randomBytes(length);
  const catalog = new NodeCatalog(storage.catalog);
  const record = await catalog.load();
  if (record.clusterId !== undefined) throw belongsTo(record.clusterId);
  const incarnation = record.incarnation ?? toHex(randomBytes(INCARNATION_BYTES));
  const clusterId =
    replaces === undefined ? toHex(randomBytes(CLUSTER_ID_BYTES)) : nextIncarnation(replaces, randomBytes);
  const mark = { ...FIRST, confState: soleVoter(nodeId) };
  const staged: StagedSnapshot[] = [];
  for await (const { group, state } of options.groups) {
    staged.push(await stageSnapshot(storage.snapshots, group, mark, state));
  }
  const groups = [METADATA_GROUP, ...staged.map(({ group }) => group)];
  const metadata = restoredMetadata({ ...options, nodeId }, { clusterId, incarnation, groups });
  staged.push(await stageSnapshot(storage.snapshots, METADATA_GROUP, mark, metadataSnapshot(metadata, undefined)));
  const held = groups.map((group) => {
    return { group, incarnation: 0, founders: undefined, established: false };
  });
  await catalog.saveStart(incarnation, record.hostEpoch);
  await catalog.saveMembership({ clusterId, nodeId, clusterEpoch: 0, groups: held, metadata, staged });
  await finishStaged(catalog, storage.snapshots, { ...record, nodeId, staged });
  return clusterId;
}

function restoredMetadata(
  { nodeId, nodeName, replicationFactor, vshards }: RestoreClusterOptions & { readonly nodeId: number },
  made: { readonly clusterId: string; readonly incarnation: string; readonly groups: readonly number[] },
): MetadataState {
  const node: NodeInfo = {
    id: nodeId,
    name: nodeName,
    // The node tells them when it starts.
    addresses: [],
    state: 'active',
    incarnation: made.incarnation,
    voter: true,
    versions: WIRE_VERSIONS,
    spkiPins: [],
  };
  const placements = made.groups.map((group) => {
    return { group, incarnation: 0, confIndex: FIRST.index, voters: [nodeId], learners: [] };
  });
  const routing = createRoutingTable(placements, vshards);
  return {
    ...EMPTY_METADATA,
    index: FIRST.index,
    clusterId: made.clusterId,
    replicationFactor,
    topology: withNode(EMPTY_TOPOLOGY, node),
    routing,
    targets: targetsOf(routing),
  };
}

function belongsTo(clusterId: string): FlotillaError<'InvalidArgument'> {
  const reason = `the data folder belongs to cluster ${clusterId} already. Restore into an empty one`;
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'data folder', reason } });
}
