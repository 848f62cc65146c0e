import { type FlotillaError, invalidArgument } from '@flotilla/errors/internal';
import { type GroupPlacement, METADATA_GROUP, type NodeInfo, type RoutingTable } from '@flotilla/routing';
import type { Runtime } from '@flotilla/runtime';
import { nextIncarnation } from '@flotilla/wire/internal';
import type { HeldGroup } from '../../host/catalog/host-catalog.js';
import { onlyVoters, type StagedSnapshot, stageSnapshot } from '../../host/snapshot/staged-snapshot.js';
import type { PinnedSnapshot, StateMachine } from '../../host/state-machine.js';
import { finishStaged } from '../bootstrap/node-catalog.js';
import { unsafeChange } from '../metadata/cluster-errors.js';
import { metadataSnapshot, MetadataStateMachine } from '../metadata/metadata-state-machine.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { type AccessOptions, recoveredAccess } from './recovered-access.js';
import { RecoveredSplits } from './recovered-splits.js';
import { type ClusterRecoveryReport, replicaRecoveries } from './recovery-report.js';
import { checkpointIn, type RecoveryFolders, stateIn } from './state-on-disk.js';
import { readStoppedNode, type StoppedNode, type StoredNode, StoredReplica } from './stopped-node.js';

/** Options for `ClusterRecovery`. */
export interface ClusterRecoveryOptions {
  readonly storage: StoppedNode;
  /** Without `wallClock`, the new incarnation is only later than that of this storage. */
  readonly runtime: Pick<Runtime, 'randomBytes'> & Partial<Pick<Runtime, 'wallClock'>>;
  /** Creates an empty state machine for a data group, as in the node's options. */
  readonly stateMachine: (group: number) => StateMachine;
  /** As in the node's options. */
  readonly metadataStateMachine?: () => StateMachine;
  /** Set if the machines keep their state on disk. */
  readonly folders?: RecoveryFolders | undefined;
}

/** Options for `recover`. */
export interface RecoverOptions extends AccessOptions {
  /** Start groups of which this node holds nothing without data. Otherwise such a group makes the recovery fail. */
  readonly startLostGroupsEmpty?: boolean;
  /** Called with the state machine of each data group once it has the whole log, before its state is written. */
  readonly replayed?: (group: number, machine: StateMachine) => void;
}

/**
 * Makes one stopped node the whole cluster after the majority is permanently lost. The node keeps its whole logs and
 * becomes the only voter. The cluster gets a new incarnation, so that former members are refused.
 *
 * The new state is staged first, and one catalog save commits it. After a crash, the node is either unchanged or
 * recovered.
 */
export class ClusterRecovery {
  readonly report: ClusterRecoveryReport;
  readonly #options: ClusterRecoveryOptions;
  readonly #stored: StoredNode;
  readonly #state: MetadataState;
  readonly #userMachine: StateMachine | undefined;
  readonly #replicas: ReadonlyMap<number, StoredReplica>;

  private constructor(
    options: ClusterRecoveryOptions,
    stored: StoredNode,
    metadata: { readonly state: MetadataState; readonly userMachine: StateMachine | undefined },
    replicas: ReadonlyMap<number, StoredReplica>,
  ) {
    this.#options = options;
    this.#stored = stored;
    this.#state = metadata.state;
    this.#userMachine = metadata.userMachine;
    this.#replicas = replicas;
    const { clusterId = '', nodeId } = stored.record;
    const nodes = [...this.#state.topology.nodes.values()];
    this.report = {
      clusterId,
      node: ownEntry(nodes, nodeId),
      others: nodes.filter(({ id, state }) => id !== nodeId && state !== 'decommissioned'),
      voters: this.#state.routing.groups.get(METADATA_GROUP)?.voters ?? [],
      groups: replicaRecoveries(this.#state, nodeId, replicas),
    };
  }

  /**
   * Reads the node's storage without changing it.
   *
   * @throws InvalidArgument if it never belonged to a cluster; StorageCorrupt, IncompatibleVersion, StorageFailed
   */
  static async open(options: ClusterRecoveryOptions): Promise<ClusterRecovery> {
    const stored = await readStoppedNode(options.storage);
    const { clusterId, groups } = stored.record;
    if (clusterId === undefined) throw refused('it belongs to no cluster, so there is nothing to recover');
    const replicas = new Map<number, StoredReplica>();
    for (const { group } of groups) {
      const folder = group === METADATA_GROUP ? undefined : options.folders?.own(group);
      const checkpoint =
        folder === undefined ? undefined : await checkpointIn(options.stateMachine(group), group, folder);
      replicas.set(group, new StoredReplica(group, stored, checkpoint));
    }
    return new ClusterRecovery(options, stored, await latestMetadata(options, stored, replicas), replicas);
  }

  get hasTokenKeys(): boolean {
    return this.#state.access.keys.size > 0;
  }

  /** Whether this node is the whole cluster already. A recovery then only begins a new incarnation. */
  get isAlone(): boolean {
    const { node, others, groups } = this.report;
    const placements = [...this.#state.routing.groups.values()];
    return (
      others.length === 0 &&
      groups.every(({ role }) => role === 'voter') &&
      placements.every(({ voters }) => voters.length === 1 && voters[0] === node.id)
    );
  }

  /**
   * Makes the node the only member. Resolves to the cluster id.
   *
   * @throws UnsafeMembershipChange if groups would lose their data without `startLostGroupsEmpty`; StorageFull or
   * StorageFailed, which leave the node unchanged
   */
  async recover(options: RecoverOptions = {}): Promise<string> {
    const lost = this.report.groups.filter(({ role }) => role === 'none').map(({ group }) => group);
    if (lost.length > 0 && options.startLostGroupsEmpty !== true) throw groupsLost(this.report.node.id, lost);
    const { storage, runtime } = this.#options;
    const { catalog, record } = this.#stored;
    const replaces = this.report.clusterId;
    const clusterId = nextIncarnation(replaces, (length) => runtime.randomBytes(length), runtime.wallClock?.());
    const { routing, staged } = await this.#stageDataGroups(options);
    const indexes = new Map([...routing.groups.keys()].map((group) => [group, this.#markOf(group).index]));
    const access = recoveredAccess(this.#state.access, options, runtime.wallClock?.() ?? 0);
    const metadata = soleMemberState({ ...this.#state, clusterId, routing, access }, this.report.node, indexes);
    staged.push(await this.#stage(METADATA_GROUP, metadataSnapshot(metadata, this.#userMachine)));
    const groups = [...indexes.keys()].map((group) => this.#held(group, metadata));
    const { nodeId, clusterEpoch } = record;
    const membership = { clusterId, nodeId, clusterEpoch, groups, metadata, staged, recovery: { replaces } };
    await catalog.saveMembership(membership);
    // The new cluster begins with this folder, so nobody can have a later copy.
    storage.catalog.copyMark?.set(false);
    await finishStaged(catalog, storage.snapshots, { ...record, ...membership });
    return clusterId;
  }

  #markOf(group: number): { readonly index: number; readonly term: number } {
    const next = this.#replicas.get(group)?.next ?? { index: 1, term: 1 };
    // A node may know more of group 0 than its own replica has, or have none.
    return group === METADATA_GROUP ? { ...next, index: Math.max(next.index, this.#state.index + 1) } : next;
  }

  async #stageDataGroups(options: RecoverOptions): Promise<{ routing: RoutingTable; staged: StagedSnapshot[] }> {
    const splits = new RecoveredSplits(this.#state);
    const staged: StagedSnapshot[] = [];
    // A parent may add children to the routing.
    const after = (last: number): number | undefined => [...splits.routing.groups.keys()].find((id) => id > last);
    for (let group = after(METADATA_GROUP); group !== undefined; group = after(group)) {
      staged.push(await this.#stage(group, await this.#replayed(group, splits, options)));
    }
    return { routing: splits.routing, staged };
  }

  #stage(group: number, state: PinnedSnapshot): Promise<StagedSnapshot> {
    const mark = { ...this.#markOf(group), confState: onlyVoters([this.report.node.id]) };
    return stageSnapshot([this.#options.storage.snapshots], group, mark, state);
  }

  async #replayed(group: number, splits: RecoveredSplits, options: RecoverOptions): Promise<PinnedSnapshot> {
    const { stateMachine, folders, storage } = this.#options;
    const own = folders && { machine: stateMachine(group), folder: folders.own(group) };
    const machine = stateMachine(group);
    await machine.open?.({ group, folder: (await folders?.empty(group, splits.holdsForks)) as string });
    const replica = this.#replicas.get(group);
    if (replica !== undefined && replica.lastIndex > 0) {
      await replica.replay(machine, storage.snapshots, own && (() => stateIn(own.machine, group, own.folder)));
    } else if (!(await splits.restore(group, machine)) && options.startLostGroupsEmpty !== true) {
      throw groupsLost(this.report.node.id, [group]);
    }
    splits.finish(group, machine, this.#markOf(group));
    options.replayed?.(group, machine);
    return machine.snapshot();
  }

  #held(group: number, { routing }: MetadataState): HeldGroup {
    const known = this.#stored.record.groups.find((held) => held.group === group);
    const incarnation = routing.groups.get(group)?.incarnation ?? 0;
    return { group, incarnation, founders: undefined, established: known?.established ?? false };
  }
}

/** The newer of the metadata in the node's replica of group 0 and that in its catalog. */
async function latestMetadata(
  { storage, metadataStateMachine }: ClusterRecoveryOptions,
  { record }: StoredNode,
  replicas: ReadonlyMap<number, StoredReplica>,
): Promise<{ readonly state: MetadataState; readonly userMachine: StateMachine | undefined }> {
  const userMachine = metadataStateMachine?.();
  const machine = new MetadataStateMachine({ user: userMachine, listener: () => undefined });
  await replicas.get(METADATA_GROUP)?.replay(machine, storage.snapshots);
  const state = machine.state.index >= record.metadata.index ? machine.state : record.metadata;
  return { state, userMachine };
}

function ownEntry(nodes: readonly NodeInfo[], id: number): NodeInfo {
  const own = nodes.find((node) => node.id === id);
  if (own === undefined) throw refused(`it is that of node ${id}, which its cluster does not know`);
  return own;
}

function refused(reason: string): FlotillaError<'InvalidArgument'> {
  return invalidArgument('data folder', reason, { message: `the data folder cannot be recovered: ${reason}` });
}

function groupsLost(node: number, groups: readonly number[]): FlotillaError {
  return unsafeChange(
    { node, group: groups[0] ?? 0, voters: 0, required: 1 },
    `node ${node} holds nothing of group${groups.length === 1 ? '' : 's'} ${groups.join(', ')}: all data there would be lost. ` +
      'Recover a node that holds them, or say that they are to start empty',
  );
}

/**
 * The metadata of a cluster that consists of one node, the only voter of every group. The ids of the former nodes stay
 * reserved. The versions rise, so that clients adopt the new metadata.
 *
 * @param indexes The log index of each group's new snapshot
 */
function soleMemberState(state: MetadataState, node: NodeInfo, indexes: ReadonlyMap<number, number>): MetadataState {
  const { topology, routing } = state;
  const alone = ({ group, incarnation }: GroupPlacement, confIndex: number): GroupPlacement => {
    return { group, incarnation, confIndex, voters: [node.id], learners: [] };
  };
  const groups = [...routing.groups.values()];
  return {
    ...state,
    cordons: new Map(),
    cordonEnds: new Map(),
    movesPaused: false,
    replacements: new Map(),
    keyMarks: new Map(),
    index: indexes.get(METADATA_GROUP) ?? 0,
    splits: [],
    repairs: [],
    topology: {
      version: topology.version + 1,
      lastNodeId: Math.max(topology.lastNodeId, node.id),
      nodes: new Map([[node.id, { ...node, state: 'active', voter: true }]]),
    },
    routing: {
      ...routing,
      version: routing.version + 1,
      groups: new Map(
        groups.map((placement) => [placement.group, alone(placement, indexes.get(placement.group) ?? 0)]),
      ),
    },
    targets: new Map(groups.map((placement) => [placement.group, alone(placement, 0)])),
  };
}
