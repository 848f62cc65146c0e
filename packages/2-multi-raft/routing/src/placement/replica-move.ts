import type { GroupPlacement } from '../routing-table/routing-table.js';

/** The intended members of a group. */
export interface GroupTarget {
  readonly group: number;
  /** Ascending. */
  readonly voters: readonly number[];
  /** Ascending. */
  readonly learners: readonly number[];
}

/** The move of one replica to another node. */
export interface ReplicaMove {
  readonly group: number;
  /** The node that loses the replica; undefined: the group gains one. */
  readonly from: number | undefined;
  /** The node that gets the replica; 0: the group loses one. */
  readonly to: number;
}

/** The voters after a move, ascending. */
export function votersAfter(voters: readonly number[], { from, to }: Omit<ReplicaMove, 'group'>): number[] {
  return [...voters, to].filter((voter) => voter !== from && voter !== 0).toSorted((a, b) => a - b);
}

/** The targets after the moves, ascending. Groups without a move are left out. */
export function targetsAfter(
  targets: ReadonlyMap<number, GroupPlacement>,
  moves: readonly ReplicaMove[],
): GroupTarget[] {
  const changed = new Map<number, GroupTarget>();
  for (const move of moves) {
    const { group } = move;
    const before = changed.get(group) ?? targets.get(group);
    const voters = votersAfter(before?.voters ?? [], move);
    changed.set(group, { group, voters, learners: (before?.learners ?? []).filter((id) => id !== move.to) });
  }
  return [...changed.values()].toSorted((a, b) => a.group - b.group);
}
