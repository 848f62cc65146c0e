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

/** Options for `planLoadExchange`. */
export interface ExchangeOptions {
  /** The most moves and swaps to return (default 1). A swap counts once. */
  readonly exchangesMax?: number;
  /** Whether a heavy piece may move alone although that makes the numbers of pieces uneven (default false). */
  readonly prefersLoad?: boolean;
  /** Whether these moves may be made together (default: all may). */
  readonly allows?: (moves: readonly PieceMove[]) => boolean;
}

const DEFAULT_LOAD_THRESHOLDS: LoadThresholds = { loadMin: 100, tolerance: 0.2 };

/**
 * How many exchanges are tried for one node. If each of them helps, the load is worth moving however light its pieces
 * are.
 */
const EXCHANGES_TRIED = 16;
/** An exchange must narrow a gap by this share of the mean. Less than that is noise. */
const STEP_MIN = 0.001;
/** A move that makes the counts uneven must help twice as much as an exchange that keeps them. */
const UNEVEN_WEIGHT = 0.5;

/** Whether the move of one piece would make a difference to a node, where the nodes carry `mean` each. */
export function isHeavy(load: number, mean: number, { tolerance }: LoadThresholds): boolean {
  return load > (mean * tolerance) / 4;
}

/**
 * Relieves the hottest node that can be helped, by moves and swaps that each best narrow its gap to a colder node. A
 * node that cannot be helped, as with one hot key, does not count for the mean. Piece counts that were within one of
 * each other stay so, unless `prefersLoad` is set. A group moves at most once. Empty if no node is hot, or nothing
 * helps. Deterministic.
 */
export function planLoadExchange(
  pieces: readonly LoadPiece[],
  nodes: Iterable<number>,
  thresholds: LoadThresholds = DEFAULT_LOAD_THRESHOLDS,
  { exchangesMax = 1, prefersLoad = false, allows = () => true }: ExchangeOptions = {},
): PieceMove[] {
  const carried = new Map([...nodes].map((node) => [node, [] as LoadPiece[]]));
  for (const piece of pieces) carried.get(piece.node)?.push(piece);
  const carriers = [...carried].map(([node, own]) => ({ node, own, count: own.length, load: sumOf(own) }));
  carriers.sort((a, b) => b.load - a.load || a.node - b.node);
  for (const [at, hot] of carriers.entries()) {
    const mean = sumOf(carriers.slice(at)) / (carriers.length - at);
    if (hot.load <= Math.max(thresholds.loadMin, mean * (1 + thresholds.tolerance))) break;
    const exchanges = relieve(hot, carriers.slice(at + 1), { mean, thresholds, prefersLoad, allows });
    if (exchanges.length > 0) return exchanges.slice(0, exchangesMax).flat();
  }
  return [];
}

interface Carrier {
  readonly node: number;
  /** The pieces that it had before the plan. */
  readonly own: readonly LoadPiece[];
  count: number;
  load: number;
}

interface Rules {
  readonly mean: number;
  readonly thresholds: LoadThresholds;
  readonly prefersLoad: boolean;
  readonly allows: (moves: readonly PieceMove[]) => boolean;
}

/** `taken` comes back in the place of `given`. */
interface Exchange {
  readonly cold: Carrier;
  readonly given: LoadPiece;
  readonly taken: LoadPiece | undefined;
  /** By how much it narrows the gap between the two nodes. */
  readonly gain: number;
}

/** The moves of each exchange; none unless they help enough together. */
function relieve(node: Carrier, colder: readonly Carrier[], rules: Rules): PieceMove[][] {
  const { mean, thresholds } = rules;
  const hot = { ...node };
  const others = colder.map((carrier) => ({ ...carrier }));
  const exchanges: PieceMove[][] = [];
  let gained = 0;
  // Going on below the threshold leaves a margin, so that a small change of load does not make the node hot again.
  while (exchanges.length < EXCHANGES_TRIED && hot.load > mean * (1 + thresholds.tolerance / 2)) {
    const exchange = bestExchange(hot, others, exchanges.flat(), rules);
    if (exchange === undefined) break;
    const { cold, given, taken, gain } = exchange;
    exchanges.push([shift(given, hot, cold), ...(taken === undefined ? [] : [shift(taken, cold, hot)])]);
    gained += gain;
  }
  return gained > (mean * thresholds.tolerance) / 2 || exchanges.length === EXCHANGES_TRIED ? exchanges : [];
}

function shift({ group, load }: LoadPiece, from: Carrier, to: Carrier): PieceMove {
  from.load -= load;
  from.count--;
  to.load += load;
  to.count++;
  return { group, from: from.node, to: to.node };
}

/** Of equally good ones, that with the coldest node, and a move rather than a swap. */
function bestExchange(
  hot: Carrier,
  others: readonly Carrier[],
  earlier: readonly PieceMove[],
  rules: Rules,
): Exchange | undefined {
  const moved = new Set(earlier.map(({ group }) => group));
  let best: Exchange | undefined;
  let bestScore = rules.mean * STEP_MIN;
  for (const cold of others.toSorted((a, b) => a.load - b.load || b.node - a.node)) {
    const gap = hot.load - cold.load;
    if (gap <= bestScore) break;
    const consider = (given: LoadPiece, taken: LoadPiece | undefined, weight = 1): void => {
      const gain = gap - Math.abs(gap - 2 * (given.load - (taken?.load ?? 0)));
      if (gain * weight <= bestScore) return;
      const back = taken === undefined ? [] : [{ group: taken.group, from: cold.node, to: hot.node }];
      if (!rules.allows([...earlier, { group: given.group, from: hot.node, to: cold.node }, ...back])) return;
      best = { cold, given, taken, gain };
      bestScore = gain * weight;
    };
    const going = hot.own.filter(({ group, load, mayGoTo }) => load > 0 && !moved.has(group) && mayGoTo(cold.node));
    if (going.length === 0) continue;
    const coming = cold.own.filter(({ group, mayGoTo }) => !moved.has(group) && mayGoTo(hot.node));
    if (hot.count > cold.count) for (const given of going) consider(given, undefined);
    for (const given of going) for (const taken of coming) consider(given, taken);
    if (!rules.prefersLoad) continue;
    for (const given of going)
      if (isHeavy(given.load, rules.mean, rules.thresholds)) consider(given, undefined, UNEVEN_WEIGHT);
  }
  return best;
}

function sumOf(parts: readonly { readonly load: number }[]): number {
  return parts.reduce((sum, { load }) => sum + load, 0);
}
