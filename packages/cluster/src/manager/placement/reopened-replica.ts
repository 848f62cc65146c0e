import type { GroupPlacement } from '@flotilla/routing';

/**
 * Whether a replica may answer vote requests. A node can leave a group, drop its log, and return under the same id. A
 * candidate that missed all this still counts it as a voter, and could win with the vote of its empty log. So a
 * non-voter stays silent until its log reaches the last reported membership change, which covers all its earlier
 * promises. A learner whose promotion is not reported yet has caught up, and does vote.
 */
export function mayVote(reported: GroupPlacement | undefined, node: number, lastIndex: number): boolean {
  return reported === undefined || reported.voters.includes(node) || lastIndex >= reported.confIndex;
}
