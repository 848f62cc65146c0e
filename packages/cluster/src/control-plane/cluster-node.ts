import { FlotillaError } from '@flotilla/errors';
import {
  check,
  checkOptionNames,
  checkOptions,
  FLAG,
  invalidArgument,
  keepFromProxies,
  LIST,
  SIGNAL,
  unexpectedResponse,
  WHOLE,
} from '@flotilla/errors/internal';
import {
  type ClusterTopology,
  groupOfVshard,
  METADATA_GROUP,
  type NodeMemory,
  type RoutingTable,
} from '@flotilla/routing';
import type { SnapshotMark } from '@flotilla/storage';
import type { Connection } from '@flotilla/transport';
import type { HostedGroups, WaitOptions } from '../host/group-set/hosted-groups.js';
import type { ProposalSink, Proposed, ReadSink } from '../host/group/completion-sink.js';
import type { GroupObserver } from '../host/group/group-observer.js';
import type { GroupLoad, GroupStatus, PeerProgress, ReachableVoters } from '../host/group/group-status.js';
import { checkChange, checkProposal, checkWait } from '../host/options/argument-checks.js';
import type { CallOptions } from '../host/session/retries.js';
import type { StateMachine } from '../host/state-machine.js';
import type {
  MigrateOptions,
  MigrationResult,
  ReplicationFactorOptions,
  SplitOptions,
  SplitResult,
} from './admin/manual-moves.js';
import type { RepairOptions, RepairResult } from './admin/repair-commands.js';
import type { LifecycleListener, LifecycleState } from './events/lifecycle.js';
import type { Handover } from './leaders/leadership-handover.js';
import type { FullMember, QuotaReport } from './members/full-members.js';
import type { Members } from './members/members.js';
import type { MetadataProposed } from './metadata/metadata-result.js';
import type { PendingSplit } from './metadata/metadata-state.js';
import { KeyCalls } from './node/key-calls.js';
import type { NodeLifecycle } from './node/node-lifecycle.js';
import type { ClusterNodeOptions } from './node/node-options.js';
import { startNode } from './node/node-start.js';
import { registerClusterMetrics } from './observability/cluster-metrics.js';
import { MetricsRegistry } from './observability/metrics-registry.js';
import { type NodeStatus, nodeStatusOf } from './observability/node-report.js';
import { type ReadinessCheck, readinessChecks } from './observability/readiness.js';
import type { SweepReport } from './rebalancer/sweep-report.js';
import type { SweepOptions } from './rebalancer/sweeper.js';

/** Where a group's leader is, as far as this node knows. */
export interface LeaderHint {
  readonly node: number;
  /** Undefined where the leader can only be reached over connections that it opens. */
  readonly address: string | undefined;
}

/** The API of group 0. */
export interface MetadataApi {
  /**
   * Commits an opaque user command in group 0, through its leader wherever that is, and resolves after it was applied
   * there. Rejects with NotReady, NotLeader, LimitExceeded, or with an unknown outcome (ProposalOutcomeUnknown,
   * Timeout, ConnectionClosed).
   */
  propose(command: Uint8Array, options?: WaitOptions): Promise<MetadataProposed>;
}

/**
 * A node of a cluster: the groups that it holds, its view of the cluster, and the admin operations.
 *
 * Methods that need a group refuse with NotReady until the node belongs to a cluster, and with Shutdown after `stop`.
 */
export class ClusterNode implements AsyncDisposable {
  readonly #lifecycle: NodeLifecycle;
  readonly #calls: KeyCalls;
  readonly #metrics = new MetricsRegistry();

  static {
    keepFromProxies(this, 'ClusterNode');
  }

  private constructor(lifecycle: NodeLifecycle) {
    this.#lifecycle = lifecycle;
    this.#calls = new KeyCalls(lifecycle);
    registerClusterMetrics(this.#metrics, lifecycle);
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
    return new ClusterNode(await startNode(options));
  }

  /** @internal For member-access.ts. */
  internals(): NodeLifecycle {
    return this.#lifecycle;
  }

  // Identity

  /** 0 until the node has an id. */
  get nodeId(): number {
    return this.#lifecycle.nodeId;
  }

  /** 32 hexadecimal digits; undefined until the node belongs to a cluster. */
  get clusterId(): string | undefined {
    return this.#lifecycle.clusterId;
  }

  /** 16 hexadecimal digits, drawn at random when the data folder was formatted. */
  get incarnation(): string {
    return this.#lifecycle.incarnation;
  }

  /** The addresses that this node advertises, in canonical form and with resolved ports. */
  get addresses(): readonly string[] {
    return this.#lifecycle.addresses;
  }

  /** The addresses that this node listens on, in canonical form and with resolved ports. */
  get listening(): readonly string[] {
    return this.#lifecycle.listening;
  }

  /** The highest cluster epoch that this node has seen. */
  get epoch(): number {
    return this.#lifecycle.epoch.current();
  }

  get lifecycle(): LifecycleState {
    return this.#lifecycle.state;
  }

  /** Calls the listener after every transition, until the returned function is called. */
  watchLifecycle(listener: LifecycleListener): () => void {
    return this.#lifecycle.watch(listener);
  }

  /** Resolves once the node is ready. Rejects with the error that made it fail, Shutdown, or Aborted. */
  whenReady(signal?: AbortSignal): Promise<void> {
    return this.#lifecycle.whenReady(signal);
  }

  // Cluster metadata

  /** The nodes of the cluster, from group 0. Empty until this node belongs to a cluster. Immutable. */
  topology(): ClusterTopology {
    return this.#lifecycle.view.state.topology;
  }

  /** vShards and groups, from group 0. Immutable. */
  routing(): RoutingTable {
    return this.#lifecycle.view.state.routing;
  }

  /** Splits that have begun and not ended. A child serves its vShards before the routing names it. */
  pendingSplits(): readonly PendingSplit[] {
    return this.#lifecycle.view.state.splits;
  }

  /** Calls back after topology, routing or placement changed here, until the returned function is called. */
  watchMetadata(listener: () => void): () => void {
    return this.#lifecycle.view.watch(listener);
  }

  /** The leader of any group: from the local replica if there is one, and otherwise as last announced. */
  leaderHint(group: number): LeaderHint | undefined {
    const { member } = this.#lifecycle;
    const node = member?.control.leaders.leaderOf(group);
    return node === undefined ? undefined : { node, address: member?.peers.addressOf(node) };
  }

  /** How many voters a group has, and how many this node can reach, itself included. Undefined for an unknown group. */
  reachableVoters(group: number): ReachableVoters | undefined {
    return this.#lifecycle.member?.reachableVoters(group);
  }

  /** The slowest link that a commit of a group needs. Undefined if it needs none, or no quorum is connected. */
  quorumLink(group: number): { readonly bytesPerSecond: number; readonly roundTripMs: number } | undefined {
    const { links, member, nodeId } = this.#lifecycle;
    return links.slowestOfQuorum(
      member?.data.groups.set.get(group)?.confState.voters.filter((id) => id !== nodeId) ?? [],
    );
  }

  /** Whether the disk is full or hangs. Until that ends this node applies nothing new, and its peers do without it. */
  get isDiskStuck(): boolean {
    return this.#lifecycle.member?.data.isSilent ?? false;
  }

  /** The leader of the group that holds the vShard, from the live state of the group on this node. */
  leaderForVshard(vshard: number): number | undefined {
    const group = groupOfVshard(this.routing(), vshard);
    const groups = this.#lifecycle.member?.data.groups;
    return group === undefined || groups?.hasGroup(group) !== true ? undefined : groups.status(group).leader;
  }

  /**
   * Whether all members support this cluster level, so that its entries, formats and requests may be used. Once true,
   * it stays true. Never call it in a state machine's `apply`: replicas would diverge.
   */
  mayUse(level: number): boolean {
    return level <= this.#lifecycle.view.state.level;
  }

  /** The generation that a command must name to open its session in a group; 0 if this node knows none. */
  sessionGeneration(group: number): number {
    return this.#lifecycle.member?.generations.of(group) ?? 0;
  }

  // Calls by key

  /**
   * Applies a command exactly once in the group that owns the key, and resolves with its result. Any node takes it, and
   * retries through its own start, elections, moves and splits. The key only selects the group: the state machine does
   * not see it. Each state machine must be wrapped in a `SessionStateMachine`.
   *
   * Rejects with InvalidArgument, InvalidConfig, LimitExceeded, IncompatibleVersion, Timeout, SessionExpired, Aborted or
   * Shutdown. If `outcome` is `unknown`, the command is applied once or never.
   */
  call(key: string | Uint8Array, command: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return this.#calls.call(key, command, options);
  }

  /** Asks the `query` method of the state machine that owns the key. Linearizable, and otherwise like `call`. */
  query(key: string | Uint8Array, question: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    return this.#calls.query(key, question, options);
  }

  // Groups

  /** The number of local groups. */
  get groupCount(): number {
    return this.#lifecycle.member?.data.groups.groupCount ?? 0;
  }

  /** @throws GroupNotFound, NotReady, Shutdown */
  groupStatus(group: number): GroupStatus {
    return this.#groups().status(group);
  }

  /** The statuses of all local groups, by id. Empty until the node belongs to a cluster. */
  groupStatuses(): readonly GroupStatus[] {
    return this.#lifecycle.member?.data.groups.statuses() ?? [];
  }

  /** The queue and log sizes of all local groups. Empty until the node belongs to a cluster. */
  groupLoads(): readonly GroupLoad[] {
    return this.#lifecycle.member?.data.groups.loads() ?? [];
  }

  /** The highest index that `peer` holds durably. Undefined if this node does not lead the group or lacks that peer. */
  matchIndex(group: number, peer: number): number | undefined {
    return this.#groups().matchIndex(group, peer);
  }

  /** The progress of each peer of a group. Undefined if this node does not lead the group. */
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
    return this.#lifecycle.requireMember().data.snapshotNow(group);
  }

  /** Proposes a command to a data group. The outcome goes to `sink`; a refusal may arrive before the call returns. */
  submit(group: number, command: Uint8Array, sink: ProposalSink, slot: number): void {
    const refusal = group === METADATA_GROUP ? notForMetadata() : this.#lifecycle.refusal();
    if (refusal === undefined) this.#groups().submit(group, command, sink, slot);
    else sink.failed(slot, refusal);
  }

  /** Asks for a linearizable read of a group, on its leader or a follower; its outcome goes to `sink`. */
  submitRead(group: number, sink: ReadSink, slot: number): void {
    const refusal = this.#lifecycle.refusal();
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
    this.#lifecycle.traffic.count(vshard);
  }

  /** The counts of `countRequest` since the start, by vShard. A counter wraps at 2^32. */
  requestCounts(): readonly number[] {
    return [...this.#lifecycle.traffic.requests];
  }

  /** Resolves with the read index once this node has applied it. A read of the state machine is then linearizable. */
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

  /** Reports the events of all groups, also of those opened later, until the returned function is called. */
  observe(observer: GroupObserver): () => void {
    return this.#lifecycle.observers.add(observer);
  }

  /**
   * Tells the other members whether this node is out of memory (undefined: it is not), so that leaders can refuse
   * writes. Call it periodically: it has no effect before the node is a member.
   */
  reportQuota(exceeded: QuotaReport | undefined): void {
    this.#lifecycle.member?.control.fullMembers.report(exceeded);
    this.#lifecycle.member?.control.rebalancer.checkMemory();
  }

  /**
   * Sets the function that measures this node's memory, so that it gets no more replicas than fit. `reportQuota` then also asks
   * for replicas to be moved away when memory runs short.
   */
  measureMemory(measure: () => NodeMemory): void {
    this.#lifecycle.measureMemory = measure;
  }

  /** A voter of a group held here that has reported to have no memory for more data. */
  fullVoterOf(group: number): FullMember | undefined {
    return this.#lifecycle.member?.control.fullMembers.voterOf(group);
  }

  // Admin operations

  /** Commands of group 0. */
  get metadata(): MetadataApi {
    return {
      propose: async (command, options) => {
        checkProposal(command, options);
        const { index, term, value } = await this.#lifecycle
          .requireMember()
          .control.metadata.propose({ kind: 'user', command }, options);
        return { index, term, result: value };
      },
    };
  }

  /** Nodes and replicas: list, add, remove, replace. Through group 0's leader, wherever that is. */
  get members(): Members {
    return this.#lifecycle.requireMember().admin.members;
  }

  /** Transfers the leadership of a group to a voter, once that has caught up. Resolves when the voter leads. */
  async transfer(group: number, to: number, options: WaitOptions = {}): Promise<void> {
    check('group', group, WHOLE);
    check('to', to, WHOLE);
    checkChange('transfer', options);
    return this.#lifecycle.requireMember().admin.moves.transfer(group, to, options);
  }

  /**
   * Runs a sweep of the rebalancer now, on group 0's leader. Resolves once the moves are decided. Rejects with NotReady,
   * NotLeader, or IncompatibleVersion below cluster level 2.
   */
  async rebalance(options: SweepOptions & WaitOptions = {}): Promise<SweepReport> {
    checkChange('rebalance', options, { dryRun: FLAG });
    const { dryRun = false, ...wait } = options;
    const [report] = await this.#lifecycle.requireMember().control.rebalancer.ask(dryRun ? 'dry-run' : 'sweep', wait);
    if (report !== undefined) return report;
    throw unexpectedResponse('the leader of group 0', 'the leader of group 0 answered without a report');
  }

  /**
   * Splits vShards off into a new group on the same voters; resolves when the split has ended. Rejects with
   * InvalidArgument, also while clients of release 0.1 are in use, with NotReady while the group moves or splits,
   * or as `rebalance` does.
   */
  async split(group: number, options: SplitOptions = {}): Promise<SplitResult> {
    checkChange('split', options, { vshards: LIST, force: FLAG });
    return this.#lifecycle.requireMember().admin.moves.split(group, options);
  }

  /**
   * Gives a vShard a group of its own, and moves one of its replicas to a node. Rejects as `split` does, or with
   * QuotaExceeded if it does not fit. A failure after the split has the outcome `unknown`.
   */
  async migrate(vshard: number, node: number, options: MigrateOptions = {}): Promise<MigrationResult> {
    checkChange('migrate', options, { force: FLAG });
    return this.#lifecycle.requireMember().admin.moves.migrate(vshard, node, options);
  }

  /**
   * Sets the number of voters of each data group, from 1 to 9. The groups follow one replica at a time. Rejects with
   * InvalidArgument if there are fewer servers, with QuorumLost or UnsafeMembershipChange if a group could not follow,
   * and with IncompatibleVersion below cluster level 3.
   */
  async setReplicationFactor(factor: number, options: ReplicationFactorOptions = {}): Promise<void> {
    checkChange('setReplicationFactor', options, { wait: FLAG });
    return this.#lifecycle.requireMember().admin.moves.setReplicationFactor(factor, options);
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
    return this.#lifecycle.requireMember().admin.repairs.repair(options);
  }

  /** The last sweeps of the rebalancer that group 0's leader remembers, oldest first. Rejects as `rebalance` does. */
  async rebalanceLog(wait: WaitOptions = {}): Promise<readonly SweepReport[]> {
    return this.#lifecycle.requireMember().control.rebalancer.ask('log', wait);
  }

  /**
   * Moves all leadership to other voters. Call it before `stop` to avoid elections. Resolves when nothing more can
   * move, or after `timeoutMs` (default 5,000). Never rejects.
   */
  async handOver({ timeoutMs = 5_000 }: { readonly timeoutMs?: number } = {}): Promise<Handover> {
    const member = this.#lifecycle.refusal() === undefined ? this.#lifecycle.member : undefined;
    return (await member?.control.handOver(timeoutMs)) ?? { handedOver: [], kept: [] };
  }

  /**
   * Passes each client connection, unattached, to `accept` in the turn of its arrival. Otherwise it is refused.
   *
   * @param greeting Returns the bytes that this node's hello carries to a client that asks for them, if they fit
   * @param check Throws to refuse the hello of a client, which then gets the error
   */
  serveClients(
    accept: (connection: Connection) => void,
    greeting?: (remote: Connection['remote'], hello: Uint8Array) => Uint8Array | undefined,
    check?: (remote: Connection['remote'], hello: Uint8Array) => void,
  ): void {
    this.#lifecycle.serveClients(accept, greeting, check);
  }

  // Observation

  /** The status of this node. Works without a leader. */
  status(): NodeStatus {
    return nodeStatusOf(this.#lifecycle);
  }

  /** Named checks; the node is ready to serve when all are ok. */
  readiness(): readonly ReadinessCheck[] {
    return readinessChecks(this.#lifecycle);
  }

  /** The node's metrics. Their values are read during iteration. */
  get metrics(): MetricsRegistry {
    return this.#metrics;
  }

  /** Stops the node, and closes its storage and transports. Pending calls fail with Shutdown. Idempotent. */
  stop(): Promise<void> {
    return this.#lifecycle.stop();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #groups(): HostedGroups {
    return this.#lifecycle.requireMember().data.groups;
  }
}

function notForMetadata(): FlotillaError {
  return invalidArgument('group', 'group 0 takes commands through metadata.propose only');
}
