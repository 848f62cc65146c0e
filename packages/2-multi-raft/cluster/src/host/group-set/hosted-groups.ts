import { invalidArgument, notReady } from '@flotilla/errors/internal';
import type { ConfChange, ConfChangeV2, ConfState } from '@flotilla/raft-core';
import { EMPTY_CONFIGURATION } from '@flotilla/raft-core/internal';
import type { Runtime } from '@flotilla/runtime';
import type { SnapshotMark } from '@flotilla/storage';
import { untilAborted } from '../async/waits.js';
import { groupNotFound, loopNotStarted } from '../errors.js';
import type { AppliedOutcome } from '../group/applied-watermark.js';
import type { ProposalSink, Proposed, ReadSink } from '../group/completion-sink.js';
import { EMPTY_LOG, GroupLog } from '../group/group-log.js';
import type { GroupObserver, GroupTraceSink } from '../group/group-observer.js';
import {
  DEFAULT_GROUP_RULES,
  DEFAULT_GROUP_TIMING,
  DEFAULT_TICK_MS,
  type GroupLimits,
  groupLimitsFor,
  type GroupRules,
  type GroupTiming,
} from '../group/group-options.js';
import type { GroupLoad, GroupStatus, PeerProgress } from '../group/group-status.js';
import type { Group } from '../group/group.js';
import { queryChecked } from '../group/machine-checks.js';
import { innerOf } from '../group/machine-turns.js';
import type { LivenessSource } from '../group/quiescence.js';
import { suspendAwareClock } from '../group/read-lease.js';
import { KeptVotes } from '../log/recovery.js';
import { checkStateMachine } from '../options/argument-checks.js';
import type { HostState } from '../peers/host-liveness.js';
import type { RunningQuery, StateMachine } from '../state-machine.js';
import { groupLoadOf, groupStatusOf, progressOf } from './group-reports.js';
import { GroupSet, type GroupSpec } from './group-set.js';
import { ProposalPromises, ReadPromises } from './promise-sinks.js';

/** Options for `HostedGroups`. */
export interface HostedGroupsOptions {
  /** A positive safe integer, which must not change while the logs exist. */
  readonly nodeId: number;
  readonly runtime: Runtime;
  /** A fresh, empty state machine for a group; called once each time the group is opened. */
  readonly stateMachine: (group: number) => StateMachine;
  readonly timing?: Partial<GroupTiming> | undefined;
  readonly rules?: Partial<GroupRules> | undefined;
  readonly limits?: Partial<GroupLimits> | undefined;
  /** Length of a tick (default 50 ms). */
  readonly tickMs?: number | undefined;
  /** How many vShards a group holds, for its status (default 0). */
  readonly vshardCount?: (group: number) => number;
  /** Whether a replica with this last index answers vote requests (default: always). */
  readonly mayVote?: (group: number, lastIndex: number) => boolean;
  /** Whether a dropped replica leaves its term and vote on the disk for the next one (default false). */
  readonly keepsVotes?: boolean;
  /** The advertised address of a node, for redirects. Without it they name only the leader's id. */
  readonly addressOf?: (node: number) => string | undefined;
  readonly observers?: readonly GroupObserver[];
  /** Without it, the cores create no trace events. */
  readonly trace?: GroupTraceSink | undefined;
  /**
   * Liveness of other nodes. With it idle groups quiesce, and the owner must call `hostChanged` without delay.
   * Without it, or with lease reads, every group keeps sending its own heartbeats.
   */
  readonly hosts?: LivenessSource | undefined;
}

/** A conf change that was applied. */
export interface ConfChanged {
  readonly group: number;
  readonly index: number;
  readonly term: number;
  /** The configuration as of `index`. */
  readonly confState: ConfState;
}

/** Options for calls that wait. An abort ends the wait; it does not undo what was sent. */
export interface WaitOptions {
  readonly signal?: AbortSignal;
}

/**
 * All Raft groups of this node. It does no I/O: the loop drives it.
 *
 * Every method may be called at any time; work is done in the next turn of the loop. After `stop` of the loop all
 * waiting calls fail with Shutdown.
 */
export class HostedGroups {
  readonly nodeId: number;
  /** The replicas, for the loop and other internal users. */
  readonly set: GroupSet;
  readonly keptVotes: KeptVotes | undefined;
  readonly #options: HostedGroupsOptions;
  /** The configuration that a joining replica's status shows until it has its own. */
  readonly #expected = new Map<number, ConfState>();
  readonly #proposals = new ProposalPromises();
  readonly #reads = new ReadPromises();

  constructor(options: HostedGroupsOptions) {
    checkId('nodeId', options.nodeId, 1);
    this.nodeId = options.nodeId;
    this.#options = options;
    this.keptVotes = options.keepsVotes === true ? new KeptVotes() : undefined;
    this.set = new GroupSet(
      {
        nodeId: options.nodeId,
        timing: { ...DEFAULT_GROUP_TIMING, ...options.timing },
        rules: { ...DEFAULT_GROUP_RULES, ...options.rules },
        limits: { ...groupLimitsFor(options.runtime.memory?.()), ...options.limits },
        tickMs: options.tickMs ?? DEFAULT_TICK_MS,
        mayVote: options.mayVote,
        random: () => options.runtime.random(),
        now: options.rules?.leaseReads === true ? suspendAwareClock(options.runtime) : () => options.runtime.now(),
        // Followers forget a leader that seems dead, and a stopped clock cannot time a lease.
        hosts: options.rules?.leaseReads === true ? undefined : options.hosts,
      },
      options.observers ?? [],
      (node) => options.addressOf?.(node),
      options.trace,
    );
  }

  /** The number of groups on this node. */
  get groupCount(): number {
    return this.set.size;
  }

  /** Ids of the groups held, ascending. */
  groupIds(): number[] {
    return [...this.set.all()].map(({ id }) => id).sort((a, b) => a - b);
  }

  /** Whether this node holds a replica of the group. */
  hasGroup(group: number): boolean {
    return this.set.get(group) !== undefined;
  }

  /**
   * Founds a group: `voters` are its first configuration, the same list on all of them. Does nothing when the group is
   * held.
   *
   * @throws InvalidArgument for ids that are not safe integers (nodes from 1, groups from 0), an empty list, or one
   * without this node; NotReady while the loop does not run, or while a former replica of the group is being dropped.
   */
  addGroup(group: number, voters: readonly number[], options: { readonly incarnation?: number } = {}): void {
    checkId('group', group, 0);
    for (const voter of voters) checkId('voters', voter, 1);
    if (!voters.includes(this.nodeId)) {
      throw invalidArgument('voters', 'this node is not among them', {
        message: `node ${this.nodeId} is not among the founders [${voters.join(', ')}] of group ${group}`,
      });
    }
    this.#add({ group, incarnation: options.incarnation ?? 0, founders: voters });
  }

  /**
   * Opens a replica of an existing group, with an empty log and configuration. Both come from the leader once it has
   * added this node as a learner. Until then the status shows `voters` and `learners`. Does nothing if the group is
   * held.
   *
   * @throws as `addGroup`
   */
  addGroupAsLearner(
    group: number,
    voters: readonly number[],
    learners: readonly number[],
    options: { readonly incarnation?: number } = {},
  ): void {
    checkId('group', group, 0);
    for (const node of [...voters, ...learners]) checkId('voters', node, 1);
    const added = this.#add({ group, incarnation: options.incarnation ?? 0, founders: undefined });
    if (!added) return;
    const ascending = (ids: readonly number[]): number[] => [...new Set(ids)].sort((a, b) => a - b);
    this.#expected.set(group, { ...EMPTY_CONFIGURATION, voters: ascending(voters), learners: ascending(learners) });
  }

  #add(spec: GroupSpec): boolean {
    if (this.set.get(spec.group) !== undefined) return false;
    const { driver } = this.set;
    const refusal = driver === undefined ? loopNotStarted() : driver.refusal();
    if (refusal !== undefined) throw refusal;
    if (this.set.isRemoving(spec.group)) {
      throw notReady('group is being removed', {
        message: `a former replica of group ${spec.group} is still being dropped: await removeGroup first`,
      });
    }
    const { hardState } = this.keptVotes?.logOf(spec.group) ?? EMPTY_LOG;
    const group = this.set.open(spec, new GroupLog({ ...EMPTY_LOG, hardState }), this.newStateMachine(spec.group));
    driver?.added?.(group);
    return true;
  }

  /** Call it before a replica leaves the catalog, so that a start after that leaves none of its files behind. */
  async prepareRemoval(group: number): Promise<void> {
    await this.set.driver?.leaving?.(group);
  }

  /**
   * Drops a group with its log and snapshots: watchers close with `gone`, waiting calls fail. Resolves when the removal
   * is durable. Does nothing when the group is not held.
   */
  removeGroup(group: number): Promise<void> {
    this.#expected.delete(group);
    return this.set.remove(group);
  }

  /** A state machine that has applied nothing, for the loop to restore. */
  newStateMachine(group: number): StateMachine {
    const machine = this.#options.stateMachine(group);
    checkStateMachine('stateMachine()', machine);
    return machine;
  }

  /** State of one group. @throws GroupNotFound */
  status(group: number): GroupStatus {
    return this.#statusOf(this.#held(group));
  }

  /** The statuses of all local groups, by id. */
  statuses(): GroupStatus[] {
    return this.groupIds().map((group) => this.status(group));
  }

  /** Status of the groups that this node leads, by id. */
  led(): GroupStatus[] {
    const led = [...this.set.all()].filter((group) => group.isLeader);
    return led.sort((a, b) => a.id - b.id).map((group) => this.#statusOf(group));
  }

  /** The backlog of each local group, in the order of opening. */
  loads(): GroupLoad[] {
    return [...this.set.all()].map(groupLoadOf);
  }

  #statusOf(group: Group): GroupStatus {
    return groupStatusOf(group, this.#expected.get(group.id), this.#options.vshardCount?.(group.id) ?? 0);
  }

  /**
   * The highest index that `peer` is known to hold durably; undefined if this node does not lead the group or has no
   * such peer.
   */
  matchIndex(group: number, peer: number): number | undefined {
    const held = this.set.get(group);
    if (held?.isLeader !== true) return undefined;
    const match = held.raw.match(peer);
    return match < 0 ? undefined : match;
  }

  /** Progress of all peers of a led group by id; undefined if this node does not lead it. */
  progress(group: number): ReadonlyMap<number, PeerProgress> | undefined {
    const held = this.set.get(group);
    return held?.isLeader === true ? progressOf(held) : undefined;
  }

  /** The newest durable snapshot of the group on this node. */
  snapshotMetadata(group: number): SnapshotMark | undefined {
    return this.set.get(group)?.log.snapshotMark;
  }

  /** Proposes a command; its outcome goes to `sink`. A refusal may arrive before the call returns. */
  submit(group: number, command: Uint8Array, sink: ProposalSink, slot: number): void {
    const held = this.set.get(group);
    if (held === undefined) sink.failed(slot, groupNotFound(group));
    else held.requests.addProposal(command, sink, slot);
  }

  /**
   * Proposes a command and resolves after it was applied on this node.
   *
   * Rejects with GroupNotFound, NotLeader, Overloaded, LimitExceeded, InvalidArgument, ProposalDropped, GroupStopped
   * (definite: never applied), or with ProposalOutcomeUnknown, Aborted or Shutdown (unknown).
   */
  proposeToGroup(group: number, command: Uint8Array, options: WaitOptions = {}): Promise<Proposed> {
    return this.#proposals.wait('a proposal', options.signal, (slot) =>
      this.submit(group, command, this.#proposals, slot),
    );
  }

  /**
   * Asks for a linearizable read; its outcome goes to `sink`. Reads of one turn share one ReadIndex. Works on followers
   * too.
   */
  submitRead(group: number, sink: ReadSink, slot: number): void {
    const held = this.set.get(group);
    if (held === undefined) sink.failed(slot, groupNotFound(group));
    else held.requests.addRead(sink, slot);
  }

  /** Resolves with the read index once this node has applied it. A read of its state machine is then linearizable. */
  readIndex(group: number, options: WaitOptions = {}): Promise<number> {
    return this.#reads.wait('a read', options.signal, (slot) => this.submitRead(group, this.#reads, slot));
  }

  /**
   * Resolves when `index` is applied on this node (`reached`), or the group was dropped (`gone`). Rejects with
   * GroupNotFound, Aborted or Shutdown.
   */
  waitApplied(group: number, index: number, options: WaitOptions = {}): Promise<AppliedOutcome> {
    const held = this.set.get(group);
    return held === undefined ? Promise.reject(groupNotFound(group)) : held.watermark.wait(index, options.signal);
  }

  /**
   * Proposes a membership change and resolves after it was applied on this node. Rejects with ConfChangeInProgress when
   * another one is in flight, ConfChangeInvalid when the configuration does not allow it (both definite), or as
   * `proposeToGroup`.
   */
  proposeConfChange(group: number, change: ConfChange | ConfChangeV2, options: WaitOptions = {}): Promise<ConfChanged> {
    const held = this.set.get(group);
    if (held === undefined) return Promise.reject(groupNotFound(group));
    return untilAborted('a membership change', options.signal, (resolve, reject) =>
      held.requests.addConfChange(change, {
        applied: (index, term, confState) => resolve({ group, index, term, confState }),
        failed: reject,
      }),
    );
  }

  /**
   * Transfers this node's leadership to `to`, and resolves when another leader is known. Rejects with Timeout,
   * NotLeader, or InvalidArgument if `to` is not a voter.
   */
  transferLeadership(group: number, to: number, options: WaitOptions = {}): Promise<void> {
    const held = this.set.get(group);
    if (held === undefined) return Promise.reject(groupNotFound(group));
    return untilAborted('a leadership transfer', options.signal, (resolve, reject) =>
      held.requests.addTransfer(to, { done: () => resolve(), failed: reject }),
    );
  }

  /** Tells all groups of a change in the liveness of another node: see `Quiescence.hostChanged`. */
  hostChanged(node: number, state: HostState): void {
    for (const group of this.set.all()) group.hostChanged(node, state);
  }

  /** Tells all groups that the messages of a node are late, but on their way: see `Elections.hostDelayed`. */
  hostDelayed(node: number): void {
    for (const group of this.set.all()) group.elections.hostDelayed(node);
  }

  /**
   * Starts an election now, as if the timer had fired. Does nothing if this node leads or may not campaign.
   * @throws GroupNotFound
   */
  campaign(group: number): void {
    this.#held(group).elections.campaign();
  }

  /** Calls `campaign` for every group. */
  campaignAll(): void {
    for (const group of this.set.all()) group.elections.campaign();
  }

  /** The state machine of a group on this node, for reads. @throws GroupNotFound */
  stateMachine(group: number): StateMachine {
    return this.#held(group).machine;
  }

  /**
   * Asks a group's machine between two batches. Call `readIndex` first.
   *
   * @param check Runs right before the query, and may refuse it
   */
  query(
    group: number,
    question: Uint8Array,
    signal: AbortSignal,
    check?: () => void,
  ): Uint8Array | Promise<Uint8Array> {
    return this.inQueryTurn(group, signal, (machine, context) => (check?.(), queryChecked(machine, question, context)));
  }

  /** Calls `ask` with the application's machine between two batches. Call `readIndex` first. */
  inQueryTurn<T>(
    group: number,
    signal: AbortSignal,
    ask: (machine: StateMachine, context: RunningQuery) => T | Promise<T>,
  ): T | Promise<T> {
    const held = this.#held(group);
    const refusal = held.refusal();
    if (refusal !== undefined) throw refusal;
    const machine = innerOf(held.machine);
    return held.turns.query((context) => ask(machine, context), machine.pinsQueries === true, signal);
  }

  /** Adds an observer. The returned function removes it. */
  observe(observer: GroupObserver): () => void {
    return this.set.observers.add(observer);
  }

  #held(group: number): Group {
    const held = this.set.get(group);
    if (held === undefined) throw groupNotFound(group);
    return held;
  }
}

function checkId(argument: string, id: number, least: number): void {
  if (Number.isSafeInteger(id) && id >= least) return;
  throw invalidArgument(argument, 'not a valid id', {
    message: `${argument} is ${String(id)}: it must be a safe integer of at least ${least}`,
  });
}
