import { invariant } from '../invariant.js';
import { RaftLog } from '../log/raft-log.js';
import { scalarMessage } from '../message/create.js';
import { MessageType, type Message } from '../message/message.js';
import type { ResolvedConfig } from '../raw-node/config.js';
import { Role, type ReadState } from '../raw-node/ready.js';
import { ReadQueue } from '../read-index/read-queue.js';
import type { TraceSink } from '../trace/trace-event.js';
import { TraceKind } from '../trace/trace-kind.js';
import { ProgressTracker } from '../tracker/progress-tracker.js';

/**
 * The state of one node of one group (Raft paper, figure 2). The rules that change it are functions in the folders
 * `role`, `replication`, `read-index` and `conf-change`. Each takes the node as first argument.
 */
export class Raft {
  readonly id: number;
  readonly config: ResolvedConfig;
  readonly trace: TraceSink | undefined;
  readonly log: RaftLog;
  readonly tracker: ProgressTracker;

  term: number = 0;
  /** The node that this node voted for in `term`; 0: none. */
  vote: number = 0;
  /** 0: unknown. */
  leader: number = 0;
  role: Role = Role.Follower;

  /**
   * Ticks since the election clock was reset: by a leader's message, a vote or a campaign; on a leader, by a quorum
   * check.
   */
  electionElapsed: number = 0;
  /** Leader: ticks since the last heartbeat. */
  heartbeatElapsed: number = 0;
  /** The election timeout, in [electionTicks, 2 * electionTicks). Chosen at each reset. */
  randomizedElectionTicks: number = 0;

  /** Leader only: target of the current leadership transfer; 0: none. */
  transferee: number = 0;
  /**
   * Leader only: membership changes are refused until this index is applied, since there may be an unapplied one up to
   * it. May be too high, never too low.
   */
  pendingConfIndex: number = 0;
  /** Index of the last snapshot whose configuration this node has adopted; 0: none. */
  restoredIndex: number = 0;
  /** Leader only: estimated payload in the log that has not been applied. Counted only if there is a limit. */
  uncommittedBytes: number = 0;
  /** Leader only: reads that wait for a quorum. */
  readonly reads: ReadQueue = new ReadQueue();
  /** Leader only: reads that wait for the first commit of the term. */
  postponedReads: Message[] = [];

  /** Reads that may be served. */
  readStates: ReadState[] = [];
  /** Messages that may be sent at once. */
  messages: Message[] = [];
  /** Messages that depend on durable state. They wait for everything that is unstable now. */
  messagesAfterAppend: Message[] = [];

  constructor(config: ResolvedConfig) {
    this.id = config.id;
    this.config = config;
    this.trace = config.trace;
    this.log = new RaftLog(config.storage, config.maxCommittedSizePerReadyBytes, config.id, config.trace);
    this.tracker = new ProgressTracker(config.maxInflightMessages, config.maxInflightBytes);
  }

  /** Whether this node may campaign: it is a voter and has no pending snapshot. */
  get promotable(): boolean {
    const progress = this.tracker.find(this.id);
    return progress !== undefined && !progress.learner && this.log.unstable.snapshot === undefined;
  }

  /** Adds a message to the next Ready, to be sent at once. */
  send(message: Message): void {
    invariant(
      message.to !== this.id,
      () => `message of type ${message.type} is addressed to its own sender, ${this.id}`,
    );
    this.trace?.({ kind: TraceKind.MessageSent, id: this.id, message });
    this.messages.push(message);
  }

  /**
   * Adds a message to the next Ready, to be sent once everything that is unstable now is durable; a message to this
   * node itself is stepped then. Votes and acknowledgements are promises (Raft paper, figure 2, persistent state).
   */
  sendAfterAppend(message: Message): void {
    this.trace?.({ kind: TraceKind.MessageSent, id: this.id, message });
    this.messagesAfterAppend.push(message);
  }

  /** Acknowledges all entries up to `index` once they are durable. */
  acknowledge(to: number, index: number): void {
    this.sendAfterAppend(scalarMessage(MessageType.AppResp, to, this.id, this.term, 0, index, 0, 0));
  }

  /** Tells the host that its read may be served once `index` is applied. */
  confirmRead(index: number, context: number): void {
    this.trace?.({ kind: TraceKind.ReadConfirmed, id: this.id, index, context });
    this.readStates.push({ index, context });
  }

  /**
   * Whether an entry of the current term is committed. Only then is the leader's commit index known to be current
   * (thesis, section 6.4).
   */
  get committedInTerm(): boolean {
    return this.log.term(this.log.commit) === this.term;
  }
}
