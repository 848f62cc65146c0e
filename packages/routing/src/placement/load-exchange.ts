/** A part of the load that one node carries for one group: its leadership, or one replica. */
export interface LoadPiece {
  readonly group: number;
  readonly node: number;
  /** Requests per second. */
  readonly load: number;
  /** Whether another node could carry it. */
  readonly mayGoTo: (node: number) => boolean;
}

/** One piece that goes to another node. */
export interface PieceMove {
  readonly group: number;
  readonly from: number;
  readonly to: number;
}

/** When a node is hot. */
export interface LoadThresholds {
  /** A node counts as hot only above this many requests per second. */
  readonly loadMin: number;
  /**
   * A node is hot if its load exceeds the mean by this fraction. The margin keeps small changes of load from moving
   * anything. A move must narrow the gap between two nodes by half of it.
   */
  readonly tolerance: number;
}

const DEFAULT_LOAD_THRESHOLDS: LoadThresholds = { loadMin: 100, tolerance: 0.2 };

/**
 * Relieves the hottest node by one move or one swap, whichever best narrows its gap to a colder node. Piece counts that
 * were within one of each other stay so. Empty if no node is hot, or nothing helps. Deterministic.
 */
export function planLoadExchange(
  pieces: readonly LoadPiece[],
  nodes: Iterable<number>,
  { loadMin, tolerance }: LoadThresholds = DEFAULT_LOAD_THRESHOLDS,
): PieceMove[] {
  const carried = new Map([...nodes].toSorted((a, b) => a - b).map((node) => [node, [] as LoadPiece[]]));
  for (const piece of pieces) carried.get(piece.node)?.push(piece);
  const loads = [...carried].map(([node, own]) => ({ node, own, load: own.reduce((sum, { load }) => sum + load, 0) }));
  const mean = loads.reduce((sum, { load }) => sum + load, 0) / loads.length;
  const [hot, ...others] = loads.toSorted((a, b) => b.load - a.load || a.node - b.node);
  if (hot === undefined || hot.load <= Math.max(loadMin, mean * (1 + tolerance))) return [];
  for (const cold of others.toReversed()) {
    const moves = bestBetween(hot, cold, (mean * tolerance) / 2);
    if (moves.length > 0) return moves;
  }
  return [];
}

interface Carrier {
  readonly node: number;
  readonly own: readonly LoadPiece[];
  readonly load: number;
}

function bestBetween(hot: Carrier, cold: Carrier, gainMin: number): PieceMove[] {
  const gap = hot.load - cold.load;
  let best: PieceMove[] = [];
  let bestGap = gap - gainMin;
  const consider = (shifted: number, moves: () => PieceMove[]): void => {
    const left = Math.abs(gap - 2 * shifted);
    if (left >= bestGap) return;
    bestGap = left;
    best = moves();
  };
  const going = hot.own.filter(({ mayGoTo }) => mayGoTo(cold.node));
  const coming = cold.own.filter(({ mayGoTo }) => mayGoTo(hot.node));
  const moved = ({ group }: LoadPiece): PieceMove => ({ group, from: hot.node, to: cold.node });
  if (hot.own.length > cold.own.length) for (const given of going) consider(given.load, () => [moved(given)]);
  for (const given of going) {
    for (const taken of coming) {
      const back = { group: taken.group, from: cold.node, to: hot.node };
      consider(given.load - taken.load, () => [moved(given), back]);
    }
  }
  return best;
}
