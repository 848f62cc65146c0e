import { FlotillaError, invalidArgument, isBytes } from '@flotilla/errors/internal';
import { groupOfVshard, METADATA_GROUP, type NodeMemory } from '@flotilla/routing';
import type { SnapshotMark } from '@flotilla/storage';
import type { HostedGroups, WaitOptions } from '../../host/group-set/hosted-groups.js';
import {
  type ProposalSink,
  type Proposed,
  type ReadSink,
  withCopiedResults,
} from '../../host/group/completion-sink.js';
import type { GroupObserver } from '../../host/group/group-observer.js';
import type { GroupLoad, GroupStatus, PeerProgress } from '../../host/group/group-status.js';
import { checkedProposal, checkWait } from '../../host/options/argument-checks.js';
import type { CommandCallOptions } from '../../host/session/keyed-command.js';
import type { CallOptions } from '../../host/session/retries.js';
import type { StateMachine } from '../../host/state-machine.js';
import type { FullMember, QuotaReport } from '../members/full-members.js';
import { KeyCalls } from './key-calls.js';
import type { NodeLifecycle } from './node-lifecycle.js';
import { NodeView } from './node-view.js';

/** The part of a `ClusterNode` that proposes to its groups, and reads from them. */
export abstract class NodeGroups extends NodeView {
  readonly #lifecycle: NodeLifecycle;
  readonly #calls: KeyCalls;

  /** @internal */
  protected constructor(lifecycle: NodeLifecycle) {
    super(lifecycle);
    this.#lifecycle = lifecycle;
    this.#calls = new KeyCalls(lifecycle);
  }

  // Calls by key

  /**
   * Applies a command exactly once in the group that owns the key, and resolves with its result. Any node takes it, and
   * retries through its own start, elections, moves and splits. The key only selects the group: the state machine does
   * not see it. Each state machine must be wrapped in a `SessionStateMachine`.
   *
   * Rejects with InvalidArgument, InvalidConfig, LimitExceeded, IncompatibleVersion, Timeout, SessionExpired, Aborted
   * or Shutdown. If `outcome` is `unknown`, the command is applied once or never.
   */
  call(key: string | Uint8Array, command: Uint8Array, options: CommandCallOptions = {}): Promise<Uint8Array> {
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
    const refusal = group === METADATA_GROUP ? notForMetadata() : this.#lifecycle.writeRefusal();
    if (refusal !== undefined) sink.failed(slot, refusal);
    else if ('leavesBytesUnchanged' in sink) this.#groups().submit(group, command, sink, slot);
    // The group refuses what is not bytes.
    else
      this.#groups().submit(group, isBytes(command) ? new Uint8Array(command) : command, withCopiedResults(sink), slot);
  }

  /** Asks for a linearizable read of a group, on its leader or a follower; its outcome goes to `sink`. */
  submitRead(group: number, sink: ReadSink, slot: number): void {
    const refusal = this.#lifecycle.readRefusal();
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
    const own = checkedProposal(command, options);
    if (group === METADATA_GROUP) throw notForMetadata();
    return this.#lifecycle.requireWriter().data.groups.proposeToGroup(group, own, options);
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
    const refusal = this.#lifecycle.readRefusal();
    if (refusal !== undefined) throw refusal;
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
   * Sets the function that measures this node's memory, so that it gets no more replicas than fit. `reportQuota` then
   * also asks for replicas to be moved away when memory runs short.
   */
  measureMemory(measure: () => NodeMemory): void {
    this.#lifecycle.measureMemory = measure;
  }

  /** A voter of a group held here that has reported to have no memory for more data. */
  fullVoterOf(group: number): FullMember | undefined {
    return this.#lifecycle.member?.control.fullMembers.voterOf(group);
  }

  #groups(): HostedGroups {
    return this.#lifecycle.requireMember().data.groups;
  }
}

function notForMetadata(): FlotillaError {
  return invalidArgument('group', 'group 0 takes commands through metadata.propose only');
}
