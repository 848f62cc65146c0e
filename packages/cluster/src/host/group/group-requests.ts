import { badArgument, BYTES, FlotillaError } from '@flotilla/errors';
import {
  type ConfChange,
  type ConfChangeRefusal,
  type ConfChangeV2,
  type ProposalRefused,
  type RawNode,
  Role,
} from '@flotilla/raft-core';
import { notLeader, outcomeUnknown, overloaded, proposalDropped } from '../errors.js';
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

/** Small enough that the numbers of reads stay small integers for the engine. */
const FIRST_CONTEXT_MAX = 2 ** 29;

/** What the requests of a group need from it. */
export interface RequestedGroup {
  readonly id: number;
  readonly raw: RawNode;
  readonly log: GroupLog;
  readonly machine: StateMachine;
  readonly limits: GroupLimits;
  readonly ticks: number;
  readonly host: RequestsHost;
  refusal(): FlotillaError | undefined;
  wake(): void;
  unquiesceAndWakeLeader(): void;
}

/** What they need from the node. */
export interface RequestsHost {
  addressOf(node: number): string | undefined;
  /** Why nothing may be proposed to any group of this node. */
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
  readonly #queue = new ProposalQueue();
  readonly #group: RequestedGroup;
  readonly #now: () => number;
  readonly #random: () => number;
  #queuedConfChanges: { readonly change: ConfChange | ConfChangeV2; readonly sink: ConfChangeSink }[] = [];
  #readContext = 0;

  constructor(group: RequestedGroup, lease: ReadLease, { now, random }: Record<'now' | 'random', () => number>) {
    this.#group = group;
    this.#now = now;
    this.#random = random;
    this.lease = lease;
    this.table = new ProposalTable(group.id);
    this.reads = new ReadQueue(group.id);
    this.confChanges = new ConfChangeProposals(group.id);
    this.transfers = new LeadershipTransfers(group.id);
  }

  /** Whether anything waits for an outcome. */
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

  /** Proposals without an outcome. */
  get proposalsPending(): number {
    return this.table.size + this.#queue.size;
  }

  /** Membership changes without an outcome. */
  get confChangesInFlight(): number {
    return this.confChanges.size + this.#queuedConfChanges.length;
  }

  /** Takes a command for the next turn, or fails it. */
  addProposal(command: Uint8Array, sink: ProposalSink, slot: number): void {
    const refusal = this.#refuseProposal(command);
    if (refusal !== undefined) {
      sink.failed(slot, refusal);
      return;
    }
    this.#queue.add(command, sink, slot);
    if (this.#queue.size === 1) this.#group.wake();
  }

  #refuseProposal(command: Uint8Array): FlotillaError | undefined {
    const refusal =
      this.#group.refusal() ??
      (this.#isHandingOver ? undefined : this.#unlessLeader()) ??
      this.#group.host.proposalRefusal();
    if (refusal !== undefined) return refusal;
    const limits = this.#group.limits;
    // The log would refuse it, and that would stop the whole node.
    if (!BYTES.holds(command)) return badArgument('command', BYTES.must, command);
    if (command.length === 0) {
      return new FlotillaError('InvalidArgument', {
        message: "a command must have at least one byte: empty entries are the leader's own",
        details: { argument: 'command', reason: 'empty' },
      });
    }
    if (command.length > limits.proposalBytesMax) {
      return new FlotillaError('LimitExceeded', {
        message: `the command has ${command.length} bytes, and ${limits.proposalBytesMax} are allowed`,
        details: { limit: 'proposalBytesMax', maximum: limits.proposalBytesMax, actual: command.length },
      });
    }
    if (this.proposalsPending >= limits.proposalsPendingMax) {
      return overloaded(`proposals pending in group ${this.#group.id}`, limits.proposalsPendingMax);
    }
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
  get #isHandingOver(): boolean {
    const { raw } = this.#group;
    return this.transfers.size > 0 && (raw.transferee !== 0 || raw.leader === 0);
  }

  #unlessLeader(): FlotillaError | undefined {
    if (this.#group.raw.role === Role.Leader) return undefined;
    this.#group.unquiesceAndWakeLeader();
    return this.notLeader();
  }

  /** A refusal that names the last known leader. */
  notLeader(): FlotillaError<'NotLeader'> {
    const leader = this.#group.raw.leader;
    return notLeader(this.#group.id, leader, leader === 0 ? undefined : this.#group.host.addressOf(leader));
  }

  /** Takes a linearizable read for the next turn, or fails it. Followers ask the leader for the index. */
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

  /** Takes a membership change for the next turn, or fails it. */
  addConfChange(change: ConfChange | ConfChangeV2, sink: ConfChangeSink): void {
    const refusal = this.#group.refusal() ?? this.#unlessLeader() ?? this.#group.host.proposalRefusal();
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
    const refusal = this.#group.refusal() ?? this.#unlessLeader() ?? this.#refuseTransfer(to);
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
    return new FlotillaError('InvalidArgument', {
      message: `node ${to} is not a voter of group ${this.#group.id} and cannot lead it`,
      details: { argument: 'to', reason: 'not a voter' },
    });
  }

  /** Hands the core what was taken since the last turn. */
  flush(): void {
    if (this.#queue.size > 0 && !this.#isHandingOver) this.#propose();
    if (this.#queuedConfChanges.length > 0) this.#proposeConfChanges();
    if (this.reads.hasNew) this.#askReads();
  }

  #askReads(): void {
    const { raw } = this.#group;
    this.reads.ask(this.#nextContext(), this.#group.ticks, this.#now());
    // A lease was confirmed in this term, so that all that is committed is known here.
    if (raw.role === Role.Leader && this.lease.isHeld(raw.term)) this.reads.confirmed(this.#readContext, raw.commit);
    else raw.readIndex(this.#readContext);
  }

  /** The core confirmed a question at an index: on a leader, by a round of heartbeats that a quorum has answered. */
  readConfirmed(context: number, index: number): void {
    const { raw } = this.#group;
    const askedMs = this.reads.confirmed(context, index);
    if (askedMs !== undefined && raw.role === Role.Leader) this.lease.confirmed(raw.term, askedMs);
  }

  /** The first number is random, because the leader may still answer a question from before this replica's restart. */
  #nextContext(): number {
    this.#readContext ||= Math.floor(this.#random() * FIRST_CONTEXT_MAX);
    this.#readContext++;
    return this.#readContext;
  }

  #propose(): void {
    const { commands, sinks, slots } = this.#queue.take();
    const result = this.#group.raw.propose(commands);
    if (!result.ok) {
      const error = this.#refused(result);
      for (let at = 0; at < sinks.length; at++) (sinks[at] as ProposalSink).failed(slots[at] as number, error);
      return;
    }
    const { index, term } = result;
    for (let at = 0; at < sinks.length; at++) {
      this.table.add(index + at, term, sinks[at] as ProposalSink, slots[at] as number);
    }
  }

  #refused(result: ProposalRefused): FlotillaError {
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
    const queued = this.#queuedConfChanges;
    this.#queuedConfChanges = [];
    const { raw } = this.#group;
    for (const { change, sink } of queued) {
      const result = raw.proposeConfChange(change);
      if (!result.ok) sink.failed(this.#refused(result));
      else if (result.replaced === undefined) this.confChanges.add(result.index, result.term, sink);
      else sink.failed(this.#replaced(result.replaced));
    }
  }

  #replaced(reason: ConfChangeRefusal): FlotillaError {
    if (reason === 'not-joint' || reason === 'impossible') {
      const why =
        reason === 'not-joint'
          ? 'the group is not in a joint configuration'
          : 'it would leave no voters, or change more than one voter without a joint configuration';
      return new FlotillaError('ConfChangeInvalid', {
        message: `the configuration of group ${this.#group.id} does not allow the change: ${why}`,
        details: { group: this.#group.id, reason },
      });
    }
    return new FlotillaError('ConfChangeInProgress', {
      message: `another membership change of group ${this.#group.id} is in flight: wait until it is applied, then try again`,
      details: { group: this.#group.id },
    });
  }

  /** Whether anything waits that the passing of time may end. */
  get isTimed(): boolean {
    return this.reads.pending > 0 || this.transfers.size > 0;
  }

  /** A tick of the group: asks again for reads that a message loss may have swallowed, and fails late transfers. */
  ticked(electionTicks: number, tickMs: number): void {
    const { raw } = this.#group;
    const tick = this.#group.ticks;
    this.transfers.failAskedBy(tick - 2 * electionTicks, 2 * electionTicks * tickMs);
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
    if (raw.leader !== 0 && raw.leader !== raw.id) this.transfers.ledBy(raw.leader);
  }

  /** Nothing more will be answered. `definite` is for what never reached a log, `unknown` for what did. */
  failAll(definite: () => FlotillaError, unknown: (index: number) => FlotillaError): void {
    this.#queue.failAll(definite);
    const queued = this.#queuedConfChanges;
    this.#queuedConfChanges = [];
    for (const { sink } of queued) sink.failed(definite());
    this.table.failAll(unknown);
    this.confChanges.failAll(unknown);
    this.reads.failAll(definite);
    this.transfers.failAll(definite);
  }
}
