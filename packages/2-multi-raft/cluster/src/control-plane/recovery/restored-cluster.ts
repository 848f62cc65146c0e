import { toHex } from '@flotilla/bytes/internal';
import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { type GroupPlacement, type KeyspaceMove, METADATA_GROUP, type NodeInfo } from '@flotilla/routing';
import { createRoutingTable, EMPTY_TOPOLOGY, votersAtRest, withNode } from '@flotilla/routing/internal';
import type { Runtime } from '@flotilla/runtime';
import type { Catalog, SnapshotStore } from '@flotilla/storage';
import { WIRE_VERSIONS } from '@flotilla/wire';
import { CLUSTER_ID_BYTES, SERVING_LEVEL, INCARNATION_BYTES, nextIncarnation } from '@flotilla/wire/internal';
import { onlyVoters, type StagedSnapshot, stageSnapshot } from '../../host/snapshot/staged-snapshot.js';
import type { PinnedSnapshot, StateMachine } from '../../host/state-machine.js';
import { FOUNDER_ID } from '../bootstrap/cluster-bootstrap.js';
import { finishStaged, NodeCatalog, type NodeRecord } from '../bootstrap/node-catalog.js';
import { type AccessState, EMPTY_ACCESS, REVOCATION_LEVEL } from '../metadata/access-state.js';
import { targetsOf } from '../metadata/apply-metadata.js';
import { EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.js';
import { metadataSnapshot } from '../metadata/metadata-state-machine.js';

type LogPosition = Pick<StagedSnapshot, 'index' | 'term'>;

/** A node of a restored cluster. */
interface RestoredNode {
  /** Storage of a node that belongs to no cluster yet. */
  readonly storage: { readonly catalog: Catalog; readonly snapshots: SnapshotStore };
  /** Id of the node (default 1). */
  readonly nodeId?: number;
  readonly nodeName?: string;
  /** Where the other restored nodes dial it. A node that is alone needs none. */
  readonly addresses?: readonly string[];
}

/** Options for `restoreCluster`: the data, and the first node. */
export interface RestoreClusterOptions extends RestoredNode {
  /** Without `wallClock`, the incarnation is only later than that of `replaces`. */
  readonly runtime: Pick<Runtime, 'randomBytes'> & Partial<Pick<Runtime, 'wallClock'>>;
  /** Further nodes, in ascending order of their ids, for data that one node cannot hold. */
  readonly others?: readonly (RestoredNode & { readonly nodeId: number })[];
  readonly replicationFactor: number;
  /** The data group of each vShard. */
  readonly vshards: readonly number[];
  /** Where named keyspaces have moved (default: nowhere). */
  readonly keyspaces?: readonly KeyspaceMove[] | undefined;
  /**
   * The state of each data group, in the form of its state machine's snapshot, and the nodes that get it (default: the
   * first node). Each state is read to its end before the next one is asked for.
   */
  readonly groups: AsyncIterable<{
    readonly group: number;
    readonly state: PinnedSnapshot;
    readonly voters?: readonly number[];
    /** The log position of the state (default: the first entry). */
    readonly position?: LogPosition;
  }>;
  /**
   * The id of a permanently lost cluster. The restored one becomes its next incarnation, so its clients continue.
   * Without it, the cluster gets a new id.
   */
  readonly replaces?: string;
  /** Token keys and revocations (default none). */
  readonly access?: AccessState | undefined;
  /** The cluster level that the states need (default: the lowest that serves). */
  readonly level?: number;
  /** Has the state for the user commands of group 0 (default none). */
  readonly metadataStateMachine?: StateMachine;
}

/** A node whose storage is being written. */
interface NodeWriter {
  readonly info: NodeInfo;
  readonly catalog: NodeCatalog;
  readonly record: NodeRecord;
  readonly snapshots: SnapshotStore;
  readonly staged: StagedSnapshot[];
}

const FIRST: LogPosition = { index: 1, term: 1 };

/**
 * Writes the storage of a cluster with the given data, and resolves to its id. Start its nodes as usual, then let
 * others join. One catalog save commits each node, so a crash leaves it complete or absent.
 *
 * Rejects with InvalidArgument if a storage belongs to a cluster, with StorageFull, StorageFailed, or any error of
 * `groups`.
 */
export async function restoreCluster(options: RestoreClusterOptions): Promise<string> {
  const { runtime, replaces, replicationFactor, others = [], access = EMPTY_ACCESS } = options;
  const randomBytes = (length: number): Uint8Array => runtime.randomBytes(length);
  const writers: NodeWriter[] = [];
  for (const node of [options, ...others]) writers.push(await openWriter(node, randomBytes));
  const ids = writers.map(({ info }) => info.id);
  const placements = [
    placed(METADATA_GROUP, ids.slice(0, votersAtRest(METADATA_GROUP, ids.length, replicationFactor)), FIRST),
  ];
  for await (const { group, state, voters = ids.slice(0, 1), position = FIRST } of options.groups) {
    const placement = placed(group, voters, position);
    placements.push(placement);
    await stage(writers, placement, state, position);
  }
  const clusterId =
    replaces === undefined
      ? toHex(randomBytes(CLUSTER_ID_BYTES))
      : nextIncarnation(replaces, randomBytes, runtime.wallClock?.());
  const routing = createRoutingTable(placements, options.vshards, options.keyspaces);
  const metadata: MetadataState = {
    ...EMPTY_METADATA,
    index: FIRST.index,
    clusterId,
    level: Math.max(options.level ?? 0, access.dropped === undefined ? SERVING_LEVEL : REVOCATION_LEVEL),
    access,
    replicationFactor,
    topology: writers.reduce((topology, { info }) => withNode(topology, info), EMPTY_TOPOLOGY),
    routing,
    targets: targetsOf(routing),
  };
  await stage(
    writers,
    placements[0] as GroupPlacement,
    metadataSnapshot(metadata, options.metadataStateMachine),
    FIRST,
  );
  for (const { info, catalog, record, snapshots, staged } of writers) {
    const groups = staged
      .map(({ group }) => ({ group, incarnation: 0, founders: undefined, established: false }))
      .sort((a, b) => a.group - b.group);
    const membership = { clusterId, nodeId: info.id, clusterEpoch: 0, groups, metadata, staged };
    await catalog.saveStart(info.incarnation, record.hostEpoch);
    await catalog.saveMembership({ ...membership, recovery: { replaces } });
    await finishStaged(catalog, snapshots, { ...record, ...membership });
  }
  return clusterId;
}

async function openWriter(node: RestoredNode, randomBytes: (length: number) => Uint8Array): Promise<NodeWriter> {
  const catalog = new NodeCatalog(node.storage.catalog);
  const record = await catalog.load();
  if (record.clusterId !== undefined) throw alreadyMember(record.clusterId);
  const info: NodeInfo = {
    id: node.nodeId ?? FOUNDER_ID,
    name: node.nodeName,
    // The node corrects them when it starts.
    addresses: node.addresses ?? [],
    state: 'active',
    incarnation: record.incarnation ?? toHex(randomBytes(INCARNATION_BYTES)),
    voter: true,
    versions: WIRE_VERSIONS,
    spkiPins: [],
  };
  return { info, catalog, record, snapshots: node.storage.snapshots, staged: [] };
}

function placed(group: number, voters: readonly number[], { index }: LogPosition): GroupPlacement {
  return { group, incarnation: 0, confIndex: index, voters, learners: [] };
}

async function stage(
  writers: readonly NodeWriter[],
  { group, voters }: GroupPlacement,
  state: PinnedSnapshot,
  { index, term }: LogPosition,
): Promise<void> {
  const holders = writers.filter(({ info }) => voters.includes(info.id));
  const stores = holders.map(({ snapshots }) => snapshots);
  const snapshot = await stageSnapshot(stores, group, { index, term, confState: onlyVoters(voters) }, state);
  for (const { staged } of holders) staged.push(snapshot);
}

function alreadyMember(clusterId: string): FlotillaError<'InvalidArgument'> {
  const reason = `the data folder belongs to cluster ${clusterId} already. Restore into an empty one`;
  return invalidArgument('data folder', reason);
}
