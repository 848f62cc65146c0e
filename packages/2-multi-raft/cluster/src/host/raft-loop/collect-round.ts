import { invariant } from '@flotilla/errors';
import { type AppendWork, type Message, MessageType, type Ready } from '@flotilla/raft-core';
import type { Runtime } from '@flotilla/runtime';
import type { GroupSet } from '../group-set/group-set.js';
import type { Group } from '../group/group.js';
import type { AppendQueue, Release } from '../log/append-queue.js';
import type { Snapshots } from '../snapshot/snapshots.js';
import type { ApplyRound } from './apply-round.js';
import type { LearnerPromoter } from './learner-promotion.js';
import type { LoopMetrics } from './loop-metrics.js';
import type { Outbox } from './outbox.js';

/** Options for a `CollectRound`. */
export interface CollectRoundParts {
  readonly groups: GroupSet;
  readonly runtime: Runtime;
  readonly metrics: LoopMetrics;
  readonly outbox: Outbox;
  readonly appends: AppendQueue;
  readonly applies: ApplyRound;
  readonly learners: LearnerPromoter;
  readonly snapshots: Snapshots;
}

/** Groups that are collected between two reads of the clock. */
const COLLECTED_AT_ONCE = 64;

/**
 * Takes a Ready from each group with work and distributes it: messages that need no disk write to the outbox, appends
 * to their queue, and committed entries to the apply round.
 */
export class CollectRound {
  readonly #parts: CollectRoundParts;
  #backlog = false;
  #releases: Release[] = [];

  constructor(parts: CollectRoundParts) {
    this.#parts = parts;
  }

  /** Whether the last round left groups with work. */
  get hasBacklog(): boolean {
    return this.#backlog;
  }

  /**
   * Collects from the groups with work until the deadline, but always from some. The rest come first in the next round.
   */
  run(deadline: number): void {
    const { groups, runtime, learners } = this.#parts;
    const count = groups.dirtyCount;
    this.#backlog = false;
    for (let at = 0; at < count; at++) {
      if (at > 0 && at % COLLECTED_AT_ONCE === 0 && runtime.now() >= deadline) {
        this.#backlog = true;
        return;
      }
      const group = groups.nextDirty();
      if (group === undefined) return;
      this.#collect(group);
      if (groups.withLearners.size > 0) learners.progressed(group);
    }
  }

  #collect(group: Group): void {
    const { outbox, snapshots, applies } = this.#parts;
    group.flushRequests();
    const ready = group.collect();
    if (ready !== undefined) this.#take(group, ready);
    for (const message of group.quiescence.takeOutgoing()) outbox.add(group, message);
    for (const message of group.notices.takeOutgoing()) outbox.add(group, message);
    if (ready !== undefined && ready.readStates.length > 0) snapshots.files.yieldToRequests();
    if (group.log.takeSnapshotWanted()) snapshots.taker.request(group);
    if (group.hasApplies) applies.add(group);
  }

  #take(group: Group, ready: Ready): void {
    const { outbox, snapshots, appends, metrics } = this.#parts;
    let requests: Message[] | undefined;
    for (const message of ready.messages) {
      if (message.type === MessageType.Snap) void snapshots.sender.send(group, message);
      else if (message.type === MessageType.Vote) (requests ??= []).push(message);
      else if (message.type === MessageType.App) this.#sendAppend(group, message);
      else outbox.add(group, message);
    }
    if (ready.apply !== undefined) metrics.committedEntries += ready.apply.entries.length;
    const { append } = ready;
    invariant(
      append !== undefined || requests === undefined,
      () => `group ${group.id} asks for votes without a vote of its own`,
    );
    if (append === undefined) return;
    if (append.snapshot !== undefined) snapshots.installer.accepted(group, append.snapshot);
    const leaving = appends.add(group.id, requests === undefined ? append : withRequests(append, requests));
    if (leaving.length > 0) this.#release(group, leaving, false);
  }

  #sendAppend(group: Group, append: Message): void {
    const { outbox } = this.#parts;
    const message = outbox.isBusy ? group.notices.thinned(append) : append;
    if (message !== undefined) outbox.add(group, message, isCommitNotice(message));
  }

  /** Whether durable writes wait for `takeReleases`. */
  get hasReleases(): boolean {
    return this.#releases.length > 0;
  }

  /** Queues the results of a durable batch for the next turn. */
  addReleases(releases: readonly Release[]): void {
    for (const release of releases) this.#releases.push(release);
  }

  /** Tells the groups that their writes are durable. */
  takeReleases(): void {
    if (this.#releases.length === 0) return;
    const releases = this.#releases;
    this.#releases = [];
    for (const { group: id, commit, responses } of releases) {
      const group = this.#parts.groups.get(id);
      if (group === undefined) continue;
      group.commitDurable(commit);
      this.#release(group, responses, true);
    }
  }

  clear(): void {
    this.#releases = [];
  }

  /**
   * Delivers the messages that waited for the disk, to the core itself and to peers. An acknowledgement without a write
   * only repeats an earlier one, so it may be delayed.
   */
  #release(group: Group, responses: readonly Message[], wasWritten: boolean): void {
    const { outbox } = this.#parts;
    for (const response of responses) {
      if (response.to === group.nodeId) group.step(response);
      else if (group.state !== 'running') continue;
      else if (isAcknowledgement(response)) outbox.add(group, group.notices.marked(response), !wasWritten);
      else outbox.add(group, response);
    }
    if (responses.length > 0) group.wake();
  }
}

/** An append without entries tells a follower the commit index. The leader answers its clients without it. */
function isCommitNotice({ entries }: Message): boolean {
  return entries.length === 0;
}

function isAcknowledgement({ type, reject }: Message): boolean {
  return type === MessageType.AppResp && !reject;
}

/**
 * Delays vote requests until the candidate's own vote is durable (Raft paper, figure 2, persistent state). Otherwise it
 * could win, crash before the write, win the same term again, and append different entries with the same index and
 * term.
 */
function withRequests(append: AppendWork, requests: readonly Message[]): AppendWork {
  const { entries, hardState, snapshot, responses } = append;
  return { entries, hardState, snapshot, responses: [...responses, ...requests] };
}
