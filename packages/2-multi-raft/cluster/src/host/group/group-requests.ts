import { FlotillaError } from '@flotilla/errors';
import { badArgument, BYTES, invalidArgument, limitExceeded, overloaded } from '@flotilla/errors/internal';
import {
  type ConfChange,
  type ConfChangeRefusal,
  type ConfChangeV2,
  type ProposalRefused,
  type RawNode,
  Role,
} from '@flotilla/raft-core';
import { confChangeInvalid, notLeader, outcomeUnknown, proposalDropped } from '../errors.js';
import type { StateMachine } from '../state-machine.js';
import type { ProposalSink, ReadSink } from './completion-sink.js';
import { ConfChangeProposals, type ConfChangeSink } from './conf-change-proposals.js';
import type { GroupLog } from './group-log.js';
import type { GroupLimits } from './group-options.js';
import { LeadershipTransfers, type TransferSink } from './leadership-transfers.js';
import { refusalOf } from './machine-checks.js';
import { ProposalQueue } from './proposal-queue.js';
import { ProposalTable } from './proposal-table.js';
import type { ReadLease } from './read-lease.js';
import { ReadQueue } from './read-queue.js';
import type { WriteBudget } from './write-budget.js';

/** Low enough that read contexts stay small integers for the JavaScript engine. */
const FIRST_CONTEXT_MAX = 2 ** 29;

/** The part of a group that its requests use. */
export interface RequestingGroup {
  readonly id: number;
  readonly raw: RawNode;
  readonly log: GroupLog;
  readonly machine: StateMachine;
  readonly limits: GroupLimits;
  readonly ticks: number;
  readonly host: RequestsHost;
  readonly isBacklogFull: boolean;
  refusal(): FlotillaError | undefined;
  wake(): void;
  unquiesceAndWakeLeader(): void;
}

/** The part of the node that the requests of a group use. */
export interface RequestsHost {
  addressOf(node: number): string | undefined;
  /** The error for all proposals on this node, if there is one. */
  proposalRefusal(): FlotillaError | undefined;
  /** Bytes that the logs of all groups of this node hold. */
  nodeLogBytes(): number;
}

/**
 * The pending proposals, reads, membership changes and transfers of one group. Requests are admitted at once, within
 * limits, and reach the core in the next turn: all proposals in one message, and all reads under one ReadIndex.
 */
export class GroupRequests {
  readonly table: ProposalTable;
  readonly reads: ReadQueue;
  readonly confChanges: ConfChangeProposals;
  readonly transfers: LeadershipTransfers;
  readonly lease: ReadLease;
  /** Set while a peer copies this group, or catches up after that. */
  budget: WriteBudget | undefined = undefined;
  readonly #queue = new ProposalQueue();
  readonly #group: RequestingGroup;
  readonly #now: () => number;
  readonly #random: () => number;
  readonly #queuedConfChanges: { readonly change: ConfChange | ConfChangeV2; readonly sink: ConfChangeSink }[] = [];
  #readContext = 0;
  /** One token for each caller of `pauseProposals`. */
  #pauses: object[] = [];
  #readsNeedQuorum = false;

  constructor(group: RequestingGroup, lease: ReadLease, { now, random }: Record<'now' | 'random', () => number>) {
    this.#group = group;
    this.#now = now;
    this.#random = random;
    this.lease = lease;
    this.table = new ProposalTable(group.id);
    this.reads = new ReadQueue(group.id);
    this.confChanges = new ConfChangeProposals(group.id);
    this.transfers = new LeadershipTransfers(group.id);
  }

  /** Whether no request is pending. */
  get isIdle(): boolean {
    return (
      this.table.size === 0 &&
      this.#queue.size === 0 &&
      this.reads.pending === 0 &&
      this.confChanges.size === 0 &&
      this.#queuedConfChanges.length === 0 &&
      this.transfers.size === 0
    );
  }

  /** The number of pending proposals. */
  get proposalsPending(): number {
    return this.table.size + this.#queue.size;
  }

  /** The number of pending membership changes. */
  get confChangesInFlight(): number {
    return this.confChanges.size + this.#queuedConfChanges.length;
  }

  /** Queues a command for the next turn, or fails it. */
  addProposal(command: Uint8Array, sink: ProposalSink, slot: number): void {
    const refusal = this.#refuseProposal(command) ?? this.#refuseExcess(command, sink);
    if (refusal !== undefined) {
      sink.failed(slot, refusal);
      return;
    }
    this.#queue.add(command, sink, slot);
    if (this.#queue.size === 1) this.#group.wake();
  }

  /** Flotilla's own proposers ask the budget themselves, since they know who writes, and what must never be refused. */
  #refuseExcess(command: Uint8Array, sink: ProposalSink): FlotillaError | undefined {
    return this.budget === undefined || 'leavesBytesUnchanged' in sink
      ? undefined
      : this.budget.admit('', command.length);
  }

  #refuseProposal(command: Uint8Array): FlotillaError | undefined {
    const refusal =
      this.#group.refusal() ??
      (this.#isTransferring ? undefined : this.#refuseUnlessLeader()) ??
      this.#group.host.proposalRefusal();
    if (refusal !== undefined) return refusal;
    const limits = this.#group.limits;
    // The log would refuse it, and that would stop the whole node.
    if (!BYTES.holds(command)) return badArgument('command', BYTES.must, command);
    if (command.length === 0) {
      return invalidArgument('command', 'empty', {
        message: "a command must have at least one byte: empty entries are the leader's own",
      });
    }
    if (command.length > limits.proposalBytesMax) {
      return limitExceeded(
        'proposalBytesMax',
        limits.proposalBytesMax,
        command.length,
        `the command has ${command.length} bytes, and ${limits.proposalBytesMax} are allowed`,
      );
    }
    if (this.proposalsPending >= limits.proposalsPendingMax) {
      return overloaded(`proposals pending in group ${this.#group.id}`, limits.proposalsPendingMax);
    }
    if (this.#group.isBacklogFull)
      return overloaded(`entries that wait for the state machine of group ${this.#group.id}`, this.proposalsPending);
    if (this.#queue.size > 0 && this.#queue.bytes + command.length > limits.proposalBytesQueuedMax) {
      return overloaded(`bytes of proposals queued in group ${this.#group.id}`, limits.proposalBytesQueuedMax);
    }
    if (this.#group.host.nodeLogBytes() + command.length > limits.nodeLogBytesMax) {
      this.#group.log.wantSnapshot();
      this.#group.wake();
      return overloaded('bytes of log entries held by this node', limits.nodeLogBytesMax);
    }
    return refusalOf(this.#group.machine, command);
  }

  /**
   * Proposals stay queued during a transfer, until the next leader is known. Their refusal then names it, so that
   * clients need no back-off. If the transfer fails, they are proposed here.
   */
  get #isTransferring(): boolean {
    const { raw } = this.#group;
    return this.transfers.size > 0 && (raw.transferee !== 0 || raw.leader === 0);
  }

  /**
   * Keeps further proposals in the queue, until all who have paused them call `release`, or this leadership ends.
   * `lastIndex` is that of the last entry before them.
   *
   * @throws {FlotillaError} NotLeader, or the group's refusal
   */
  pauseProposals(): { readonly lastIndex: number; readonly release: () => void } {
    const refusal = this.#group.refusal() ?? this.#refuseUnlessLeader();
    if (refusal !== undefined) throw refusal;
    const pause = {};
    this.#pauses.push(pause);
    const release = (): void => this.#keepPauses(this.#pauses.filter((other) => other !== pause));
    return { lastIndex: this.#group.raw.lastIndex, release };
  }

  #keepPauses(pauses: object[]): void {
    if (pauses.length < this.#pauses.length) this.#group.wake();
    this.#pauses = pauses;
  }

  /** Has a quorum confirm the reads of the next turn, also where a lease would trust the clock. */
  bypassLease(): void {
    this.#readsNeedQuorum = true;
  }

  #refuseUnlessLeader(): FlotillaError | undefined {
    if (this.#group.raw.role === Role.Leader) return undefined;
    this.#group.unquiesceAndWakeLeader();
    return this.notLeader();
  }

  /** A refusal that names the last known leader. */
  notLeader(): FlotillaError<'NotLeader'> {
    const leader = this.#group.raw.leader;
    return notLeader(this.#group.id, leader, leader === 0 ? undefined : this.#group.host.addressOf(leader));
  }

  /** Queues a linearizable read for the next turn, or fails it. Followers ask the leader for the index. */
  addRead(sink: ReadSink, slot: number): void {
    const refusal = this.#group.refusal() ?? this.#refuseRead();
    if (refusal !== undefined) {
      sink.failed(slot, refusal);
      return;
    }
    const first = !this.reads.hasNew;
    this.reads.add(sink, slot);
    if (first) this.#group.wake();
  }

  #refuseRead(): FlotillaError | undefined {
    if (this.#group.raw.leader === 0) return this.notLeader();
    if (this.reads.pending >= this.#group.limits.readsPendingMax) {
      return overloaded(`reads pending in group ${this.#group.id}`, this.#group.limits.readsPendingMax);
    }
    return undefined;
  }

  /** Queues a membership change for the next turn, or fails it. */
  addConfChange(change: ConfChange | ConfChangeV2, sink: ConfChangeSink): void {
    const refusal = this.#group.refusal() ?? this.#refuseUnlessLeader() ?? this.#group.host.proposalRefusal();
    if (refusal !== undefined) {
      sink.failed(refusal);
      return;
    }
    this.#queuedConfChanges.push({ change, sink });
    this.#group.wake();
  }

  /** Asks the core to hand leadership to `to`. */
  addTransfer(to: number, sink: TransferSink): void {
    const { raw } = this.#group;
    const refusal = this.#group.refusal() ?? this.#refuseUnlessLeader() ?? this.#refuseTransfer(to);
    if (refusal !== undefined) {
      sink.failed(refusal);
      return;
    }
    if (to === raw.id) {
      sink.done(to);
      return;
    }
    this.lease.forbid(raw.term);
    raw.transferLeadership(to);
    this.transfers.add(to, this.#group.ticks, sink);
    this.#group.wake();
  }

  #refuseTransfer(to: number): FlotillaError | undefined {
    const { voters, votersOutgoing } = this.#group.raw.configuration;
    if (voters.includes(to) || votersOutgoing.includes(to)) return undefined;
    return invalidArgument('to', 'not a voter', {
      message: `node ${to} is not a voter of group ${this.#group.id} and cannot lead it`,
    });
  }

  /** Passes the queued requests to the core. */
  flush(): void {
    if (this.#queue.size > 0 && this.#pauses.length === 0 && !this.#isTransferring) this.#propose();
    if (this.#queuedConfChanges.length > 0) this.#proposeConfChanges();
    if (this.reads.hasNew) this.#requestReadIndex();
  }

  #requestReadIndex(): void {
    const { raw } = this.#group;
    this.reads.ask(this.#nextContext(), this.#group.ticks, this.#now());
    if (this.#readsNeedQuorum) this.lease.end();
    this.#readsNeedQuorum = false;
    // A lease was confirmed in this term, so the commit index here is up to date.
    if (raw.role === Role.Leader && this.lease.isHeld(raw.term)) this.reads.confirmed(this.#readContext, raw.commit);
    else raw.readIndex(this.#readContext);
  }

  /** The core confirmed a ReadIndex request. On a leader, a quorum has then answered a round of heartbeats. */
  readConfirmed(context: number, index: number): void {
    const { raw } = this.#group;
    const askedMs = this.reads.confirmed(context, index);
    if (askedMs !== undefined && raw.role === Role.Leader) this.lease.confirmed(raw.term, askedMs);
  }

  /** The first number is random, because the leader may still answer a request from before this replica's restart. */
  #nextContext(): number {
    this.#readContext ||= Math.floor(this.#random() * FIRST_CONTEXT_MAX);
    this.#readContext++;
    return this.#readContext;
  }

  #propose(): void {
    const { commands, sinks, slots } = this.#queue.take();
    const result = this.#group.raw.propose(commands);
    if (!result.ok) {
      const error = this.#proposalError(result);
      for (let at = 0; at < sinks.length; at++) (sinks[at] as ProposalSink).failed(slots[at] as number, error);
      return;
    }
    const { index, term } = result;
    for (let at = 0; at < sinks.length; at++) {
      this.table.add(index + at, term, sinks[at] as ProposalSink, slots[at] as number);
    }
  }

  #proposalError(result: ProposalRefused): FlotillaError {
    switch (result.reason) {
      case 'no-leader':
      case 'not-leader':
        return this.notLeader();
      case 'uncommitted-size':
        return overloaded(`uncommitted bytes of group ${this.#group.id}`, this.#group.limits.uncommittedBytesMax);
      case 'removed':
        return proposalDropped(this.#group.id, 'this leader was removed from the configuration');
      case 'transferring':
        return proposalDropped(this.#group.id, 'its leadership is being transferred');
      case 'forwarded':
        return outcomeUnknown(this.#group.id, undefined, 'the proposal was sent on to another node');
    }
  }

  #proposeConfChanges(): void {
    const { raw } = this.#group;
    for (const { change, sink } of this.#queuedConfChanges.splice(0)) {
      const result = raw.proposeConfChange(change);
      if (!result.ok) sink.failed(this.#proposalError(result));
      else if (result.replaced === undefined) this.confChanges.add(result.index, result.term, sink);
      else sink.failed(this.#confChangeError(result.replaced));
    }
  }

  #confChangeError(reason: ConfChangeRefusal): FlotillaError {
    if (reason === 'not-joint' || reason === 'impossible') {
      const why =
        reason === 'not-joint'
          ? 'the group is not in a joint configuration'
          : 'it would leave no voters, or change more than one voter without a joint configuration';
      return confChangeInvalid(
        { group: this.#group.id, reason },
        `the configuration of group ${this.#group.id} does not allow the change: ${why}`,
      );
    }
    return new FlotillaError('ConfChangeInProgress', {
      message: `another membership change of group ${this.#group.id} is in flight: wait until it is applied, then try again`,
      details: { group: this.#group.id },
    });
  }

  /** Whether a pending request may need a retry or time out. */
  get needsTicks(): boolean {
    return this.reads.pending > 0 || this.transfers.size > 0;
  }

  /** Called at each tick. Retries ReadIndex requests that may have been lost, and fails expired transfers. */
  ticked(electionTicks: number, tickMs: number): void {
    const { raw } = this.#group;
    const tick = this.#group.ticks;
    this.transfers.failExpired(tick - 2 * electionTicks, 2 * electionTicks * tickMs);
    if (this.#queue.size > 0) this.#group.wake();
    if (raw.role !== Role.Leader && this.reads.hasOverdue(tick - this.#group.limits.readRetryTicks)) {
      this.reads.askAgain(this.#nextContext(), tick);
      raw.readIndex(this.#readContext);
    }
  }

  /** Fails the requests that only the previous leader could answer. */
  roleChanged(why: string): void {
    const { raw } = this.#group;
    const unknown = (index: number): FlotillaError => outcomeUnknown(this.#group.id, index, why);
    this.table.failAll(unknown);
    this.confChanges.failAll(unknown);
    this.reads.failUnconfirmed(() => this.notLeader());
    // A proposal that was computed in this term must not wait for a later leadership.
    this.#keepPauses([]);
    if (raw.leader !== 0 && raw.leader !== raw.id) this.transfers.completeAll(raw.leader);
  }

  /** Fails all requests: with `definite` if they never reached the log, and with `unknown` otherwise. */
  failAll(definite: () => FlotillaError, unknown: (index: number) => FlotillaError): void {
    this.#queue.failAll(definite);
    for (const { sink } of this.#queuedConfChanges.splice(0)) sink.failed(definite());
    this.table.failAll(unknown);
    this.confChanges.failAll(unknown);
    this.reads.failAll(definite);
    this.transfers.failAll(definite);
  }
}
