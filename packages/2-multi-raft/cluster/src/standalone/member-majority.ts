import { FlotillaError } from '@flotilla/errors';

/** A change of members that a leader is about to propose. */
export interface PlannedChange {
  readonly group: number;
  /** The member that the change adds or removes. */
  readonly node: number;
  /** The voters after the change. */
  readonly voters: readonly number[];
  /** Those of `voters` that could acknowledge an entry now. */
  readonly reachable: readonly number[];
}

export function hasMajority({ voters, reachable }: Pick<PlannedChange, 'voters' | 'reachable'>): boolean {
  return reachable.length > voters.length / 2;
}

/**
 * Refuses a change after which the group could not commit, and so could not take the change back either.
 *
 * @param refused The beginning of the message
 * @param advice Its end
 * @throws UnsafeMembershipChange
 */
export function checkMajority(change: PlannedChange, refused: string, advice: string): void {
  if (hasMajority(change)) return;
  const { group, node, voters, reachable } = change;
  const required = Math.floor(voters.length / 2) + 1;
  const why =
    voters.length === 0
      ? 'it is the last voter'
      : `of the voters ${voters.join(', ')}, only ${reachable.length} can be reached, and ${required} are needed`;
  throw new FlotillaError('UnsafeMembershipChange', {
    message: `${refused}: ${why}. ${advice}`,
    details: { node, group, voters: reachable.length, required },
  });
}
