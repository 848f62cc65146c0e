import { type Codec, list, merge, refine, struct, varint } from '@flotilla/bytes/internal';

/** The ids of named keyspaces from `from` up to, but not including, `to`. */
export interface KeyspaceRange {
  readonly from: number;
  readonly to: number;
}

/**
 * A split between keyspaces: those of the parent whose ids were in the range have gone to the child. So the routing
 * grows with the splits, and not with the keyspaces.
 */
export interface KeyspaceMove extends KeyspaceRange {
  readonly parent: number;
  readonly child: number;
}

export const KEYSPACE_RANGE: Codec<KeyspaceRange> = refine(struct({ from: varint, to: varint }), ({ from, to }) =>
  from < to ? undefined : 'a range of keyspaces must not be empty',
);

/** Ascending by child. A child's id is higher than its parent's, so no keyspace can move in a circle. */
export const KEYSPACE_MOVES: Codec<readonly KeyspaceMove[]> = refine(
  list(merge(struct({ parent: varint, child: varint }), KEYSPACE_RANGE)),
  (moves) =>
    moves.every(({ parent, child }, at) => parent > 0 && child > Math.max(parent, moves[at - 1]?.child ?? 0))
      ? undefined
      : 'the moves of keyspaces do not ascend',
);

export function holdsKeyspace({ from, to }: KeyspaceRange, keyspace: number): boolean {
  return keyspace >= from && keyspace < to;
}

const byParent = new WeakMap<readonly KeyspaceMove[], ReadonlyMap<number, readonly KeyspaceMove[]>>();

/** The group that has a keyspace after these moves. @param home The group that its id names */
export function groupAfterMoves(moves: readonly KeyspaceMove[], home: number, keyspace: number): number {
  let index = byParent.get(moves);
  if (index === undefined) byParent.set(moves, (index = Map.groupBy(moves, ({ parent }) => parent)));
  const move = index.get(home)?.find((each) => holdsKeyspace(each, keyspace));
  return move === undefined ? home : groupAfterMoves(moves, move.child, keyspace);
}

/** The moves with one more, unless they have it. */
export function withMove(moves: readonly KeyspaceMove[] = [], move: KeyspaceMove): KeyspaceMove[] {
  return [...moves.filter(({ child }) => child !== move.child), move].sort((a, b) => a.child - b.child);
}
