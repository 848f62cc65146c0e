import type { FlotillaError } from '@flotilla/errors';
import type { ConfChange, ConfChangeV2, ConfState } from '@flotilla/raft-core';
import type { GroupSet } from '../group-set/group-set.js';
import type { Group } from '../group/group.js';

/**
 * Decides on promotion of learners. The loop asks for a led group at most once a turn, only about a learner that has
 * caught up (its match is at or above the commit index, and not 0) and only while no other conf change is in flight in
 * that group.
 */
export interface LearnerPromotion {
  /**
   * Returns the change to propose. After undefined, the loop asks again at the next conf change, leader change or
   * `reconsider`. After `later`, it asks again at the next tick or message.
   *
   * @param isActive Whether a member is active according to check-quorum; true for the leader
   * @param caughtUp All active learners that have caught up; a new one makes the loop ask again
   */
  promote(
    group: number,
    learner: number,
    conf: ConfState,
    isActive: (node: number) => boolean,
    caughtUp: readonly number[],
  ): ConfChange | ConfChangeV2 | 'later' | undefined;
  /** The change was proposed (`error` undefined) at `index`, or could not be, and is tried again on a later turn. */
  proposed?(group: number, learner: number, index: number, error: Error | undefined): void;
}

interface LearnerState {
  /**
   * Commit index at the last tick; undefined until there was one, and after a promotion was refused: it is offered
   * again a tick later.
   */
  commitAtTick: number | undefined;
  /** Learners whose promotion was declined. */
  readonly declined: Set<number>;
  /** Learners that were caught up and active at the last check. */
  caughtUp: ReadonlySet<number>;
}

/**
 * Promotes learners that have caught up: at most one per group and turn, and never during another membership change.
 *
 * A learner has caught up if it has all entries that were committed one tick ago. The leader must also have committed
 * in its own term, or its commit index may be far too low, as after a restart of all nodes.
 */
export class LearnerPromoter {
  readonly #groups: GroupSet;
  readonly #promotion: LearnerPromotion;
  readonly #states = new Map<Group, LearnerState>();
  #progressed: Group[] = [];

  /** @param promotion Without it, learners stay learners */
  constructor(groups: GroupSet, promotion: LearnerPromotion = { promote: () => undefined }) {
    this.#groups = groups;
    this.#promotion = promotion;
    const changed = ({ group }: { readonly group: number }): void => this.forget(groups.get(group));
    groups.observers.add({ leaderChanged: changed, confChangeApplied: changed });
  }

  /** Forgets the decisions about a group's learners. */
  forget(group: Group | undefined): void {
    if (group !== undefined) this.#states.delete(group);
  }

  /** Offers all learners again. */
  reconsider(): void {
    for (const state of this.#states.values()) state.declined.clear();
    for (const group of this.#groups.withLearners) group.unquiesce();
  }

  /** Checks all led groups with learners. Called at each tick. */
  ticked(): void {
    for (const group of this.#groups.withLearners) {
      this.#consider(group);
      this.#stateOf(group).commitAtTick = group.raw.commit;
    }
  }

  /** A group made progress in this turn. */
  progressed(group: Group): void {
    this.#progressed.push(group);
  }

  /** Checks the led groups with learners that made progress in this turn. */
  run(): void {
    if (this.#progressed.length === 0) return;
    const progressed = this.#progressed;
    this.#progressed = [];
    for (const group of progressed) if (this.#groups.withLearners.has(group)) this.#consider(group);
  }

  #consider(group: Group): void {
    const state = this.#stateOf(group);
    const { commitAtTick } = state;
    if (commitAtTick === undefined || !this.#mayChange(group)) return;
    const isActive = (node: number): boolean => group.isRecentlyActive(node);
    const complete = group.confState.learners.filter((learner) => {
      const match = group.raw.match(learner);
      return match > 0 && match >= commitAtTick;
    });
    const caughtUp = complete.filter(isActive);
    // A learner that was declined alone may be promoted together with another.
    if (caughtUp.some((learner) => !state.caughtUp.has(learner))) state.declined.clear();
    state.caughtUp = new Set(caughtUp);
    for (const learner of complete) {
      if (state.declined.has(learner)) continue;
      const change = this.#promotion.promote(group.id, learner, group.confState, isActive, caughtUp);
      if (change === 'later') {
        // Retried at the next message: at a tick, check-quorum may just have marked all peers inactive. A quiescent
        // group gets no messages.
        group.unquiesce();
        continue;
      }
      if (change === undefined) {
        state.declined.add(learner);
        continue;
      }
      group.requests.addConfChange(change, {
        applied: (index) => this.#promotion.proposed?.(group.id, learner, index, undefined),
        failed: (error: FlotillaError) => {
          // Waits for the next tick. After an immediate refusal, as during a leadership transfer, it would retry in a
          // loop.
          state.commitAtTick = undefined;
          this.#promotion.proposed?.(group.id, learner, 0, error);
        },
      });
      return;
    }
  }

  #mayChange(group: Group): boolean {
    const { raw, requests, confState, log } = group;
    return (
      group.isLeader &&
      requests.confChangesInFlight === 0 &&
      raw.pendingConfIndex <= group.appliedIndex &&
      confState.votersOutgoing.length === 0 &&
      log.term(raw.commit) === raw.term
    );
  }

  #stateOf(group: Group): LearnerState {
    let state = this.#states.get(group);
    if (state === undefined) {
      state = { commitAtTick: undefined, declined: new Set(), caughtUp: new Set() };
      this.#states.set(group, state);
    }
    return state;
  }
}
