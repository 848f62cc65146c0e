import { createMessage, type Message, MessageType, type RawNode, Role } from '@flotilla/raft-core';
import type { HostState } from '../peers/host-liveness.js';
import type { AppliedWatermark } from './applied-watermark.js';
import type { GroupRules, GroupTiming } from './group-options.js';
import type { GroupRequests } from './group-requests.js';

/** Whether another node is alive, according to the host heartbeats. */
export interface LivenessSource {
  isAlive(node: number): boolean;
  roundTripMs(node: number): number;
}

/** The part of a group that quiescence uses. */
interface QuiescingGroup {
  readonly id: number;
  readonly raw: RawNode;
  readonly requests: GroupRequests;
  readonly watermark: AppliedWatermark;
  /** A copied replica needs plain heartbeats. */
  readonly copied: unknown;
}

interface QuiescenceOptions {
  readonly timing: GroupTiming;
  readonly rules: GroupRules;
  readonly tickMs: number;
  /** Without it, the group needs its own heartbeats, and never quiesces. */
  readonly hosts: LivenessSource | undefined;
}

/** A leader's request to its followers to quiesce, and the followers that have not confirmed. */
interface QuiesceRound {
  readonly term: number;
  readonly commit: number;
  readonly asked: ReadonlySet<number>;
  readonly unanswered: Set<number>;
  ticks: number;
  readonly ticksMax: number;
}

/**
 * Ticks that a leader waits for all confirmations, beyond the round trip. It repeats its request at this interval,
 * since a follower that declines needs heartbeats. Far below any election timeout.
 */
const ROUND_TICKS = 2;

/**
 * Quiesces an idle group, so that it costs no ticks or heartbeats.
 *
 * When all members are alive and caught up, an idle leader sends a heartbeat marked with `reject`. Absent learners are
 * ignored. A follower with the same term, leader and commit index and no pending work quiesces, and confirms with a
 * marked response. The leader quiesces once all have confirmed. Otherwise its next heartbeats wake them again.
 *
 * Any message, proposal or read wakes a replica. A follower woken by another node notifies the leader, which then sends
 * a heartbeat before the follower would campaign. While a group is quiescent, host liveness replaces its heartbeats:
 * see `hostChanged`.
 */
export class Quiescence {
  readonly #group: QuiescingGroup;
  readonly #hosts: LivenessSource | undefined;
  readonly #electionTicks: number;
  readonly #tickMs: number;
  /** Whether an active leader is safe from disruption: pre-vote and check-quorum are on, and lease reads are off. */
  readonly #isStable: boolean;
  #idleTicks = 0;
  #round: QuiesceRound | undefined;
  #outgoing: Message[] = [];

  constructor(group: QuiescingGroup, { timing, rules, hosts, tickMs }: QuiescenceOptions) {
    this.#group = group;
    this.#hosts = hosts;
    this.#tickMs = tickMs;
    this.#electionTicks = timing.electionTicks;
    this.#isStable = rules.preVote && rules.checkQuorum && !rules.leaseReads;
  }

  /** Whether there is anything to send. */
  get hasOutgoing(): boolean {
    return this.#outgoing.length > 0;
  }

  /** Takes the messages to send. */
  takeOutgoing(): readonly Message[] {
    if (this.#outgoing.length === 0) return NOTHING;
    const outgoing = this.#outgoing;
    this.#outgoing = [];
    return outgoing;
  }

  /** Passes a tick to the core, unless the group is about to quiesce. */
  tick(): void {
    const { raw } = this.#group;
    if (this.#round === undefined) {
      raw.tick();
      if (raw.role === Role.Leader && this.#hosts !== undefined) this.#countIdle();
      return;
    }
    const round = this.#round;
    if (++round.ticks < round.ticksMax && this.#stillIdle(round)) {
      if (round.ticks % ROUND_TICKS === 0) for (const to of round.unanswered) this.#send(MessageType.Heartbeat, to);
      return;
    }
    this.#round = undefined;
    this.#idleTicks = 0;
    raw.tick();
  }

  /**
   * Call it when the core sends messages. They wake the followers, whose confirmations are then stale: if the leader
   * quiesced, they would campaign.
   */
  cancelRound(): void {
    if (this.#round === undefined || this.hasOutgoing) return;
    this.#round = undefined;
    this.#idleTicks = 0;
  }

  #countIdle(): void {
    if (!this.#isIdle()) {
      this.#idleTicks = 0;
      return;
    }
    this.#idleTicks++;
    if (this.#idleTicks >= 2 * this.#electionTicks) this.#startRound();
  }

  #isIdle(): boolean {
    const { raw, requests } = this.#group;
    return (
      requests.isIdle &&
      raw.commit === raw.lastIndex &&
      this.#group.watermark.index === raw.commit &&
      raw.transferee === 0 &&
      raw.configuration.votersOutgoing.length === 0
    );
  }

  #stillIdle(round: QuiesceRound): boolean {
    const { raw } = this.#group;
    if (raw.role !== Role.Leader || raw.term !== round.term || raw.commit !== round.commit) return false;
    return this.#isIdle() && this.#askedAll(round);
  }

  /** Whether all required members were asked. A learner that returned meanwhile was not, and must catch up first. */
  #askedAll({ asked }: QuiesceRound): boolean {
    const required = this.#requiredMembers();
    return required !== undefined && [...required].every((node) => asked.has(node));
  }

  #startRound(): void {
    const asked = this.#requiredMembers();
    if (asked === undefined) {
      this.#idleTicks = 0;
      return;
    }
    const { term, commit } = this.#group.raw;
    const roundTripMs = Math.max(0, ...[...asked].map((node) => this.#hosts?.roundTripMs(node) ?? 0));
    const ticksMax = ROUND_TICKS + Math.min(Math.floor(roundTripMs / this.#tickMs), this.#electionTicks);
    this.#round = { term, commit, asked, unanswered: new Set(asked), ticks: 0, ticksMax };
    for (const to of asked) this.#send(MessageType.Heartbeat, to);
    this.#quiesceIfConfirmed();
  }

  /** The members that must confirm: all others except absent learners. Undefined if one of them is absent or behind. */
  #requiredMembers(): ReadonlySet<number> | undefined {
    const { raw } = this.#group;
    const { voters, learners } = raw.configuration;
    const required = new Set<number>();
    for (const node of [...voters, ...learners]) {
      if (node === raw.id) continue;
      const isAlive = this.#hosts?.isAlive(node) === true;
      if (!isAlive && learners.includes(node)) continue;
      if (raw.match(node) !== raw.lastIndex || !isAlive) return undefined;
      required.add(node);
    }
    return required;
  }

  #send(type: MessageType, to: number): void {
    const { id, term, commit } = this.#group.raw;
    this.#outgoing.push(createMessage({ type, to, from: id, term, commit, reject: true }));
  }

  /** Handles a quiesce message. A declined request is returned as a plain heartbeat for the core. */
  receive(message: Message): Message | undefined {
    if (message.type === MessageType.HeartbeatResp) {
      this.#confirmed(message);
      return undefined;
    }
    const { type, to, from, term, commit } = message;
    if (!this.#tryQuiesceFollower(message)) return createMessage({ type, to, from, term, commit });
    this.#send(MessageType.HeartbeatResp, from);
    return undefined;
  }

  #tryQuiesceFollower(request: Message): boolean {
    const { raw } = this.#group;
    return (
      this.#hosts?.isAlive(request.from) === true &&
      this.#group.copied === undefined &&
      raw.role === Role.Follower &&
      raw.leader === request.from &&
      raw.term === request.term &&
      raw.commit === request.commit &&
      this.#isIdle() &&
      raw.quiesce()
    );
  }

  #confirmed(answer: Message): void {
    const round = this.#round;
    if (round === undefined || answer.term !== round.term || answer.commit !== round.commit) return;
    round.unanswered.delete(answer.from);
    this.#quiesceIfConfirmed();
  }

  #quiesceIfConfirmed(): void {
    const round = this.#round;
    if (round === undefined || round.unanswered.size > 0 || !this.#stillIdle(round)) return;
    if (!this.#group.raw.quiesce()) return;
    this.#round = undefined;
    this.#idleTicks = 0;
  }

  /**
   * A message from `from`, or a local request, woke the replica. A follower woken by another node notifies its
   * leader, which may be quiescent and would otherwise be deposed.
   */
  wokenBy(from: number): void {
    const { raw } = this.#group;
    this.#idleTicks = 0;
    if (raw.quiesced || raw.role !== Role.Follower || raw.leader === 0 || raw.leader === from) return;
    this.sendTerm(raw.leader);
  }

  /** Sends a message that only carries this replica's term. It wakes a leader, or deposes one of an older term. */
  sendTerm(to: number): void {
    const { id, term } = this.#group.raw;
    this.#outgoing.push(createMessage({ type: MessageType.HeartbeatResp, to, from: id, term }));
  }

  /** Whether `node` is this replica's leader, or one of its followers. */
  #dependsOn(node: number): boolean {
    const { raw } = this.#group;
    if (raw.role !== Role.Leader) return raw.leader === node;
    const { voters, learners } = raw.configuration;
    return voters.includes(node) || learners.includes(node);
  }

  /** Reacts to a change in the liveness of another node. Returns whether the group has work now. */
  hostChanged(node: number, state: HostState): boolean {
    if (state === 'alive') return this.#hostAlive(node);
    return state === 'dead' ? this.#hostDead(node) : this.#hostSuspected(node);
  }

  /**
   * The host of `node` has returned. A leader wakes up, since that member may be behind. A learner without a leader
   * wakes that node: it may be a quiescent leader that was only paused, and a learner never campaigns.
   */
  #hostAlive(node: number): boolean {
    const { id, role, leader, configuration } = this.#group.raw;
    if (role === Role.Leader) return this.#hostSuspected(node);
    if (leader !== 0 || !configuration.learners.includes(id) || !configuration.voters.includes(node)) return false;
    this.sendTerm(node);
    return true;
  }

  /** Wakes the group after the connection to `node` broke, since its death would go unnoticed. */
  #hostSuspected(node: number): boolean {
    const { raw } = this.#group;
    if (!raw.quiesced || !this.#dependsOn(node)) return false;
    raw.wake();
    return true;
  }

  /**
   * The host of `node` died. Its followers campaign in turn, without the part of the election timeout that detects a
   * death. If that could depose a living leader, they wait for the whole timeout.
   */
  #hostDead(node: number): boolean {
    const { raw } = this.#group;
    if (this.#hosts === undefined || !this.#dependsOn(node)) return false;
    if (raw.role === Role.Leader) return this.#hostSuspected(node);
    if (this.#isStable) raw.leaderDied(this.#successionTicks(node));
    else raw.forgetLeader();
    return true;
  }

  #successionTicks(dead: number): number | undefined {
    const { raw, id } = this.#group;
    const successors = raw.configuration.voters.filter((voter) => voter !== dead);
    return successionTicks(raw.id, successors, id + raw.term, this.#electionTicks);
  }

  /** Wakes the quiescent followers of a leader that stops, as they would not notice otherwise. */
  wakeFollowers(): void {
    const { raw } = this.#group;
    if (this.#hosts === undefined || raw.role !== Role.Leader) return;
    const { id, term } = raw;
    const { voters, learners } = raw.configuration;
    for (const to of [...voters, ...learners]) {
      if (to !== id) this.#outgoing.push(createMessage({ type: MessageType.Heartbeat, to, from: id, term }));
    }
  }

  /** Makes the core tick again. */
  wake(): void {
    this.#idleTicks = 0;
    this.#group.raw.wake();
  }
}

/** Whether a message is a request to quiesce or its confirmation. The core never sees those. */
export function isQuiesceMessage({ type, reject }: Message): boolean {
  return reject && (type === MessageType.Heartbeat || type === MessageType.HeartbeatResp);
}

const NOTHING: readonly Message[] = [];

/** The first voter waits for this part of the timeout, so that the others know of the death when it asks them. */
const HEAD_START = 0.2;

/**
 * The ticks that a voter waits before it campaigns to succeed a dead leader. All voters compute the same order and
 * divide one election timeout among them. Random waits would now and then be equal and split the vote.
 *
 * @param successors The voters without the dead leader, ascending.
 * @param rotation Differs between groups and terms, so that the leaders spread.
 * @returns undefined if `node` is not among the successors
 */
export function successionTicks(
  node: number,
  successors: readonly number[],
  rotation: number,
  electionTicks: number,
): number | undefined {
  const position = successors.indexOf(node);
  if (position < 0) return undefined;
  const rank = (position + rotation) % successors.length;
  const first = Math.ceil(electionTicks * HEAD_START);
  return first + Math.ceil(((electionTicks - first) * rank) / successors.length);
}
