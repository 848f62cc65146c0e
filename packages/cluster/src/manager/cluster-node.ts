import {
  check,
  checkOptionNames,
  checkOptions,
  FLAG,
  FlotillaError,
  FUNCTION,
  LIST,
  record,
  SIGNAL,
  WHOLE,
} from '@flotilla/errors';
import {
  canonicalAddress,
  type ClusterTopology,
  groupOfVshard,
  METADATA_GROUP,
  type NodeMemory,
  type RoutingTable,
} from '@flotilla/routing';
import type { SnapshotMark } from '@flotilla/storage';
import type { Connection } from '@flotilla/transport';
import { checkChange, checkProposal, checkWait } from '../host/options/argument-checks.js';
import { finishStaged } from './bootstrap/finish-staged.js';
import { NodeCatalog, type NodeRecord } from './bootstrap/node-catalog.js';
import { checkClusterConfig, type CheckedClusterConfig } from './cluster-config.js';
import { type ClusterNodeOptions, nodeParts } from './cluster-node-options.js';
import type { ProposalSink, Proposed, ReadSink } from '../host/group/completion-sink.js';
import type { GroupObserver } from '../host/group/group-observer.js';
import type { GroupLoad, GroupStatus, PeerProgress, ReachableVoters } from '../host/group/group-status.js';
import type { LifecycleState } from './lifecycle/lifecycle-state.js';
import type { LifecycleListener } from './lifecycle/lifecycle.js';
import type { Handover } from './leaders/leadership-handover.js';
import type { FullMember } from './members/full-members.js';
import type { Members } from './members/members.js';
import type { QuotaReport } from './members/quota-report.js';
import type { MetadataProposed } from './metadata/metadata-result.js';
import type { HostedGroups, WaitOptions } from '../host/group-set/hosted-groups.js';
import { NodeLife } from './node-lifecycle.js';
import { registerClusterMetrics } from './observability/cluster-metrics.js';
import type { PendingSplit } from './metadata/metadata-state.js';
import { MetricsRegistry } from './observability/metrics-registry.js';
import { nodeStatusOf } from './observability/node-report.js';
import type { NodeStatus, ReadinessCheck } from './observability/node-status.js';
import { readinessChecks } from './observability/readiness.js';
import type {
  MigrateOptions,
  MigrationResult,
  ReplicationFactorOptions,
  SplitOptions,
  SplitResult,
} from './admin/manual-moves.js';
import type { SweepOptions } from './rebalancer/sweeper.js';
import type { SweepReport } from './rebalancer/sweep-report.js';
import type { RepairOptions, RepairResult } from './admin/repair-commands.js';
import type { StateMachine } from '../host/state-machine.js';

/** Where a group's leader is, as far as this node knows. */
export interface LeaderHint {
  readonly node: number;
  /** Undefined where the leader can only be reached over connections that it opens. */
  readonly address: string | undefined;
}

/** The metadata group's face. */
export interface MetadataFace {
  /**
   * Commits an opaque user command in group 0, through its leader wherever that is, and resolves after it was applied
   * there. Rejects with NotReady, NotLeader, LimitExceeded, or with an unknown outcome (ProposalOutcomeUnknown,
   * Timeout, ConnectionClosed).
   */
  propose(command: Uint8Array, options?: WaitOptions): Promise<MetadataProposed>;
}

/**
 * A node of a cluster: all groups it holds, its place in the cluster, and what others see of it.
 *
 * Methods that need a group refuse with NotReady until the node belongs to a cluster, and with Shutdown after `stop`.
 */
export class ClusterNode implements AsyncDisposable {
  readonly #life: NodeLife;
  readonly #metrics = new MetricsRegistry();

  private constructor(life: NodeLife) {
    this.#life = life;
    registerClusterMetrics(this.#metrics, {
      lifecycle: () => life.lifecycle.state,
      epoch: () => life.epoch.current(),
      groups: () => this.groupStatuses(),
      leaderOf: (group) => life.member?.servingLeader(group),
      groupsWithoutQuorum: () => [...this.routing().groups.keys()].filter((id) => life.member?.hasQuorum(id) === false),
      links: () => life.links.report(),
      loop: () => life.member?.data.metrics,
      log: () => life.member?.data.logStats,
      progress: (group) => this.progress(group),
      rebalancer: () => life.member?.control.rebalancer.metrics,
      events: life.events,
    });
  }

  /**
   * Opens storage and listeners, then restarts, founds a cluster or joins one. Resolves once the node listens.
   * `whenReady` waits until it serves, and reports errors of log recovery. `stop` and a failed start close the given
   * storage and transports.
   *
   * @throws InvalidArgument, InvalidConfig, AddressInUse, StorageLocked, StorageCorrupt, StorageFailed,
   * IncompatibleVersion
   */
  static async start(options: ClusterNodeOptions): Promise<ClusterNode> {
    record('options', options);
    const parts = nodeParts(options);
    let life: NodeLife | undefined;
    try {
      check('transports', options.transports, LIST);
      check('stateMachine', options.stateMachine, FUNCTION);
      const config = checkClusterConfig(options.config, canonicalAddress);
      const catalog = new NodeCatalog(parts.catalog);
      const record = await finishStaged(catalog, parts.snapshots, await catalog.load());
      checkIdentity(config, record);
      life = new NodeLife(parts, config, catalog, record);
      await life.open();
    } catch (error) {
      // Report the start error, not errors of the cleanup.
      await Promise.allSettled([life === undefined ? parts.close() : life.stop()]);
      throw error;
    }
    void life.run();
    return new ClusterNode(life);
  }

  // Who this node is

  /** 0 until the node has an id. */
  get nodeId(): number {
    return this.#life.nodeId;
  }

  /** 32 hexadecimal digits; undefined until the node belongs to a cluster. */
  get clusterId(): string | undefined {
    return this.#life.clusterId;
  }

  /** 16 hexadecimal digits: minted when the data folder was formatted. */
  get incarnation(): string {
    return this.#life.incarnation;
  }

  /** What this node advertises, canonical, ports resolved. */
  get addresses(): readonly string[] {
    return this.#life.addresses;
  }

  /** What this node listens on, canonical, ports resolved. */
  get listening(): readonly string[] {
    return this.#life.listening;
  }

  /** The cluster epoch: the highest seen. */
  get epoch(): number {
    return this.#life.epoch.current();
  }

  /** The node's lifecycle state. */
  get lifecycle(): LifecycleState {
    return this.#life.lifecycle.state;
  }

  /** Tells of every transition until the returned function is called. */
  watchLifecycle(listener: LifecycleListener): () => void {
    return this.#life.lifecycle.watch(listener);
  }

  /** Resolves once the node is ready. Rejects with what made it fail, Shutdown, or Aborted. */
  whenReady(signal?: AbortSignal): Promise<void> {
    return this.#life.lifecycle.whenReady(signal);
  }

  // What it knows of the cluster

  /** Nodes of the cluster as group 0 has them; without nodes until this node belongs to one. Immutable. */
  topology(): ClusterTopology {
    return this.#life.view.state.topology;
  }

  /** vShards and groups as group 0 has them. Immutable. */
  routing(): RoutingTable {
    return this.#life.view.state.routing;
  }

  /** Splits that have begun and not ended. A child serves its vShards before the routing names it. */
  pendingSplits(): readonly PendingSplit[] {
    return this.#life.view.state.splits;
  }

  /** Calls back after topology, routing or placement changed here, until the returned function is called. */
  watchMetadata(listener: () => void): () => void {
    return this.#life.view.watch(listener);
  }

  /** The leader of any group: from the local replica if there is one, and otherwise as last announced. */
  leaderHint(group: number): LeaderHint | undefined {
    const { member } = this.#life;
    const node = member?.control.leaders.leaderOf(group);
    return node === undefined ? undefined : { node, address: member?.peers.addressOf(node) };
  }

  /**
   * How many voters a group has, and how many of them this node can reach, itself included; undefined: it knows no such
   * group.
   */
  reachableVoters(group: number): ReachableVoters | undefined {
    return this.#life.member?.reachableVoters(group);
  }

  /** Whether the disk is full or hangs. Until that ends this node applies nothing new, and its peers do without it. */
  get isDiskStuck(): boolean {
    return this.#life.member?.data.isSilent ?? false;
  }

  /** The leader of the group that holds the vShard, from the live state of the group on this node. */
  leaderForVshard(vshard: number): number | undefined {
    const group = groupOfVshard(this.routing(), vshard);
    const groups = this.#life.member?.data.groups;
    return group === undefined || groups?.hasGroup(group) !== true ? undefined : groups.status(group).leader;
  }

  /**
   * Whether every member understands what needs this cluster level, so that it may be written: entries, formats,
   * requests. Once true it stays true. Never ask it inside a state machine's `apply`, whose replicas must not depend on
   * it.
   */
  mayUse(level: number): boolean {
    return level <= this.#life.view.state.level;
  }

  // Groups

  /** Groups held. */
  get groupCount(): number {
    return this.#life.member?.data.groups.groupCount ?? 0;
  }

  /** @throws GroupNotFound, NotReady, Shutdown */
  groupStatus(group: number): GroupStatus {
    return this.#groups().status(group);
  }

  /** The statuses of all local groups, by id. Empty until the node belongs to a cluster. */
  groupStatuses(): readonly GroupStatus[] {
    return this.#life.member?.data.groups.statuses() ?? [];
  }

  /** The queue and log sizes of all local groups. Empty until the node belongs to a cluster. */
  groupLoads(): readonly GroupLoad[] {
    return this.#life.member?.data.groups.loads() ?? [];
  }

  /**
   * The highest index that `peer` is known to hold durably; undefined where this node does not lead the group or has no
   * such peer.
   */
  matchIndex(group: number, peer: number): number | undefined {
    return this.#groups().matchIndex(group, peer);
  }

  /** Progress of all peers of a led group by id; undefined where this node does not lead it. */
  progress(group: number): ReadonlyMap<number, PeerProgress> | undefined {
    return this.#groups().progress(group);
  }

  /** The newest durable snapshot of the group on this node. */
  snapshotMetadata(group: number): SnapshotMark | undefined {
    return this.#groups().snapshotMetadata(group);
  }

  /**
   * Takes a snapshot of the group's state on this node now, whatever the compaction policy says; resolves with its mark
   * when it is durable. Rejects with GroupNotFound, GroupStopped, StorageFailed, NotReady or Shutdown.
   */
  async snapshotNow(group: number): Promise<SnapshotMark> {
    return this.#life.requireMember().data.snapshotNow(group);
  }

  /**
   * Proposes a command to a data group; its outcome goes to `sink`, also when it is refused, which may be within the
   * call.
   */
  submit(group: number, command: Uint8Array, sink: ProposalSink, slot: number): void {
    const refusal = group === METADATA_GROUP ? notForMetadata() : this.#life.refusal();
    if (refusal === undefined) this.#groups().submit(group, command, sink, slot);
    else sink.failed(slot, refusal);
  }

  /** Asks for a linearizable read of a group, on its leader or a follower; its outcome goes to `sink`. */
  submitRead(group: number, sink: ReadSink, slot: number): void {
    const refusal = this.#life.refusal();
    if (refusal === undefined) this.#groups().submitRead(group, sink, slot);
    else sink.failed(slot, refusal);
  }

  /**
   * Proposes a command to a data group held here and resolves after it was applied on this node. Group 0 takes
   * `metadata.propose` only.
   *
   * Rejects with GroupNotFound, NotLeader, Overloaded, LimitExceeded, ProposalDropped, NotReady (definite), or with an
   * unknown outcome.
   */
  async proposeToGroup(group: number, command: Uint8Array, options?: WaitOptions): Promise<Proposed> {
    checkProposal(command, options);
    if (group === METADATA_GROUP) throw notForMetadata();
    return this.#groups().proposeToGroup(group, command, options);
  }

  /** Proposes to the group that owns the vShard. Can also reject with VShardNotMapped. */
  async proposeToVshard(vshard: number, command: Uint8Array, options?: WaitOptions): Promise<Proposed> {
    const group = groupOfVshard(this.routing(), vshard);
    this.countRequest(vshard);
    if (group !== undefined) return this.proposeToGroup(group, command, options);
    throw new FlotillaError('VShardNotMapped', {
      message: `vShard ${vshard} belongs to no group that this node knows of`,
      details: { vshard },
    });
  }

  /** Counts a request for a vShard, so that the rebalancer can split a busy group. `proposeToVshard` does it itself. */
  countRequest(vshard: number): void {
    this.#life.traffic.count(vshard);
  }

  /** What `countRequest` has counted since the start, by vShard. A counter wraps at 2^32. */
  requestCounts(): readonly number[] {
    return [...this.#life.traffic.requests];
  }

  /** Resolves with the read index once this node has applied it: what its state machine then shows is linearizable. */
  async readIndex(group: number, options?: WaitOptions): Promise<number> {
    checkWait(options);
    return this.#groups().readIndex(group, options);
  }

  /** Resolves when `index` is applied on this node (`reached`), or the group was dropped (`gone`). */
  async waitApplied(group: number, index: number, options?: WaitOptions): Promise<'reached' | 'gone'> {
    checkWait(options);
    return this.#groups().waitApplied(group, index, options);
  }

  /** The state machine of a data group on this node, for reads. @throws GroupNotFound, NotReady */
  stateMachine(group: number): StateMachine {
    return this.#groups().stateMachine(group);
  }

  /** Tells of what happens in groups, until the returned function is called; also of groups that are opened later. */
  observe(observer: GroupObserver): () => void {
    return this.#life.observers.add(observer);
  }

  /**
   * Tells the other members whether this node is out of memory (undefined: it is not), so that leaders can refuse
   * writes. Call it periodically: it has no effect before the node is a member.
   */
  reportQuota(exceeded: QuotaReport | undefined): void {
    this.#life.member?.control.fullMembers.report(exceeded);
    this.#life.member?.control.rebalancer.checkMemory();
  }

  /**
   * Says how to measure this node's memory, so that it gets no more replicas than fit. `reportQuota` then also asks
   * for replicas to be moved away when memory runs short.
   */
  measureMemory(measure: () => NodeMemory): void {
    this.#life.measureMemory = measure;
  }

  /** A voter of a group held here that has reported to have no memory for more data. */
  fullVoterOf(group: number): FullMember | undefined {
    return this.#life.member?.control.fullMembers.voterOf(group);
  }

  // The cluster

  /** Commands of group 0. */
  get metadata(): MetadataFace {
    return {
      propose: async (command, options) => {
        checkProposal(command, options);
        const { index, term, value } = await this.#life
          .requireMember()
          .control.metadata.propose({ kind: 'user', command }, options);
        return { index, term, result: value };
      },
    };
  }

  /** Nodes and replicas: list, add, remove, replace. Through group 0's leader, wherever that is. */
  get members(): Members {
    return this.#life.requireMember().admin.members;
  }

  /** Hands the leadership of a group to one of its voters, once that has caught up; resolves when it leads. */
  async transfer(group: number, to: number, options: WaitOptions = {}): Promise<void> {
    check('group', group, WHOLE);
    check('to', to, WHOLE);
    checkChange('transfer', options);
    return this.#life.requireMember().admin.moves.transfer(group, to, options);
  }

  /**
   * Looks now at where replicas are and how busy the nodes are, and moves some; resolves once the moves are decided.
   * Group 0's leader does it, wherever that is. Rejects with IncompatibleVersion below cluster level 2, NotReady or
   * NotLeader.
   */
  async rebalance(options: SweepOptions & WaitOptions = {}): Promise<SweepReport> {
    checkChange('rebalance', options, { dryRun: FLAG });
    const { dryRun = false, ...wait } = options;
    const [report] = await this.#life.requireMember().control.rebalancer.ask(dryRun ? 'dry-run' : 'sweep', wait);
    if (report !== undefined) return report;
    const from = 'the leader of group 0';
    throw new FlotillaError('UnexpectedResponse', { message: `${from} answered without a report`, details: { from } });
  }

  /**
   * Splits vShards off into a new group on the same voters; resolves when the split has ended. Rejects with
   * InvalidArgument, also while clients of release 0.1 are in use, with NotReady while the group moves or splits,
   * or as `rebalance` does.
   */
  async split(group: number, options: SplitOptions = {}): Promise<SplitResult> {
    checkChange('split', options, { vshards: LIST, force: FLAG });
    return this.#life.requireMember().admin.moves.split(group, options);
  }

  /**
   * Gives a vShard a group of its own, and moves one of its replicas to a node. Rejects as `split` does, or with
   * QuotaExceeded if it does not fit. A failure after the split has the outcome `unknown`.
   */
  async migrate(vshard: number, node: number, options: MigrateOptions = {}): Promise<MigrationResult> {
    checkChange('migrate', options, { force: FLAG });
    return this.#life.requireMember().admin.moves.migrate(vshard, node, options);
  }

  /**
   * Sets the number of voters of each data group, from 1 to 9. The groups follow one replica at a time. Rejects with
   * InvalidArgument if there are fewer servers, with QuorumLost or UnsafeMembershipChange if a group could not follow,
   * and with IncompatibleVersion below cluster level 3.
   */
  async setReplicationFactor(factor: number, options: ReplicationFactorOptions = {}): Promise<void> {
    checkChange('setReplicationFactor', options, { wait: FLAG });
    return this.#life.requireMember().admin.moves.setReplicationFactor(factor, options);
  }

  /**
   * Continues each data group that lost its majority from its newest surviving replica, and takes the lost nodes out of
   * the cluster. Acknowledged writes may be lost. Resolves when the groups serve. Rejects with UnsafeMembershipChange if
   * a named group has a majority or a group has no replica left, with QuorumLost if group 0 has no majority, and with
   * IncompatibleVersion below cluster level 3.
   */
  async repair(options: RepairOptions = {}): Promise<RepairResult> {
    checkOptionNames(options, ['signal', 'groups', 'dryRun', 'startLostGroupsEmpty', 'lostNodes']);
    checkOptions(options, { signal: SIGNAL, groups: LIST, dryRun: FLAG, startLostGroupsEmpty: FLAG, lostNodes: LIST });
    return this.#life.requireMember().admin.repairs.repair(options);
  }

  /**
   * What the last sweeps of the rebalancer did, oldest first, as group 0's leader remembers them. Rejects as
   * `rebalance` does.
   */
  async rebalanceLog(wait: WaitOptions = {}): Promise<readonly SweepReport[]> {
    return this.#life.requireMember().control.rebalancer.ask('log', wait);
  }

  /**
   * Moves all leadership to other voters. Call it before `stop` to avoid elections. Resolves when nothing more can
   * move, or after `timeoutMs` (default 5,000). Never rejects.
   */
  async handOver({ timeoutMs = 5_000 }: { readonly timeoutMs?: number } = {}): Promise<Handover> {
    const member = this.#life.refusal() === undefined ? this.#life.member : undefined;
    return (await member?.control.handOver(timeoutMs)) ?? { handedOver: [], kept: [] };
  }

  /**
   * Hands over client connections in the turn in which they were accepted, not yet attached. Without it they are
   * refused.
   */
  serveClients(accept: (connection: Connection) => void): void {
    this.#life.serveClients(accept);
  }

  // Observation

  /** The status of this node. Works without a leader. */
  status(): NodeStatus {
    return nodeStatusOf({
      id: this.#life.nodeId,
      name: this.#life.config.nodeName ?? '',
      incarnation: this.#life.incarnation,
      clusterId: this.#life.clusterId,
      addresses: this.#life.addresses,
      labels: this.#life.config.label,
      lifecycle: this.#life.lifecycle.state,
      storageProblem: this.#storageProblem(),
      epoch: this.#life.epoch.current(),
      hostEpoch: this.#life.hostEpoch,
      metadata: this.#life.view.state,
      groups: this.groupStatuses(),
      loads: this.groupLoads(),
      leaderOf: (group) => this.#life.member?.servingLeader(group),
      links: this.#life.links.report(),
      isAlive: (node) => this.#life.member?.peers.isAlive(node) ?? false,
      isFull: (node) => this.#life.member?.control.fullMembers.has(node) ?? false,
      levelHeldBackBy: this.#life.member?.levelHeldBackBy() ?? [],
    });
  }

  /** Named checks; the node is ready to serve when all are ok. */
  readiness(): readonly ReadinessCheck[] {
    return readinessChecks({
      lifecycle: this.#life.lifecycle.state,
      failure: this.#storageProblem(),
      metadataIndex: this.#life.view.state.index,
      groups: this.groupStatuses(),
      leaderOf: (group) => this.#life.member?.servingLeader(group),
    });
  }

  /** Numbers by name, read when iterated. */
  get metrics(): MetricsRegistry {
    return this.#metrics;
  }

  /**
   * Stops loops, links and listeners, then closes engines, catalog and transports. What waits fails with Shutdown.
   * Idempotent.
   */
  stop(): Promise<void> {
    return this.#life.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #storageProblem(): string | undefined {
    const data = this.#life.member?.data;
    const hangs = this.isDiskStuck ? 'the disk does not complete a write' : undefined;
    return (data?.failure ?? data?.noRoom)?.message ?? hangs;
  }

  #groups(): HostedGroups {
    return this.#life.requireMember().data.groups;
  }
}

function checkIdentity({ nodeId, forceBootstrap, seeds }: CheckedClusterConfig, record: NodeRecord): void {
  if (nodeId !== undefined && record.nodeId !== 0 && nodeId !== record.nodeId) {
    const reason = `is ${nodeId}, and the data folder belongs to node ${record.nodeId}`;
    throw new FlotillaError('InvalidConfig', { message: `nodeId ${reason}`, details: { key: 'nodeId', reason } });
  }
  if (record.clusterId === undefined && record.groups.length > 0) {
    const reason = 'the folder belongs to a RaftNode or MultiRaft, whose groups a ClusterNode would delete';
    throw new FlotillaError('InvalidConfig', { message: `storage: ${reason}`, details: { key: 'storage', reason } });
  }
  if (forceBootstrap && seeds.length === 0 && record.clusterId === undefined) {
    const reason = 'needs the own address among the seeds';
    throw new FlotillaError('InvalidConfig', {
      message: `forceBootstrap ${reason}`,
      details: { key: 'forceBootstrap', reason },
    });
  }
}

function notForMetadata(): FlotillaError {
  const reason = 'group 0 takes commands through metadata.propose only';
  return new FlotillaError('InvalidArgument', { message: reason, details: { argument: 'group', reason } });
}
