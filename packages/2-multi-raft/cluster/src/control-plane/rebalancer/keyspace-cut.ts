import { holdsKeyspace, type KeyspaceRange, type RoutingTable } from '@flotilla/routing/internal';
import type { KeyspaceShare } from './keyspace-survey.js';

/** The keyspaces that leave a group, and the weight of the lighter half. */
export interface KeyspaceCut {
  readonly keyspaces: KeyspaceRange;
  readonly relief: number;
}

/** The shares that a group still has. A measurement may be from before its last split. */
export function presentShares(routing: RoutingTable, group: number, shares: readonly KeyspaceShare[]): KeyspaceShare[] {
  const left = routing.keyspaces?.filter(({ parent }) => parent === group) ?? [];
  return shares.filter(({ keyspace }) => !left.some((move) => holdsKeyspace(move, keyspace)));
}

export function weightOf(shares: readonly KeyspaceShare[]): number {
  return shares.reduce((sum, { weight }) => sum + weight, 0);
}

/**
 * The run of keyspaces that divides a group most evenly; undefined if none divides it. A keyspace stays whole.
 *
 * @param shares Ascending by keyspace
 * @param rest The weight of the group's vShards, which stay
 */
export function evenCut(shares: readonly KeyspaceShare[], rest: number): KeyspaceCut | undefined {
  const total = rest + weightOf(shares);
  let best: KeyspaceCut | undefined;
  let [first, leaving] = [0, 0];
  for (const [last, { weight }] of shares.entries()) {
    // The run that ends here is tried just above half of the weight, and just below.
    for (leaving += weight; first <= last; leaving -= (shares[first++] as KeyspaceShare).weight) {
      const relief = Math.min(leaving, total - leaving);
      const [from, to] = [
        (shares[first] as KeyspaceShare).keyspace,
        shares[last + 1]?.keyspace ?? Number.MAX_SAFE_INTEGER,
      ];
      if (relief > (best?.relief ?? 0)) best = { keyspaces: { from, to }, relief };
      if (leaving <= total / 2) break;
    }
  }
  return best;
}
