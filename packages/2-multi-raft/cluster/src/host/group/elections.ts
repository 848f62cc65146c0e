import { createMessage, type Message, MessageType, type RawNode, Role } from '@flotilla/raft-core';
import type { GroupOptions } from './group-core.js';

/** The part of a group that its elections use. */
interface ElectingGroup {
  readonly id: number;
  readonly raw: RawNode;
  readonly ticks: number;
  readonly appliedIndex: number;
  wake(): void;
  guarded(action: () => void): void;
}

/** The election rules that the host adds to the core's: when votes are withheld, and when a campaign must wait. */
export class Elections {
  readonly #group: ElectingGroup;
  readonly #electionTicks: number;
  readonly #mayVote: GroupOptions['mayVote'];
  /** Votes are withheld before this tick. */
  readonly #votesFromTick: number;
  #campaignAfterApply = false;
  /** The leader's last TimeoutNow, and the tick at which it expires. */
  #timeoutNow: { readonly message: Message; readonly endTick: number } | undefined;

  constructor(group: ElectingGroup, { timing, rules, log, mayVote }: GroupOptions) {
    this.#group = group;
    this.#electionTicks = timing.electionTicks;
    this.#mayVote = mayVote;
    // A leader may hold a lease that this node confirmed before its restart.
    this.#votesFromTick = rules.leaseReads && log.hardState.term > 0 ? timing.electionTicks + 1 : 0;
  }

  /** Whether the message is a vote request that must not be answered now. */
  withholdsVote({ type }: Message): boolean {
    if (type !== MessageType.Vote && type !== MessageType.PreVote) return false;
    const { id, raw, ticks } = this.#group;
    return ticks < this.#votesFromTick || this.#mayVote?.(id, raw.lastIndex) === false;
  }

  /**
   * Starts an election as if its timer had fired. If committed entries wait to be applied, it starts after them: one
   * may be a membership change, and the core would refuse to campaign.
   */
  campaign(): void {
    const group = this.#group;
    this.#campaignAfterApply = group.raw.commit > group.appliedIndex;
    if (this.#campaignAfterApply) group.wake();
    else group.guarded(() => group.raw.campaign());
  }

  /**
   * Keeps a TimeoutNow, to step it again after the next apply. The core ignores it while a membership change is not
   * applied, and the group would stall until the transfer times out. It expires well before that timeout, because a
   * later campaign would depose a leader that serves again.
   */
  keepTimeoutNow(message: Message): void {
    this.#timeoutNow = { message, endTick: this.#group.ticks + this.#electionTicks / 2 };
  }

  /**
   * The heartbeats of a node wait behind other data on a link that moves. The core gets a stand-in, so that a follower
   * does not campaign and a leader does not step down. It confirms no read and no commit, so safety does not depend on
   * it.
   */
  hostDelayed(from: number): void {
    const { raw } = this.#group;
    const isLeader = raw.role === Role.Leader;
    if (raw.quiesced || (isLeader ? raw.match(from) < 0 : raw.leader !== from)) return;
    const type = isLeader ? MessageType.HeartbeatResp : MessageType.Heartbeat;
    this.#group.guarded(() => raw.step(createMessage({ type, to: raw.id, from, term: raw.term })));
  }

  /** Starts the campaigns that waited for entries to be applied. */
  afterApply(): void {
    if (this.#campaignAfterApply) this.campaign();
    if (this.#timeoutNow === undefined) return;
    const group = this.#group;
    const { message, endTick } = this.#timeoutNow;
    if (message.term === group.raw.term && group.ticks < endTick) group.guarded(() => group.raw.step(message));
    else this.#timeoutNow = undefined;
  }
}
