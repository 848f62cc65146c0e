import type { ConfState } from '../log/snapshot.js';

/**
 * The membership in effect. All lists are ascending and without duplicates.
 *
 * Invariants: learners are in neither half of the voters; `learnersNext` is a subset of `votersOutgoing`; outside a
 * joint configuration `votersOutgoing` and `learnersNext` are empty and `autoLeave` is false.
 */
export interface Configuration extends ConfState {}

const NO_IDS: readonly number[] = [];

/** No members: the node does not know its group yet. */
export const EMPTY_CONFIGURATION: Configuration = {
  voters: [],
  learners: [],
  votersOutgoing: [],
  learnersNext: [],
  autoLeave: false,
};

/** Whether two majorities are needed (Raft paper, section 6). */
export function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0;
}

/** The voters of both halves, ascending, without duplicates. */
export function allVoters(configuration: Configuration): readonly number[] {
  return isJoint(configuration)
    ? sortedIds([...configuration.voters, ...configuration.votersOutgoing])
    : configuration.voters;
}

/** Sorts ids and removes duplicates. Most lists of most groups are empty, so those are shared. */
export function sortedIds(ids: Iterable<number>): readonly number[] {
  const sorted = [...new Set(ids)].sort((a, b) => a - b);
  return sorted.length === 0 ? NO_IDS : sorted;
}

/** Whether two memberships are the same, regardless of the order of their lists. */
export function confStatesEqual(a: ConfState, b: ConfState): boolean {
  return (
    a.autoLeave === b.autoLeave &&
    sameIds(a.voters, b.voters) &&
    sameIds(a.learners, b.learners) &&
    sameIds(a.votersOutgoing, b.votersOutgoing) &&
    sameIds(a.learnersNext, b.learnersNext)
  );
}

function sameIds(a: readonly number[], b: readonly number[]): boolean {
  const left = sortedIds(a);
  const right = sortedIds(b);
  return left.length === right.length && left.every((id, at) => id === right[at]);
}
