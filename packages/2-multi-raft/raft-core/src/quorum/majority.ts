/** The result of the votes so far. `pending`: the missing votes can still decide either way. */
export type VoteResult = 'pending' | 'lost' | 'won';

/**
 * The highest index that a majority has reached (Raft paper, figure 2, Rules for Servers, Leaders).
 *
 * `indexes` has one number per voter, 0 if unknown, in any order; it is sorted in place. Without voters the result is
 * Infinity, so that an empty half of a joint quorum never blocks the other.
 */
export function majorityCommittedIndex(indexes: number[]): number {
  const count = indexes.length;
  if (count === 0) return Infinity;
  // Insertion sort: the arrays are small and nearly sorted, and this runs for each acknowledgement.
  for (let i = 1; i < count; i++) {
    const value = indexes[i] as number;
    let at = i - 1;
    while (at >= 0 && (indexes[at] as number) > value) {
      indexes[at + 1] = indexes[at] as number;
      at--;
    }
    indexes[at + 1] = value;
  }
  return indexes[count - ((count >> 1) + 1)] as number;
}

/**
 * The result of an election. `votes` has one item per voter: true, false, or undefined if it has not voted. Without
 * voters the election is won.
 */
export function majorityVoteResult(votes: readonly (boolean | undefined)[]): VoteResult {
  if (votes.length === 0) return 'won';
  let granted = 0;
  let missing = 0;
  for (const vote of votes) {
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const quorum = (votes.length >> 1) + 1;
  if (granted >= quorum) return 'won';
  return granted + missing >= quorum ? 'pending' : 'lost';
}
