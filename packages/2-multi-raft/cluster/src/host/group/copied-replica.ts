import { createMessage, type Message, MessageType, type RawNode, type StepResult } from '@flotilla/raft-core';
import type { GroupTiming } from './group-options.js';

/** The part of a group that a copied replica uses. */
interface CopiedGroup {
  readonly raw: RawNode;
  readonly ticks: number;
  readonly isReplaying: boolean;
  readonly quiescence: { sendTerm(to: number): void };
}

/** The end of a log. */
type LogEnd = Pick<Message, 'logTerm' | 'index'>;
/** What another voter has shown of itself. */
type Report = LogEnd & Pick<Message, 'term'>;

/** A leader that lasts this many election timeouts unanswered has a quorum of others (thesis, section 6.2). */
const PROOF_ELECTIONS = 2;
/** Voters that can elect a leader have done so after this many election timeouts, even with a split vote. */
const LEADERLESS_ELECTIONS = 6;

/**
 * The rules for a replica whose folder may be an old copy. It may have forgotten votes and acknowledged entries
 * (thesis, section 3.8), so no quorum may count on it. As in the recovery of Viewstamped Replication (Liskov and
 * Cowling, 2012, section 4.3), it first learns from the others what it may have promised. There are two ways:
 *
 * - A leader that needs no help from this replica brings it up to date.
 * - All other voters show their terms and logs, as they do in each campaign. This replica then helps to elect only a
 *   candidate that has all which they have, in a later term.
 */
export class CopiedReplica {
  readonly #group: CopiedGroup;
  readonly #timing: GroupTiming;
  /** The first report of each voter. It covers every promise that was made before this start. */
  readonly #reports = new Map<number, Report>();
  /** The latest leader that was heard. */
  #leader = { term: -1, heartbeats: 0, firstTick: 0, lastTick: -Infinity };

  constructor(group: CopiedGroup, timing: GroupTiming) {
    this.#group = group;
    this.#timing = timing;
  }

  /** The voters that have not shown their logs yet. */
  get silentVoters(): readonly number[] {
    const { id, configuration } = this.#group.raw;
    const voters = new Set([...configuration.voters, ...configuration.votersOutgoing]);
    return [...voters].filter((node) => node !== id && !this.#reports.has(node));
  }

  /** Whether a leader is alive. The core does not hear it at first, and must not campaign against it. */
  get hearsLeader(): boolean {
    return this.#group.ticks < this.#leader.lastTick + this.#timing.electionTicks;
  }

  /** Whether it is a voter whose leader brings it up to date, or may be about to be heard. */
  get isCatchingUp(): boolean {
    const { raw, ticks, isReplaying } = this.#group;
    const leaderlessTicks = ticks - Math.max(0, this.#leader.lastTick);
    // Until the log is replayed, the configuration may be an earlier one.
    return (isReplaying || raw.isVoter(raw.id)) && leaderlessTicks < LEADERLESS_ELECTIONS * this.#timing.electionTicks;
  }

  /** Whether its group lacks this node, as far as its log says. No leader will then bring it up to date. */
  get isLeftOver(): boolean {
    const { raw, isReplaying } = this.#group;
    const { voters, votersOutgoing, learners } = raw.configuration;
    return !isReplaying && !this.hearsLeader && ![...voters, ...votersOutgoing, ...learners].includes(raw.id);
  }

  /** Whether the core must not get this message. */
  withholds(message: Message): boolean {
    const { raw } = this.#group;
    const { type, from, term, logTerm, index, reject } = message;
    if (from === raw.id || term < raw.term) return false;
    const own = (): LogEnd => ({ logTerm: raw.termAt(raw.lastIndex), index: raw.lastIndex });
    switch (type) {
      case MessageType.PreVote:
        this.#note(from, { term: term - 1, logTerm, index });
        return !this.#coversAll(message);
      case MessageType.Vote:
        this.#note(from, { term, logTerm, index });
        return !this.#coversAll(message) || !this.#isAfterAll(term);
      case MessageType.PreVoteResp:
        if (!reject) this.#note(from, { term: term - 1, ...own() });
        return !reject && !this.#coversAll(own());
      case MessageType.VoteResp:
        return !reject && (!this.#coversAll(own()) || !this.#isAfterAll(term));
      case MessageType.App:
      case MessageType.Heartbeat:
        return !this.#trusts(message);
      default:
        return false;
    }
  }

  /** Takes the result of a leader's heartbeat. Returns whether this replica now has all that it has ever promised. */
  isRestoredBy({ from, term }: Message, result: StepResult): boolean {
    const { raw, quiescence } = this.#group;
    if (term !== raw.term) return false;
    if (result !== 'commit-beyond-log') return raw.termAt(raw.commit) === term;
    // A leader never sends again what was acknowledged to it. The leader of the next term knows nothing of that.
    // This message only raises the term, and the core takes it even from a leader that the copy does not know.
    raw.step(createMessage({ type: MessageType.ForgetLeader, to: raw.id, from, term: term + 1 }));
    quiescence.sendTerm(from);
    return false;
  }

  #note(voter: number, report: Report): void {
    if (!this.#reports.has(voter)) this.#reports.set(voter, report);
  }

  get #hasAllReports(): boolean {
    return this.#group.raw.configuration.voters.length > 0 && this.silentVoters.length === 0;
  }

  /** Whether a log is as up to date as those of all other voters (Raft paper, section 5.4.1). */
  #coversAll({ logTerm, index }: LogEnd): boolean {
    const covers = (other: Report): boolean =>
      logTerm > other.logTerm || (logTerm === other.logTerm && index >= other.index);
    return this.#hasAllReports && [...this.#reports.values()].every(covers);
  }

  /** Whether this replica cannot have voted in a term before its start. */
  #isAfterAll(term: number): boolean {
    return this.#hasAllReports && [...this.#reports.values()].every((report) => term > report.term);
  }

  /** A leader may have been deposed with a vote that this replica has forgotten. Together they could commit again. */
  #trusts({ type, term }: Message): boolean {
    const { ticks } = this.#group;
    const { electionTicks, heartbeatTicks } = this.#timing;
    if (term < this.#leader.term) return false;
    if (term > this.#leader.term) this.#leader = { term, heartbeats: 0, firstTick: ticks, lastTick: ticks };
    const leader = this.#leader;
    leader.lastTick = ticks;
    if (type === MessageType.Heartbeat) leader.heartbeats++;
    // Either clock alone can deceive: the leader may be paused, and reads make it send more heartbeats.
    const lastedTicks = Math.min(ticks - leader.firstTick, leader.heartbeats * heartbeatTicks);
    return lastedTicks > PROOF_ELECTIONS * electionTicks || this.#isAfterAll(term);
  }
}
