import type { FlotillaError } from '@flotilla/errors';
import {
  type ConfState,
  type HardState,
  type Message,
  MessageType,
  type RawNode,
  type Ready,
  Role,
  type Snapshot,
  type StepResult,
} from '@flotilla/raft-core';
import type { SnapshotMark } from '@flotilla/storage';
import { groupNotFound, groupStopped, outcomeUnknown, shutdown } from '../errors.js';
import type { StateMachine } from '../state-machine.js';
import { type AppliedOutcome, AppliedWatermark } from './applied-watermark.js';
import { CommittedDelivery } from './committed-delivery.js';
import { groupCore } from './group-core.js';
import type { GroupLog } from './group-log.js';
import type { GroupLimits, GroupTiming } from './group-options.js';
import type { GroupHost, GroupOptions } from './group-parts.js';
import { GroupRequests } from './group-requests.js';
import { LostLog } from './lost-log.js';
import { GroupClock } from './quiescence.js';
import { ReadLease } from './read-lease.js';

/** Entries that a turn applies before it first reads the clock. */
const FIRST_RUN_ENTRIES = 128;

/** `running`; `stopped` by its own fault; `removed` from this node; `shutdown` with the whole loop. */
export type GroupState = 'running' | 'stopped' | 'removed' | 'shutdown';

/**
 * One replica of a Raft group, which drives its core in asynchronous mode. It does no I/O: the loop carries out what
 * `collect` returns.
 *
 * If the core or the state machine throws, only this group stops. Its pending requests fail, and its stored log is kept
 * for the next start.
 */
export class Group {
  readonly id: number;
  readonly incarnation: number;
  readonly nodeId: number;
  readonly raw: RawNode;
  readonly log: GroupLog;
  readonly machine: StateMachine;
  readonly requests: GroupRequests;
  readonly watermark: AppliedWatermark;
  readonly limits: GroupLimits;
  /** Whether the group is in the dirty list. Only `GroupSet` sets this. */
  dirty = false;
  readonly host: GroupHost;
  readonly #timing: GroupTiming;
  readonly #tickMs: number;
  readonly #clock: GroupClock;
  readonly #committed: CommittedDelivery;
  readonly #lostLog: LostLog;
  readonly #mayVote: GroupOptions['mayVote'];
  #state: GroupState;
  #failure: Error | undefined;
  #failedWhile: string | undefined;
  #closedBy: FlotillaError | undefined;
  #tick = 0;
  #term: number;
  #role: Role = Role.Follower;
  #leader = 0;
  #campaignAfterApply = false;
  /** The leader's last call to take over, and the tick at which it expires. */
  #takeover: { readonly call: Message; readonly endTick: number } | undefined;
  /** Votes are withheld before this tick. */
  #votesFromTick = 0;
  #clockStands = false;

  constructor(options: GroupOptions) {
    const { group, log, limits, timing, rules } = options;
    // Not an initializer: V8 takes a field that was stored once for a constant, and the first change would deoptimise
    // the hot path of all groups.
    this.#state = 'running';
    this.id = group;
    this.incarnation = options.incarnation;
    this.nodeId = options.nodeId;
    this.log = log;
    this.machine = options.machine;
    this.limits = limits;
    this.host = options.host;
    this.#mayVote = options.mayVote;
    this.#timing = timing;
    this.#tickMs = options.tickMs;
    this.watermark = new AppliedWatermark(log.snapshotMark?.index ?? 0);
    this.raw = groupCore(options);
    this.#lostLog = new LostLog(group, this.raw, timing);
    this.#term = this.raw.term;
    const { electionTicks } = timing;
    const lease = new ReadLease({
      enabled: rules.leaseReads,
      electionTicks,
      tickMs: options.tickMs,
      now: options.now,
    });
    // The parts get this group, not callbacks: every replica would have its own closures.
    this.requests = new GroupRequests(this, lease, options);
    this.#committed = new CommittedDelivery(this);
    // A leader may hold a lease on what this node promised in its former life, and has forgotten.
    if (rules.leaseReads && log.hardState.term > 0) this.#votesFromTick = electionTicks + 1;
    this.#clock = new GroupClock(
      {
        group,
        electionTicks,
        raw: this.raw,
        requests: this.requests,
        hosts: options.hosts,
        isStable: rules.preVote && rules.checkQuorum && !rules.leaseReads,
        watermark: this.watermark,
      },
      2 * timing.electionTicks,
    );
    if (options.founders !== undefined && log.lastIndex() === 0 && log.hardState.term === 0) {
      this.raw.bootstrap(options.founders.map((id) => ({ id })));
    }
  }

  /** Ticks since the group was opened. */
  get ticks(): number {
    return this.#tick;
  }

  get state(): GroupState {
    return this.#state;
  }

  /** What stopped the group. */
  get failure(): Error | undefined {
    return this.#failure;
  }

  /** The configuration as of the applied index. */
  get confState(): ConfState {
    return this.#committed.confState;
  }

  get appliedIndex(): number {
    return this.watermark.index;
  }

  get isLeader(): boolean {
    return this.#state === 'running' && this.raw.role === Role.Leader;
  }

  /** Whether the group is idle and its clock is stopped. */
  get isQuiescent(): boolean {
    return this.#state === 'running' && this.raw.quiesced;
  }

  /**
   * On a leader: whether a member was active since the last quorum check. True for the leader itself. A group only
   * sleeps while all its voters are alive.
   */
  isHeardOf(node: number): boolean {
    const isKnownThere = node === this.nodeId || (this.raw.quiesced && this.confState.voters.includes(node));
    return isKnownThere || this.raw.progress(node)?.recentActive === true;
  }

  /** Whether an installed snapshot's state is being built, during which nothing is applied. */
  get isInstalling(): boolean {
    return this.#committed.isInstalling;
  }

  /** Bytes of commands applied since the newest snapshot. */
  get bytesSinceSnapshot(): number {
    return this.#committed.bytesSinceSnapshot;
  }

  /** A snapshot of what is applied was taken. */
  snapshotTaken(): void {
    this.#committed.bytesSinceSnapshot = 0;
  }

  /** Why nothing can be asked of the group; undefined while it runs. */
  refusal(): FlotillaError | undefined {
    switch (this.#state) {
      case 'running':
        return undefined;
      case 'stopped':
        return groupStopped(this.id, this.#failure, this.#failedWhile);
      case 'removed':
        return groupNotFound(this.id);
      case 'shutdown':
        return this.#closedBy ?? shutdown(`a request to group ${this.id}`);
    }
  }

  wake(): void {
    this.host.wake(this);
  }

  /** Writes the hard state even if only its commit index has changed. */
  persistCommit(): void {
    this.host.persistCommit(this);
  }

  /** Hands the core the requests taken since the last turn. */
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

  /** One tick of the clock. */
  tick(): void {
    if (this.#state !== 'running') return;
    try {
      this.#tick++;
      this.#clock.tick();
      if (this.requests.isTimed) this.requests.ticked(this.#timing.electionTicks, this.#tickMs);
      if (this.raw.hasReady() || this.#clock.hasOutgoing || this.raw.quiesced !== this.#clockStands) this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** A message of a peer, or of the core's own storage threads. */
  step(message: Message): StepResult {
    if (this.#state !== 'running') return 'ok';
    try {
      if (this.#tick < this.#votesFromTick && asksForVote(message)) return 'ok';
      if (asksForVote(message) && this.#mayVote?.(this.id, this.raw.lastIndex) === false) return 'ok';
      const given = GroupClock.concerns(message) ? this.#clock.take(message) : message;
      if (given === undefined) return 'ok';
      const stood = this.raw.quiesced;
      const result = this.raw.step(given);
      if (stood) this.#clock.woken(message.from);
      if (given.term < this.raw.term && this.#owesTerm(given)) this.#clock.tell(given.from);
      if (given.type === MessageType.TimeoutNow) {
        this.#takeover = { call: given, endTick: this.#tick + this.#timing.electionTicks / 2 };
      } else if (given.type === MessageType.Heartbeat) {
        const lost = this.#lostLog.heartbeatTaken(given, result);
        if (lost !== undefined) this.fail(lost);
      }
      return result;
    } catch (error) {
      this.fail(error);
      return 'ok';
    }
  }

  /**
   * The core may ignore a message of an older term, since this replica's next campaign will reach the sender. It will
   * not if this replica does not vote, or does not know that the sender votes.
   */
  #owesTerm({ type, from }: Message): boolean {
    if (type !== MessageType.Heartbeat && type !== MessageType.Vote) return false;
    const { voters } = this.confState;
    return !voters.includes(this.nodeId) || !voters.includes(from);
  }

  /**
   * Starts an election as if its timer had fired. While committed entries wait to be applied, there may be a membership change among
   * them, and the core would refuse: then the election starts right behind them.
   */
  campaign(): void {
    this.#campaignAfterApply = this.raw.commit > this.appliedIndex;
    if (this.#campaignAfterApply) this.wake();
    else this.#guarded(() => this.raw.campaign());
  }

  /**
   * The core ignores a call to take over while a membership change is not applied, and the group would stall until the
   * transfer times out. So the call is repeated, like a duplicate in the network. It expires well before the leader
   * gives up, because a later campaign would depose a leader that serves again.
   */
  #repeatTakeover(): void {
    if (this.#takeover === undefined) return;
    const { call, endTick } = this.#takeover;
    if (call.term === this.raw.term && this.#tick < endTick) this.#guarded(() => this.raw.step(call));
    else this.#takeover = undefined;
  }

  /** Messages to `node` may have been lost. */
  reportUnreachable(node: number): void {
    this.#guarded(() => this.raw.reportUnreachable(node));
  }

  /** The connection to the host of `node` broke. */
  hostSuspected(node: number): void {
    this.#actOnHost(() => this.#clock.hostSuspected(node));
  }

  /** The host of `node` is known to be dead: nothing that only it could answer is waited for. */
  hostDead(node: number): void {
    this.#actOnHost(() => this.#clock.hostDead(node));
  }

  /** See `GroupClock.hostAlive`. */
  hostAlive(node: number): void {
    this.#actOnHost(() => this.#clock.hostAlive(node));
  }

  #actOnHost(act: () => boolean): void {
    if (this.#state !== 'running') return;
    try {
      if (act()) this.wake();
    } catch (error) {
      this.fail(error);
    }
  }

  /** Something may be due after all: the clock runs again. */
  startClock(): void {
    if (this.isQuiescent) this.#guarded(() => this.#clock.start());
  }

  /** A request for the leader arrived. Wake the group to check that the leader is alive. */
  rouse(): void {
    if (!this.isQuiescent) return;
    this.#guarded(() => {
      this.#clock.start();
      this.#clock.woken(this.nodeId);
    });
  }

  /** Takes the messages that coordinate sleeping, which do not come from the core. */
  takeClockMessages(): readonly Message[] {
    return this.#clock.takeOutgoing();
  }

  /** A snapshot stream to `node` ended. */
  reportSnapshot(node: number, status: 'success' | 'failure'): void {
    this.#guarded(() => this.raw.reportSnapshot(node, status));
  }

  #guarded(action: () => void): void {
    if (this.#state !== 'running') return;
    try {
      action();
    } catch (error) {
      this.fail(error);
    }
    this.wake();
  }

  /** What the core wants done since it was last asked; undefined: nothing. Entries and hard state are in the log already. */
  collect(): Ready | undefined {
    if (this.#state !== 'running') return undefined;
    try {
      this.#noticeClock();
      if (!this.raw.hasReady()) return undefined;
      const ready = this.raw.ready();
      this.#noticeRole();
      if (ready.messages.length > 0) this.#clock.coreSends();
      for (const read of ready.readStates) this.requests.readConfirmed(read.context, read.index);
      if (ready.readStates.length > 0) this.requests.reads.appliedTo(this.watermark.index);
      if (ready.append !== undefined) this.#appended(ready.append.snapshot, ready.append.hardState, ready);
      if (ready.apply !== undefined) this.#committed.push(ready.apply);
      return ready;
    } catch (error) {
      this.fail(error);
      return undefined;
    }
  }

  #appended(snapshot: Snapshot | undefined, hardState: HardState | undefined, ready: Ready): void {
    if (snapshot !== undefined) {
      const mark = { index: snapshot.index, term: snapshot.term, confState: snapshot.confState };
      const replaced = this.#committed.install(mark);
      this.log.install(mark);
      // What waited for delivery is in the snapshot: the core need not wait for it either.
      for (const response of replaced) this.raw.step(response);
    }
    this.log.append(ready.append?.entries ?? []);
    if (hardState !== undefined) this.log.setHardState(hardState);
  }

  #noticeClock(): void {
    if (this.raw.quiesced === this.#clockStands) return;
    this.#clockStands = this.raw.quiesced;
    // No write may follow for long that the commit index could ride on: a restart without a quorum would not know it.
    if (this.#clockStands) this.persistCommit();
    this.host.clockChanged(this);
  }

  #noticeRole(): void {
    const { term, role, leader } = this.raw;
    if (term === this.#term && role === this.#role && leader === this.#leader) return;
    this.#term = term;
    this.#role = role;
    this.#leader = leader;
    this.requests.roleChanged(`group ${this.id} changed its leader or term`);
    this.host.observer.leaderChanged({ group: this.id, leader, term, role });
  }

  /** Whether committed entries wait for delivery. */
  get hasApplies(): boolean {
    return this.#state === 'running' && this.#committed.isDue;
  }

  /** A hard state with this commit index is durable. */
  commitDurable(commit: number): void {
    if (this.#committed.commitDurable(commit)) this.wake();
  }

  /**
   * Delivers committed entries in log order, at most `applyEntriesMax` and `applyBytesMax`, until `isOver`. Returns how
   * many. The runs double in length, so a fast state machine gets few calls and a slow one cannot block the loop.
   */
  apply(isOver: () => boolean): number {
    let entries = 0;
    let bytes = 0;
    const { applyEntriesMax, applyBytesMax } = this.limits;
    while (this.hasApplies && entries < applyEntriesMax && bytes < applyBytesMax) {
      if (entries > 0 && isOver()) break;
      const runEntries = Math.min(Math.max(FIRST_RUN_ENTRIES, entries), applyEntriesMax - entries);
      try {
        const delivery = this.#committed.next(runEntries, applyBytesMax - bytes);
        if (delivery === undefined) break;
        entries += delivery.entries.length;
        bytes += delivery.bytes;
        for (const response of this.#committed.done(delivery)) this.raw.step(response);
      } catch (error) {
        this.fail(error, `applying the entries after ${this.watermark.index}`);
      }
    }
    if (entries > 0) {
      this.host.observer.appliedTo(this.id, this.watermark.index);
      this.wake();
      if (this.#campaignAfterApply) this.campaign();
      this.#repeatTakeover();
    }
    return entries;
  }

  /** Resumes delivery after the snapshot from `collect` was restored. */
  installed(mark: SnapshotMark): void {
    if (this.#state !== 'running' || !this.#committed.installed(mark)) return;
    this.host.observer.appliedTo(this.id, mark.index);
    this.wake();
  }

  /** Resolves when `index` is applied here, or the group is gone; rejects with Aborted. */
  waitApplied(index: number, signal?: AbortSignal): Promise<AppliedOutcome> {
    return this.watermark.wait(index, signal);
  }

  /** Stops this group permanently. Other groups keep running. @param doing What failed, for messages */
  fail(cause: unknown, doing?: string): void {
    if (this.#state !== 'running') return;
    const failure = cause instanceof Error ? cause : new Error(String(cause));
    this.#clock.leave();
    this.wake();
    this.#state = 'stopped';
    this.#failure = failure;
    this.#failedWhile = doing;
    this.#committed.clear();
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
      this.#clock.leave();
      this.wake();
    }
    this.#state = state;
    this.#closedBy = cause;
    this.#committed.clear();
    const why =
      state === 'removed' ? `group ${this.id} was dropped from this node` : (cause?.message ?? 'the node stops');
    const refuse = (): FlotillaError => this.refusal() ?? shutdown(`a request to group ${this.id}`);
    this.requests.failAll(refuse, (index) => outcomeUnknown(this.id, index, why, cause));
    if (state === 'removed') this.watermark.gone();
    else this.watermark.shutdown(refuse);
  }
}

function asksForVote({ type }: Message): boolean {
  return type === MessageType.Vote || type === MessageType.PreVote;
}
