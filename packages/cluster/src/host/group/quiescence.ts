import { createMessage, type Message, MessageType, type RawNode, Role } from '@flotilla/raft-core';
import type { AppliedWatermark } from './applied-watermark.js';
import type { GroupRequests } from './group-requests.js';

/** Whether another node is alive, according to the host heartbeats. */
export interface HostAliveness {
  isAlive(node: number): boolean;
}

/** What a clock needs from its group. */
export interface ClockHost {
  readonly group: number;
  readonly electionTicks: number;
  readonly raw: RawNode;
  readonly requests: GroupRequests;
  /** Whether an active leader is safe from disruption: pre-vote and check-quorum are on, and lease reads are off. */
  readonly isStable: boolean;
  /** Undefined: hosts are not watched. Then a group needs its own heartbeats, and its clock never stops. */
  readonly hosts: HostAliveness | undefined;
  readonly watermark: AppliedWatermark;
}

/** A leader's question to its followers, and who has yet to answer. */
interface Question {
  readonly term: number;
  readonly commit: number;
  readonly asked: ReadonlySet<number>;
  readonly unanswered: Set<number>;
  ticksLeft: number;
}

/** Ticks that a leader waits for all answers before it beats again, far below any election timeout. */
const QUESTION_TICKS = 2;

/**
 * Stops the clock of an idle group, so that it costs no ticks or heartbeats.
 *
 * When all members are alive and caught up, an idle leader sends a heartbeat marked with `reject`. Absent learners are
 * ignored. A follower with the same term, leader and commit index and no pending work stops its clock, and confirms
 * with a marked response. The leader stops once all have confirmed. Otherwise its next heartbeats wake them again.
 *
 * Any message, proposal or read wakes a replica. A follower woken by someone else notifies the leader, which then sends
 * a heartbeat before the follower would campaign. While a group sleeps, host liveness replaces its heartbeats: see
 * `hostSuspected` and `hostDead`.
 */
export class GroupClock {
  readonly #host: ClockHost;
  readonly #idleTicksMin: number;
  #idleTicks = 0;
  #question: Question | undefined;
  #outgoing: Message[] = [];

  /** @param idleTicksMin Ticks without anything to do until a leader asks. */
  constructor(host: ClockHost, idleTicksMin: number) {
    this.#host = host;
    this.#idleTicksMin = idleTicksMin;
  }

  /** Whether there is anything to send. */
  get hasOutgoing(): boolean {
    return this.#outgoing.length > 0;
  }

  /** Questions and confirmations to be sent. */
  takeOutgoing(): readonly Message[] {
    if (this.#outgoing.length === 0) return NOTHING;
    const outgoing = this.#outgoing;
    this.#outgoing = [];
    return outgoing;
  }

  /** One tick has passed: gives it to the core, unless the group is about to stop. */
  tick(): void {
    const { raw } = this.#host;
    if (this.#question === undefined) {
      raw.tick();
      if (raw.role === Role.Leader && this.#host.hosts !== undefined) this.#countIdle();
      return;
    }
    this.#question.ticksLeft--;
    if (this.#question.ticksLeft > 0 && this.#stillIdle(this.#question)) return;
    this.#question = undefined;
    this.#idleTicks = 0;
    raw.tick();
  }

  /**
   * The core sends messages. After a question they wake the followers again, whose confirmations are then out of date:
   * if the leader slept, they would campaign.
   */
  coreSends(): void {
    if (this.#question === undefined || this.hasOutgoing) return;
    this.#question = undefined;
    this.#idleTicks = 0;
  }

  #countIdle(): void {
    if (!this.#isIdle()) {
      this.#idleTicks = 0;
      return;
    }
    this.#idleTicks++;
    if (this.#idleTicks >= this.#idleTicksMin) this.#ask();
  }

  #isIdle(): boolean {
    const { raw, requests } = this.#host;
    return (
      requests.isIdle &&
      raw.commit === raw.lastIndex &&
      this.#host.watermark.index === raw.commit &&
      raw.transferee === 0 &&
      raw.configuration.votersOutgoing.length === 0
    );
  }

  #stillIdle(question: Question): boolean {
    const { raw } = this.#host;
    if (raw.role !== Role.Leader || raw.term !== question.term || raw.commit !== question.commit) return false;
    return this.#isIdle() && this.#covers(question);
  }

  /** Whether all required members were asked. A learner that returned meanwhile was not, and must catch up first. */
  #covers({ asked }: Question): boolean {
    const wanted = this.#wanted();
    return wanted !== undefined && [...wanted].every((node) => asked.has(node));
  }

  #ask(): void {
    const asked = this.#wanted();
    if (asked === undefined) {
      this.#idleTicks = 0;
      return;
    }
    const { term, commit } = this.#host.raw;
    this.#question = { term, commit, asked, unanswered: new Set(asked), ticksLeft: QUESTION_TICKS };
    for (const to of asked) this.#send(MessageType.Heartbeat, to);
    this.#stopWhenAnswered();
  }

  /** The members that must confirm: all others except absent learners. Undefined if one of them is absent or behind. */
  #wanted(): ReadonlySet<number> | undefined {
    const { raw, hosts } = this.#host;
    const { voters, learners } = raw.configuration;
    const wanted = new Set<number>();
    for (const node of [...voters, ...learners]) {
      if (node === raw.id) continue;
      const isAlive = hosts?.isAlive(node) === true;
      if (!isAlive && learners.includes(node)) continue;
      if (raw.match(node) !== raw.lastIndex || !isAlive) return undefined;
      wanted.add(node);
    }
    return wanted;
  }

  #send(type: MessageType, to: number): void {
    const { id, term, commit } = this.#host.raw;
    this.#outgoing.push(createMessage({ type, to, from: id, term, commit, reject: true }));
  }

  /** Whether a message is a question or a confirmation of this protocol, and none of the core's. */
  static concerns(message: Message): boolean {
    return message.reject && (message.type === MessageType.Heartbeat || message.type === MessageType.HeartbeatResp);
  }

  /** Handles such a message. A declined question is returned as a plain heartbeat for the core. */
  take(message: Message): Message | undefined {
    if (message.type === MessageType.HeartbeatResp) {
      this.#confirmed(message);
      return undefined;
    }
    const { type, to, from, term, commit } = message;
    if (!this.#agrees(message)) return createMessage({ type, to, from, term, commit });
    this.#send(MessageType.HeartbeatResp, from);
    return undefined;
  }

  #agrees(question: Message): boolean {
    const { raw, hosts } = this.#host;
    return (
      hosts?.isAlive(question.from) === true &&
      raw.role === Role.Follower &&
      raw.leader === question.from &&
      raw.term === question.term &&
      raw.commit === question.commit &&
      this.#isIdle() &&
      raw.quiesce()
    );
  }

  #confirmed(answer: Message): void {
    const question = this.#question;
    if (question === undefined || answer.term !== question.term || answer.commit !== question.commit) return;
    question.unanswered.delete(answer.from);
    this.#stopWhenAnswered();
  }

  #stopWhenAnswered(): void {
    const question = this.#question;
    if (question === undefined || question.unanswered.size > 0 || !this.#stillIdle(question)) return;
    if (!this.#host.raw.quiesce()) return;
    this.#question = undefined;
    this.#idleTicks = 0;
  }

  /**
   * A message from `from`, or a local request, restarted the clock. A follower woken by another node notifies its
   * leader, which may be asleep and would otherwise be deposed.
   */
  woken(from: number): void {
    const { raw } = this.#host;
    this.#idleTicks = 0;
    if (raw.quiesced || raw.role !== Role.Follower || raw.leader === 0 || raw.leader === from) return;
    this.tell(raw.leader);
  }

  /** Sends a message that only carries this replica's term. It wakes a leader, or deposes one of an older term. */
  tell(to: number): void {
    const { id, term } = this.#host.raw;
    this.#outgoing.push(createMessage({ type: MessageType.HeartbeatResp, to, from: id, term }));
  }

  /** Whether `node` is this replica's leader, or one of its followers. */
  #concerns(node: number): boolean {
    const { raw } = this.#host;
    if (raw.role !== Role.Leader) return raw.leader === node;
    const { voters, learners } = raw.configuration;
    return voters.includes(node) || learners.includes(node);
  }

  /**
   * The host of `node` has returned. A leader wakes up, since that member may be behind. A learner without a leader
   * wakes that node: it may be a sleeping leader that was only paused, and a learner never campaigns. Returns whether
   * there is work.
   */
  hostAlive(node: number): boolean {
    const { id, role, leader, configuration } = this.#host.raw;
    if (role === Role.Leader) return this.hostSuspected(node);
    if (leader !== 0 || !configuration.learners.includes(id) || !configuration.voters.includes(node)) return false;
    this.tell(node);
    return true;
  }

  /**
   * Wakes the group after the connection to `node` broke, since its death would go unnoticed. Returns whether a clock
   * was started.
   */
  hostSuspected(node: number): boolean {
    const { raw } = this.#host;
    if (!raw.quiesced || !this.#concerns(node)) return false;
    raw.wake();
    return true;
  }

  /**
   * The host of `node` died. Its followers campaign in turn, without the part of the election timeout that detects a
   * death. If that could depose a living leader, they wait for the whole timeout. Returns whether anything changed.
   */
  hostDead(node: number): boolean {
    const { raw, hosts, isStable } = this.#host;
    if (hosts === undefined || !this.#concerns(node)) return false;
    if (raw.role === Role.Leader) return this.hostSuspected(node);
    if (isStable) raw.leaderDied(this.#successionTicks(node));
    else raw.forgetLeader();
    return true;
  }

  #successionTicks(dead: number): number | undefined {
    const { raw, group, electionTicks } = this.#host;
    const successors = raw.configuration.voters.filter((voter) => voter !== dead);
    return successionTicks(raw.id, successors, group + raw.term, electionTicks);
  }

  /** Wakes the sleeping followers of a leader that stops, as they would not notice otherwise. */
  leave(): void {
    const { raw, hosts } = this.#host;
    if (hosts === undefined || raw.role !== Role.Leader) return;
    const { id, term } = raw;
    const { voters, learners } = raw.configuration;
    for (const to of [...voters, ...learners]) {
      if (to !== id) this.#outgoing.push(createMessage({ type: MessageType.Heartbeat, to, from: id, term }));
    }
  }

  /** Something may be due after all: the clock runs again. */
  start(): void {
    this.#idleTicks = 0;
    this.#host.raw.wake();
  }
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
