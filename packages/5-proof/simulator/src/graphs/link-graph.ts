/** Computers n1, n2, … and the directed links between them that are permanently cut. */
export interface LinkGraph {
  /** The name in tables. */
  readonly name: string;
  /** Computers. */
  readonly nodes: readonly string[];
  /** The cut links, as sender and receiver. */
  readonly cut: readonly (readonly [from: string, to: string])[];
}

/** Whether two computers are connected in both directions. */
function areLinked({ cut }: LinkGraph, a: string, b: string): boolean {
  return !cut.some(([from, to]) => (from === a && to === b) || (from === b && to === a));
}

/**
 * What a cluster must do on a graph, if all computers are voters and pre-vote and check-quorum are on:
 *
 * - `serve`: a majority of the computers are all connected to each other. The one with the newest log wins their votes.
 *   No other computer can depose it, since nodes with a live leader refuse pre-votes. A computer that can only send
 *   cannot win, and steps down within two election timeouts. One that can only receive follows, or campaigns in vain.
 * - `serve-if-level`: there is no such majority, but one computer is connected to enough others to form one. It cannot
 *   be elected if it lacks an entry of a neighbour, so it must serve only if all logs were equal at the cut.
 * - `refuse`: no computer is connected to a majority. There must be no leader once check-quorum has taken effect.
 */
export type GraphDuty = 'serve' | 'serve-if-level' | 'refuse';

/** See {@link GraphDuty}. */
export function dutyOf(graph: LinkGraph): GraphDuty {
  const { nodes } = graph;
  const quorum = Math.floor(nodes.length / 2) + 1;
  const neighbours = (node: string): string[] =>
    nodes.filter((other) => other !== node && areLinked(graph, node, other));
  const canLead = nodes.some((node) => neighbours(node).length + 1 >= quorum);
  if (!canLead) return 'refuse';
  return hasClique(graph, nodes, [], quorum) ? 'serve' : 'serve-if-level';
}

/** Whether `chosen` can be extended from `rest` to `size` computers that are all connected to each other. */
function hasClique(graph: LinkGraph, rest: readonly string[], chosen: readonly string[], size: number): boolean {
  if (chosen.length === size) return true;
  return rest.some(
    (node, at) =>
      chosen.every((other) => areLinked(graph, node, other)) &&
      hasClique(graph, rest.slice(at + 1), [...chosen, node], size),
  );
}

/** All 64 sets of cut directions between three computers. */
export function directedCuts(): LinkGraph[] {
  const nodes = computers(3);
  const links = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => [from, to] as const));
  return Array.from({ length: 1 << links.length }, (_, set) => {
    const cut = links.filter((_link, at) => (set & (1 << at)) !== 0);
    return { name: cut.length === 0 ? 'none cut' : cut.map(([from, to]) => `${from}>${to}`).join(' '), nodes, cut };
  });
}

/**
 * Howard and Abraham's example (2020): 1, 2 and 3 are connected to each other, 4 only to 2, and 5 only to 3. Without
 * pre-vote, 4 and 5 depose every leader that they cannot reach.
 */
export const HOWARD_ABRAHAM: LinkGraph = symmetric('howard-abraham', 5, [
  [1, 2],
  [1, 3],
  [2, 3],
  [2, 4],
  [3, 5],
]);

/**
 * The outage of Cloudflare's control plane in November 2020, with five computers: only the link between a follower (1)
 * and the leader (5) is cut. Without pre-vote, the follower keeps forcing elections.
 */
export const CLOUDFLARE: LinkGraph = symmetric(
  'cloudflare-2020',
  5,
  pairsOf(5).filter(([a, b]) => !(a === 1 && b === 5)),
);

/** All symmetric five-node graphs with a component of at least three nodes, up to isomorphism: 31 of 34. */
export function fiveNodeGraphs(): LinkGraph[] {
  const pairs = pairsOf(5);
  const seen = new Set<string>();
  const graphs: LinkGraph[] = [];
  for (let set = 0; set < 1 << pairs.length; set++) {
    const linked = pairs.filter((_, at) => (set & (1 << at)) !== 0);
    const shape = shapeOf(linked);
    if (seen.has(shape)) continue;
    seen.add(shape);
    const name = linked.length === 0 ? 'no links' : linked.map(([a, b]) => `${a}-${b}`).join(' ');
    const graph = symmetric(name, 5, linked);
    if (dutyOf(graph) !== 'refuse') graphs.push(graph);
  }
  return graphs;
}

type Pair = readonly [number, number];

function computers(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `n${at + 1}`);
}

function pairsOf(count: number): Pair[] {
  const pairs: Pair[] = [];
  for (let a = 1; a <= count; a++) for (let b = a + 1; b <= count; b++) pairs.push([a, b]);
  return pairs;
}

/** A graph in which exactly these pairs are connected. */
function symmetric(name: string, count: number, linked: readonly Pair[]): LinkGraph {
  const has = (a: number, b: number): boolean => linked.some(([x, y]) => x === a && y === b);
  const cut = pairsOf(count)
    .filter(([a, b]) => !has(a, b))
    .flatMap(([a, b]) => [[`n${a}`, `n${b}`] as const, [`n${b}`, `n${a}`] as const]);
  return { name, nodes: computers(count), cut };
}

/** A text that is the same for all isomorphic graphs of five nodes: the smallest among all renamings of the nodes. */
function shapeOf(linked: readonly Pair[]): string {
  const texts = permutations([1, 2, 3, 4, 5]).map((order) => {
    // Each link becomes a bit set of its two nodes.
    const renamed = linked.map(([a, b]) => 2 ** (order[a - 1] ?? 0) + 2 ** (order[b - 1] ?? 0));
    return renamed.sort((x, y) => x - y).join();
  });
  return texts.reduce((least, text) => (text < least ? text : least));
}

function permutations(items: readonly number[]): number[][] {
  if (items.length <= 1) return [[...items]];
  return items.flatMap((item, at) => permutations(items.toSpliced(at, 1)).map((rest) => [item, ...rest]));
}
