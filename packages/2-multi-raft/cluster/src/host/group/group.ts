import type { FlotillaError } from '@flotilla/errors';
import {
  type AppendWork,
  type ConfState,
  type Message,
  MessageType,
  type RawNode,
  type Ready,
  Role,
  type StepResult,
} from '@flotilla/raft-core';
import type { SnapshotMark } from '@flotilla/storage';
import { asError, groupNotFound, groupStopped, outcomeUnknown, shutdownBeforeAppend } from '../errors.js';
import type { HostState } from '../peers/host-liveness.js';
import type { StateMachine } from '../state-machine.js';
import { AppliedWatermark } from './applied-watermark.js';
import { CommitNotices } from './commit-notices.js';
import { CommittedDelivery } from './committed-delivery.js';
import type { CopiedReplica } from './copied-replica.js';
import { Elections } from './elections.js';
import { groupCore, type GroupOptions } from './group-core.js';
import type { GroupLog } from './group-log.js';
import type { GroupObserver } from './group-observer.js';
import type { GroupLimits, GroupTiming } from './group-options.js';
import { GroupRequests, type RequestsHost } from './group-requests.js';
import type { UnfitLeaders } from './leader-wishes.js';
import { LostLog } from './lost-log.js';
import { type MachineTurns, turnsOf } from './machine-turns.js';
import { isQuiesceMessage, Quiescence } from './quiescence.js';
import { ReadLease } from './read-lease.js';
import { handOverIfStuck, isBacklogFull } from './slow-machine.js';

/** `stopped`: the group failed. `removed`: it was dropped from this node. `shutdown`: the whole loop has stopped. */
export type GroupState = 'running' | 'stopped' | 'removed' | 'shutdown';

/** The set that holds a group. */
export interface GroupOwner extends RequestsHost {
  /** The group has work for the next turn. */
  wake(group: Group): void;
  /** The group became quiescent, or woke up. */
  quiescenceChanged(group: Group): void;
  /** Writes the hard state even if only its commit index has changed. The loop reports when it is durable. */
  persistCommit(group: number): void;
  readonly observer: Required<GroupObserver>;
}

/**
 * One replica of a Raft group, which drives its core in asynchronous mode. It does no I/O: the loop carries out what
 * `collect` returns.
 *
 * If the core or the state machine throws, only this group stops. Its pending requests fail, and its stored log is kept
 * for a successor (see `ReplicaHealing`) or the next start.
 */
export class Group {
  readonly id: number;
  readonly incarnation: number;
  readonly founders: readonly number[] | undefined;
  readonly nodeId: number;
  readonly raw: RawNode;
  readonly log: GroupLog;
  readonly machine: StateMachine;
  readonly turns: MachineTurns;
  readonly requests: GroupRequests;
  readonly delivery: CommittedDelivery;
  readonly elections: Elections;
  readonly quiescence: Quiescence;
  readonly notices: CommitNotices;
  readonly watermark: AppliedWatermark;
  readonly limits: GroupLimits;
  /** Whether the group is in the dirty list. Only `GroupSet` sets this. */
  dirty = false;
  /** See `MemberServices.noteUnfitLeaders`. */
  unfit: UnfitLeaders | undefined;
  /** Set while the replica may have forgotten promises; see `CopiedFolder`. */
  copied: CopiedReplica | undefined;
  readonly host: GroupOwner;
  readonly timing: GroupTiming;
  readonly #tickMs: number;
  readonly #lostLog: LostLog;
  readonly #commitAtOpen: number;
  #state: GroupState;
  #failure: Error | undefined;
  #failedWhile: string | undefined;
  #closedBy: FlotillaError | undefined;
  #tick = 0;
  #term: number;
  #role: Role = Role.Follower;
  #leader = 0;
  #wasQuiescent = false;

  constructor(options: GroupOptions, host: GroupOwner) {
    const { group, log, limits, timing, rules } = options;
    // Not an initializer: V8 takes a field that was stored once for a constant, and the first change would deoptimise
    // the hot path of all groups.
    this.#state = 'running';
    this.id = group;
    this.incarnation = options.incarnation;
    this.founders = options.founders;
    this.nodeId = options.nodeId;
    this.log = log;
    this.machine = options.machine;
    this.turns = turnsOf(options.machine);
    this.limits = limits;
    this.host = host;
    this.timing = timing;
    this.#tickMs = options.tickMs;
    this.watermark = options.watermark ?? new AppliedWatermark(log.snapshotMark?.index ?? 0);
    this.raw = groupCore(options);
    this.#lostLog = new LostLog(group, this.raw, timing);
    this.#term = this.raw.term;
    const lease = new ReadLease({ ...options, enabled: rules.leaseReads, electionTicks: timing.electionTicks });
    // The parts get this group, not callbacks: every replica would have its own closures.
    this.requests = new GroupRequests(this, lease, options);
    this.delivery = new CommittedDelivery(this);
    this.elections = new Elections(this, options);
    this.quiescence = new Quiescence(this, options);
    this.notices = new CommitNotices(this);
    if (options.founders !== undefined && log.lastIndex() === 0 && log.hardState.term === 0) {
      this.raw.bootstrap(options.founders.map((id) => ({ id })));
    }
    this.#commitAtOpen = this.raw.commit;
  }

  /** Ticks since the group was opened. */
  get ticks(): number {
    return this.#tick;
  }

  get state(): GroupState {
    return this.#state;
  }

  /** The error that stopped the group. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** Whether the group has stopped because of its state machine. Its log and its vote are then intact. */
  get hasFailedState(): boolean {
    return this.#state === 'stopped' && this.#failedWhile !== undefined;
  }

  /** The configuration as of the applied index. */
  get confState(): ConfState {
    return this.delivery.confState;
  }

  get appliedIndex(): number {
    return this.watermark.index;
  }

  /** Whether it has yet to apply entries that were committed when it was opened. */
  get isReplaying(): boolean {
    return this.appliedIndex < this.#commitAtOpen;
  }

  /** See `isBacklogFull`. */
  get isBacklogFull(): boolean {
    return isBacklogFull(this);
  }

  get isLeader(): boolean {
    return this.#state === 'running' && this.raw.role === Role.Leader;
  }

  /** Whether the group is idle and gets no ticks. */
  get isQuiescent(): boolean {
    return this.#state === 'running' && this.raw.quiesced;
  }

  /**
   * On a leader: whether a member was active since the last quorum check. True for the leader itself. A group is only
   * quiescent while all its voters are alive.
   */
  isRecentlyActive(node: number): boolean {
    const isKnownAlive = node === this.nodeId || (this.raw.quiesced && this.confState.voters.includes(node));
    return isKnownAlive || this.raw.progress(node)?.recentActive === true;
  }

  /** The error for all requests; undefined while the group runs. */
  refusal(): FlotillaError | undefined {
    switch (this.#state) {
      case 'running':
        return undefined;
      case 'stopped':
        return groupStopped(this.id, this.#failure, this.#failedWhile);
      case 'removed':
        return groupNotFound(this.id);
      case 'shutdown':
        return this.#closedBy ?? shutdownBeforeAppend(`a request to group ${this.id}`);
    }
  }

  wake(): void {
    this.host.wake(this);
  }

  /** Passes to the core the requests that arrived since the last turn. */
  flushRequests(): void {
    if (this.#state !== 'running') return;
    try {
      this.requests.flush();
      // A lease answers at once.
      this.requests.reads.appliedTo(this.watermark.index);
    } catch (error) {
      this.fail(error);
    }
  }

  tick(): void {
    if (this.#state !== 'running') return;
    try {
      this.#tick++;
      if (this.copied?.hearsLeader !== true) this.quiescence.tick();
      if (this.requests.needsTicks) this.requests.ticked(this.timing.electionTicks, this.#tickMs);
      handOverIfStuck(this);
      if (this.raw.hasReady() || this.quiescence.hasOutgoing || this.raw.quiesced !== this.#wasQuiescent) this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Steps a message from a peer, or a local response to a write or an apply. */
  step(received: Message): StepResult {
    if (this.#state !== 'running') return 'ok';
    try {
      if (this.copied?.withholds(received) === true || this.elections.withholdsVote(received)) return 'ok';
      // The leader takes the entries for lost, and sends them again.
      if (received.type === MessageType.App && this.isBacklogFull) return 'ok';
      const message = isQuiesceMessage(received) ? this.quiescence.receive(received) : received;
      if (message === undefined) return 'ok';
      const wasQuiescent = this.raw.quiesced;
      const result = this.raw.step(message);
      if (this.raw.role === Role.Leader) this.notices.heard(message);
      if (wasQuiescent) this.quiescence.wokenBy(message.from);
      if (message.term < this.raw.term && this.#mustSendTerm(message)) this.quiescence.sendTerm(message.from);
      if (message.type === MessageType.TimeoutNow) this.elections.keepTimeoutNow(message);
      else if (message.type === MessageType.Heartbeat) this.#heardHeartbeat(message, result);
      return result;
    } catch (error) {
      this.fail(error);
      return 'ok';
    }
  }

  #heardHeartbeat(message: Message, result: StepResult): void {
    if (this.copied === undefined) {
      const lost = this.#lostLog.checkHeartbeat(message, result);
      if (lost !== undefined) this.fail(lost);
    } else if (this.copied.isRestoredBy(message, result)) this.copied = undefined;
  }

  /**
   * The core may ignore a message of an older term, since this replica's next campaign will reach the sender. It will
   * not if this replica does not vote, or does not know that the sender votes.
   */
  #mustSendTerm({ type, from }: Message): boolean {
    if (type !== MessageType.Heartbeat && type !== MessageType.Vote) return false;
    const { voters } = this.confState;
    return !voters.includes(this.nodeId) || !voters.includes(from);
  }

  /** Reports that messages to `node` may have been lost. */
  reportUnreachable(node: number): void {
    this.guarded(() => this.raw.reportUnreachable(node));
  }

  /** Reacts to a change in the liveness of another node. */
  hostChanged(node: number, state: HostState): void {
    if (this.#state !== 'running') return;
    try {
      // No further write may come, and after a restart without a quorum the commit index would be unknown.
      const hasLostLeader = state !== 'alive' && node === this.raw.leader;
      if (hasLostLeader) this.host.persistCommit(this.id);
      if (this.quiescence.hostChanged(node, state) || hasLostLeader) this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Makes a quiescent group tick again. */
  unquiesce(): void {
    if (this.isQuiescent) this.guarded(() => this.quiescence.wake());
  }

  /** Makes a quiescent group tick again and pings its leader, to check that the leader is alive. */
  unquiesceAndWakeLeader(): void {
    if (!this.isQuiescent) return;
    this.guarded(() => {
      this.quiescence.wake();
      this.quiescence.wokenBy(this.nodeId);
    });
  }

  /** Reports the result of a snapshot transfer to `node`. */
  reportSnapshot(node: number, status: 'success' | 'failure'): void {
    this.guarded(() => this.raw.reportSnapshot(node, status));
  }

  /** Runs an action on the core, and wakes the group. A throw stops the group. */
  guarded(action: () => void): void {
    if (this.#state !== 'running') return;
    try {
      action();
    } catch (error) {
      this.fail(error);
    }
    this.wake();
  }

  /** Takes the core's next Ready, if any, and copies its entries and hard state to the log in memory. */
  collect(): Ready | undefined {
    if (this.#state !== 'running') return undefined;
    try {
      this.#checkQuiescence();
      if (!this.raw.hasReady()) return undefined;
      const ready = this.raw.ready();
      this.#checkRole();
      if (ready.messages.length > 0) this.quiescence.cancelRound();
      for (const read of ready.readStates) this.requests.readConfirmed(read.context, read.index);
      if (ready.readStates.length > 0) this.requests.reads.appliedTo(this.watermark.index);
      if (ready.append !== undefined) this.#appendToLog(ready.append);
      if (ready.apply !== undefined) this.delivery.push(ready.apply);
      return ready;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  #appendToLog({ snapshot, entries, hardState }: AppendWork): void {
    if (snapshot !== undefined) {
      const mark = { index: snapshot.index, term: snapshot.term, confState: snapshot.confState };
      const replaced = this.delivery.install(mark);
      this.log.install(mark);
      // The snapshot contains the entries that waited for delivery, so the core need not wait for them.
      for (const response of replaced) this.raw.step(response);
    }
    this.log.append(entries);
    if (hardState !== undefined) this.log.setHardState(hardState);
  }

  #checkQuiescence(): void {
    if (this.raw.quiesced === this.#wasQuiescent) return;
    this.#wasQuiescent = this.raw.quiesced;
    // The next write may be far off, and after a restart without a quorum the commit index would be unknown.
    if (this.#wasQuiescent) this.host.persistCommit(this.id);
    this.host.quiescenceChanged(this);
  }

  #checkRole(): void {
    const { term, role, leader } = this.raw;
    if (term === this.#term && role === this.#role && leader === this.#leader) return;
    this.#term = term;
    this.#role = role;
    this.#leader = leader;
    if (role === Role.Leader) this.copied = undefined;
    this.notices.reset();
    this.requests.roleChanged(`group ${this.id} changed its leader or term`);
    this.host.observer.leaderChanged({ group: this.id, leader, term, role });
  }

  /** Whether committed entries wait for delivery. */
  get hasApplies(): boolean {
    return this.#state === 'running' && this.delivery.isDue;
  }

  /** A hard state with this commit index is durable. */
  commitDurable(commit: number): void {
    if (this.delivery.commitDurable(commit)) this.wake();
  }

  /** Applies committed entries within the limits of one turn, until `isOver`. Returns how many. */
  apply(isOver: () => boolean): number {
    const before = this.watermark.index;
    try {
      this.delivery.deliver(isOver);
    } catch (error) {
      this.fail(error, `applying the entries after ${this.watermark.index}`);
    }
    const entries = this.watermark.index - before;
    if (entries > 0) {
      this.host.observer.appliedTo(this.id, this.watermark.index);
      this.notices.applied();
      if (this.#hasWorkAfterApply) this.wake();
      this.elections.afterApply();
    }
    return entries;
  }

  /** Mostly it has none, and another turn would be empty. The promotion of a learner waits for applied entries too. */
  get #hasWorkAfterApply(): boolean {
    const { raw, log } = this;
    if (this.#state !== 'running' || raw.hasReady() || this.notices.hasOutgoing) return true;
    return log.isSnapshotWanted || raw.configuration.learners.length > 0;
  }

  /** Resumes delivery after the snapshot from `collect` was restored. */
  installed(mark: SnapshotMark): void {
    if (this.#state !== 'running' || !this.delivery.installed(mark)) return;
    this.host.observer.appliedTo(this.id, mark.index);
    this.wake();
  }

  /**
   * Stops this group. Other groups keep running.
   *
   * @param doing What its state machine failed at, for messages. Without it, the fault is in the log or the core, or
   * the node must not take part, and so the replica is never reopened
   */
  fail(cause: unknown, doing?: string): void {
    if (this.#state !== 'running' && !(this.hasFailedState && doing === undefined)) return;
    const failure = asError(cause);
    if (this.#state === 'running') this.quiescence.wakeFollowers();
    this.wake();
    this.#state = 'stopped';
    this.#failure = failure;
    this.#failedWhile = doing;
    // If a majority stops at this command, nobody can tell this replica after a kill that it is committed.
    if (this.hasFailedState) this.host.persistCommit(this.id);
    this.turns.cancel(groupStopped(this.id, failure, doing));
    this.delivery.clear();
    this.requests.failAll(
      () => groupStopped(this.id, failure, doing),
      (index) => outcomeUnknown(this.id, index, `group ${this.id} stopped on this node: ${failure.message}`, failure),
    );
    this.host.observer.groupStopped(this.id, failure);
  }

  /** The group leaves this node (`removed`), or the node stops (`shutdown`). */
  close(state: 'removed' | 'shutdown', cause?: FlotillaError): void {
    if (this.#state === 'removed' || this.#state === 'shutdown') return;
    if (state === 'removed' && this.#state === 'running') {
      this.quiescence.wakeFollowers();
      this.wake();
    }
    this.#state = state;
    this.#closedBy = cause;
    const why =
      state === 'removed' ? `group ${this.id} was dropped from this node` : (cause?.message ?? 'the node stops');
    const refuse = (): FlotillaError => this.refusal() ?? shutdownBeforeAppend(`a request to group ${this.id}`);
    this.turns.cancel(refuse());
    this.delivery.clear();
    this.requests.failAll(refuse, (index) => outcomeUnknown(this.id, index, why, cause));
    if (state === 'removed') this.watermark.gone();
    else this.watermark.shutdown(refuse);
  }
}
