import { majorityCommittedIndex, majorityVoteResult, type VoteResult } from './majority.js';

/**
 * The highest index that majorities of both halves have reached (Raft paper, section 6). Takes arrays like those of
 * `majorityCommittedIndex` and sorts them in place.
 */
export function jointCommittedIndex(incoming: number[], outgoing: number[]): number {
  return Math.min(majorityCommittedIndex(incoming), majorityCommittedIndex(outgoing));
}

/** Won if both halves have won, lost if either has lost. */
export function jointVoteResult(
  incoming: readonly (boolean | undefined)[],
  outgoing: readonly (boolean | undefined)[],
): VoteResult {
  const first = majorityVoteResult(incoming);
  const second = majorityVoteResult(outgoing);
  if (first === second) return first;
  return first === 'lost' || second === 'lost' ? 'lost' : 'pending';
}
