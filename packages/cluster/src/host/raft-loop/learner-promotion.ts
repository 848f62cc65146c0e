import type { ConfChange, ConfChangeV2, ConfState } from '@flotilla/raft-core';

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
   * @param isHeard Whether a member is active according to check-quorum; true for the leader
   * @param caughtUp All active learners that have caught up; a new one makes the loop ask again
   */
  promote(
    group: number,
    learner: number,
    conf: ConfState,
    isHeard: (node: number) => boolean,
    caughtUp: readonly number[],
  ): ConfChange | ConfChangeV2 | 'later' | undefined;
  /** The change was proposed (`error` undefined) at `index`, or could not be, and is tried again on a later turn. */
  proposed?(group: number, learner: number, index: number, error: Error | undefined): void;
}
