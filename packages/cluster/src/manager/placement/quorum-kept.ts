/**
 * Whether a majority of the voters is active. After a change to voters without one, the group could commit nothing
 * more.
 */
export function isQuorumHeard(voters: readonly number[], isHeard: (node: number) => boolean): boolean {
  return voters.filter(isHeard).length * 2 > voters.length;
}
