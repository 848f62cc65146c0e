import { createMessage, type Message, MessageType, type RawNode } from '@flotilla/raft-core';
import type { StateMachine } from '../state-machine.js';
import type { AppliedWatermark } from './applied-watermark.js';
import type { GroupRequests } from './group-requests.js';

/**
 * The `context` of an acknowledgement whose sender can wait for the commit index. The core ignores
 * it.
 */
const CAN_WAIT = 1;
const NOTHING: readonly Message[] = [];

/** The part of a group that its notices use. */
interface NoticedGroup {
  readonly id: number;
  readonly raw: RawNode;
  readonly machine: StateMachine;
  readonly requests: GroupRequests;
  readonly watermark: AppliedWatermark;
}

/** What a leader knows of a follower that has said that it can wait. */
interface Follower {
  canWait: boolean;
  /** The end of the last append from which the commit index was withheld; 0 if the follower has been told since. */
  index: number;
  logTerm: number;
  /** The next append without entries looks for lost ones, so it must leave. */
  isAsked: boolean;
}

/**
 * Tells the commit index at once only to the followers on which somebody waits for it.
 *
 * A follower says in each acknowledgement whether it can wait. To such a follower, a busy leader sends no append
 * without entries, and its other appends without the commit index. So the follower learns that from heartbeats, and
 * applies many entries at a time. Raft is safe with any commit index that is too low.
 */
export class CommitNotices {
  readonly #group: NoticedGroup;
  /** Of the present term. Most replicas never have any. */
  #followers: Map<number, Follower> | undefined;
  #outgoing: Message[] | undefined;

  constructor(group: NoticedGroup) {
    this.#group = group;
  }

  /** On a follower: an acknowledgement as it is to be sent. */
  marked(acknowledgement: Message): Message {
    const { machine, requests, watermark } = this.#group;
    if (machine.mayLag !== true || !requests.isIdle || watermark.watching > 0) return acknowledgement;
    const { type, to, from, term, index } = acknowledgement;
    return createMessage({ type, to, from, term, index, context: CAN_WAIT });
  }

  /** On a leader: call it after the core has taken a message. */
  heard({ type, from, term, context }: Message): void {
    const { raw } = this.#group;
    const follower = this.#followers?.get(from);
    if (type === MessageType.AppResp && context === CAN_WAIT) {
      if (follower !== undefined) follower.canWait = true;
      else if (term === raw.term && raw.isReplicating(from))
        (this.#followers ??= new Map()).set(from, { canWait: true, index: 0, logTerm: 0, isAsked: false });
    } else if (follower === undefined) {
      return;
    } else if (type === MessageType.HeartbeatResp) {
      follower.isAsked ||= raw.match(from) < raw.lastIndex;
    } else if (type === MessageType.AppResp || type === MessageType.ReadIndex) {
      follower.canWait = false;
      this.#tell(from, follower);
    }
  }

  /** On a busy leader: an append as it is to be sent; undefined if it need not be. */
  thinned(append: Message): Message | undefined {
    const { type, to, from, term, logTerm, index, entries } = append;
    const follower = this.#followers?.get(to);
    if (follower?.canWait !== true || !this.#isSteady(to)) return append;
    const last = entries.at(-1);
    if (last === undefined && follower.isAsked) {
      follower.isAsked = false;
      return append;
    }
    follower.index = last?.index ?? index;
    follower.logTerm = last?.term ?? logTerm;
    return last && createMessage({ type, to, from, term, logTerm, index, entries });
  }

  /** Call it after entries were applied. The followers must make the child of a split before its first election. */
  applied(): void {
    if (this.#followers === undefined || this.#group.machine.isSplitting !== true) return;
    for (const [node, follower] of this.#followers) this.#tell(node, follower);
  }

  /** The role or the term has changed. */
  reset(): void {
    this.#followers = undefined;
    this.#outgoing = undefined;
  }

  get hasOutgoing(): boolean {
    return this.#outgoing !== undefined;
  }

  /** Takes the notices that were withheld, and are wanted now. */
  takeOutgoing(): readonly Message[] {
    const outgoing = this.#outgoing ?? NOTHING;
    this.#outgoing = undefined;
    return outgoing;
  }

  /** Group 0, transfers and changes of members are never delayed. */
  #isSteady(follower: number): boolean {
    const { id, raw, machine, watermark } = this.#group;
    const isChanging = raw.transferee !== 0 || raw.pendingConfIndex > watermark.index || machine.isSplitting === true;
    return id !== 0 && !isChanging && raw.isReplicating(follower);
  }

  #tell(to: number, follower: Follower): void {
    const { id: from, leader, term, commit } = this.#group.raw;
    const { index, logTerm } = follower;
    follower.index = 0;
    if (index === 0 || leader !== from) return;
    (this.#outgoing ??= []).push(createMessage({ type: MessageType.App, to, from, term, logTerm, index, commit }));
  }
}
