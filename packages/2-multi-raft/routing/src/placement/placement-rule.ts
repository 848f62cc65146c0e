import { type GroupPlacement, METADATA_GROUP, type RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology } from '../topology/topology.js';
import { type DomainLevel, failureDomains } from './failure-domains.js';
import { candidateNodes, type ReplicaTrouble, works } from './group-progress.js';
import { votersAtRest, votersMax } from './join-placement.js';
import { FILL, MemoryLedger, type NodeMemory, shareOf, type Shortage } from './memory-ledger.js';
import { type ReplicaMove, votersAfter } from './replica-move.js';

/** Input of every placement decision. */
export interface PlacementInput {
  readonly topology: ClusterTopology;
  /** The current targets. */
  readonly targets: ReadonlyMap<number, GroupPlacement>;
  /** The current placement. */
  readonly table: RoutingTable;
  readonly replicationFactor: number;
  /** Nodes that can be reached now. */
  readonly reachable: ReadonlySet<number>;
  /** Nodes that may vanish with their disks, and so get only the replicas that a group lacks (default: none). */
  readonly provisional?: ReadonlySet<number>;
  /**
   * Nodes in trouble. They get only replicas that a group lacks, and only if no other node is as good (default: none).
   */
  readonly avoided?: ReadonlySet<number> | undefined;
  /** The replicas that do not run, by group and node (default: none). */
  readonly stopped?: ReadonlyMap<number, ReadonlyMap<number, ReplicaTrouble>> | undefined;
  /** Nodes whose replicas are replaced. If they can be reached, they get one only as a last resort (default: none). */
  readonly dead?: ReadonlySet<number>;
  /** The nodes that must not get a group now, because a copy of it has failed lately, by group (default: none). */
  readonly barred?: ReadonlyMap<number, ReadonlySet<number>> | undefined;
  /** The labels of the nodes, such as `zone=a` (default: none). */
  readonly labels?: ReadonlyMap<number, readonly string[]>;
  /** The memory of the nodes, as far as it is known (default: unlimited). */
  readonly memory?: ReadonlyMap<number, NodeMemory>;
  /** The leader of each group, as far as it is known: a follower is moved rather than a leader. */
  readonly leaders?: ReadonlyMap<number, number>;
}

/** Fewer voters tolerate no failure. */
const TOLERANT_VOTERS = 3;

/**
 * The one rule for where a replica belongs. In this order:
 *
 * 1. It fits into the node's memory, with the moves in flight and room for growth.
 * 2. No failure domain holds so many voters that its loss stops the group, widest first.
 * 3. Voters share as few failure domains as possible, widest first.
 * 4. Nodes in trouble come last.
 * 5. Nodes that have memory to spare hold equally many replicas.
 *
 * An instance is the state of one plan: each move that is applied affects the later answers. Equal inputs give equal
 * answers.
 */
export class PlacementRule {
  /** The candidates: nodes that may get replicas, ascending. */
  readonly candidates: readonly number[];
  /** The candidates that are neither provisional nor avoided. Only they get a replica that another node could keep. */
  readonly stableCandidates: readonly number[];
  readonly memory: MemoryLedger;
  readonly #input: PlacementInput;
  readonly #levels: readonly DomainLevel[];
  /** For each level, the `earlierNeighbours` of the candidates, ascending: the best that any voters could have. */
  readonly #fewestNeighbours: readonly (readonly number[])[];
  readonly #voters: Map<number, readonly number[]>;
  /** Data groups by their target voters. */
  readonly #groups = new Map<number, Set<number>>();
  /** The data groups that each node has yet to receive, if they all arrive at the same time. */
  readonly #copying: Map<number, Set<number>> | undefined;

  /** @param pace `at-once`: the planned moves start now, beside those in flight. `in-turn`: they can wait for room */
  constructor(input: PlacementInput, pace: 'at-once' | 'in-turn' = 'in-turn') {
    const { topology, targets, reachable, labels, memory = new Map<number, NodeMemory>() } = input;
    this.#input = input;
    this.#copying = pace === 'at-once' ? new Map() : undefined;
    this.candidates = candidateNodes(topology, reachable).filter((node) => input.dead?.has(node) !== true);
    this.stableCandidates = this.candidates.filter(
      (candidate) => input.provisional?.has(candidate) !== true && input.avoided?.has(candidate) !== true,
    );
    this.memory = new MemoryLedger(memory, targets);
    const levels = failureDomains(labels ?? new Map());
    // A level at which no two nodes share a domain, such as `host`, cannot tell two placements apart.
    this.#levels = levels.filter((level) => new Set(level.domains.values()).size < level.domains.size);
    this.#fewestNeighbours = this.#levels.map((level) =>
      earlierNeighbours(level, this.candidates).toSorted((a, b) => a - b),
    );
    this.#voters = new Map([...targets].map(([group, { voters }]) => [group, voters]));
    for (const [group, voters] of this.#voters) for (const voter of voters) this.#count(voter, group);
  }

  votersOf(group: number): readonly number[] {
    return this.#voters.get(group) ?? [];
  }

  /** Data groups that have a node as a target voter. */
  groupsOf(node: number): ReadonlySet<number> {
    return this.#groups.get(node) ?? new Set();
  }

  /** Whether a node is a current voter of the group, and not just in its target. */
  votes(group: number, node: number): boolean {
    return this.#input.table.groups.get(group)?.voters.includes(node) === true;
  }

  apply(move: ReplicaMove): void {
    const { group, from, to } = move;
    this.#voters.set(group, votersAfter(this.votersOf(group), move));
    if (from !== undefined) {
      this.#groups.get(from)?.delete(group);
      this.#copying?.get(from)?.delete(group);
      this.memory.leave(from, group);
    }
    if (to === 0) return;
    this.#count(to, group);
    this.memory.enter(to, group);
  }

  #count(node: number, group: number): void {
    if (group === METADATA_GROUP) return;
    this.#groups.set(node, (this.#groups.get(node) ?? new Set<number>()).add(group));
    if (!this.votes(group, node)) this.#copying?.set(node, (this.#copying.get(node) ?? new Set<number>()).add(group));
  }

  /** Whether a node stays within this share of its quotas if it takes the group. Group 0 holds no data. */
  fits(group: number, node: number, fill: number = FILL.required): boolean {
    return group === METADATA_GROUP || shareOf(this.memory.withGroup(node, group, this.#copying?.get(node))) <= fill;
  }

  /** Whether a node may become a target voter of the group. It must have dropped a replica that had stopped. */
  mayEnter(group: number, node: number): boolean {
    const { stopped, barred } = this.#input;
    if (this.votersOf(group).includes(node)) return false;
    return (
      stopped?.get(group)?.has(node) !== true && (barred?.get(group)?.has(node) !== true || this.votes(group, node))
    );
  }

  /** Whether a move may be made only to even out counts or load. */
  isHarmless(move: ReplicaMove): boolean {
    const { group, to } = move;
    return this.mayEnter(group, to) && this.fits(group, to, FILL.optional) && this.spreadChange(move) <= 0;
  }

  /** Negative if a move spreads its group better, positive if it spreads it worse. */
  spreadChange(move: ReplicaMove): number {
    const voters = this.votersOf(move.group);
    return compare(this.#exposure(votersAfter(voters, move)), this.#exposure(voters));
  }

  /** Whether the group is better spread if the replica of `from` goes to `one` than if it goes to `other`. */
  spreadsBetter(group: number, from: number, one: number, other: number): boolean {
    const exposureWith = (to: number): number[] => this.#exposure(votersAfter(this.votersOf(group), { from, to }));
    return compare(exposureWith(one), exposureWith(other)) < 0;
  }

  /** The order in which to place many groups at once: small ones fill the gaps that large ones leave. */
  largestFirst(groups: readonly number[]): number[] {
    const sizeOf = (group: number): number => (group === METADATA_GROUP ? -1 : this.memory.sizeOf(group));
    return groups.toSorted((a, b) => sizeOf(b) - sizeOf(a) || a - b);
  }

  /** The best node for a new replica, or for the replica on `from`; undefined if none has room. */
  bestNode(
    group: number,
    from: number | undefined,
    fill: number = FILL.required,
    among: readonly number[] = this.candidates,
  ): number | undefined {
    const voters = this.votersOf(group);
    return least(
      among.filter((candidate) => this.mayEnter(group, candidate) && this.fits(group, candidate, fill)),
      (to) => [
        ...this.#exposure(votersAfter(voters, { from, to })),
        Number(this.#input.avoided?.has(to) === true),
        Math.max(FILL.optional, shareOf(this.memory.withGroup(to, group))),
        this.groupsOf(to).size,
      ],
    );
  }

  /** The memory that the otherwise best node lacks; undefined if it has room, or if there is no such node. */
  shortage(group: number, from: number | undefined, among: readonly number[] = this.candidates): Shortage | undefined {
    const node = this.bestNode(group, from, Infinity, among);
    return node === undefined || this.fits(group, node)
      ? undefined
      : { node, group, ...this.memory.withGroup(node, group) };
  }

  /**
   * The voter that should go: one that does not work, else the one whose absence spreads the group best.
   *
   * @param to The node that takes its place; 0: none
   * @param count The number of voters that the group will have in the end
   */
  voterToRemove(group: number, to: number, count: number = this.votersOf(group).length): number | undefined {
    const { leaders } = this.#input;
    const voters = this.votersOf(group);
    return least(voters, (from) => [
      Number(works(this.#input, group, from)),
      ...this.#exposure(votersAfter(voters, { from, to }), count),
      Number(this.votes(group, from)),
      -Math.max(FILL.optional, shareOf(this.memory.atRest(from))),
      Number(leaders?.get(group) === from),
      -this.groupsOf(from).size,
    ]);
  }

  /** The move that spreads a group best over failure domains; undefined if none helps. */
  bestSpread(group: number, fill: number = FILL.required): ReplicaMove | undefined {
    const voters = this.votersOf(group);
    if (this.#isBestSpread(voters)) return undefined;
    const moves = voters.flatMap((from) => {
      const to = this.bestNode(group, from, fill, this.stableCandidates);
      return to === undefined || this.spreadChange({ group, from, to }) >= 0 ? [] : { group, from, to };
    });
    return least(moves, (move) => [
      ...this.#exposure(votersAfter(voters, move)),
      Number(this.#input.leaders?.get(group) === move.from),
      -this.groupsOf(move.from).size,
    ]);
  }

  /** The voters that a group keeps whatever the failure domains are. */
  votersMin(group: number): number {
    const { replicationFactor } = this.#input;
    return Math.min(votersMax(group, replicationFactor), Math.max(TOLERANT_VOTERS, replicationFactor));
  }

  /**
   * The size of a group's target: as many as the reachable nodes allow, but fewer if only fewer survive the loss of a
   * domain. With three nodes in one zone and two in two others, group 0 has three voters and not five.
   *
   * @param without A node that is leaving
   */
  voterCount(group: number, without?: number): number {
    const { replicationFactor, reachable } = this.#input;
    const nodes = [...new Set([...this.candidates, ...this.votersOf(group)])].filter(
      (node) => node !== without && reachable.has(node),
    );
    const most = Math.min(votersMax(group, replicationFactor), nodes.length);
    const fewest = Math.min(this.votersMin(group), votersAtRest(group, most, replicationFactor));
    if (fewest === most || fewest < TOLERANT_VOTERS) return most;
    const counts = Array.from({ length: most - fewest + 1 }, (_, at) => most - at);
    return least(counts, (count) => this.#outages(nodes, count)) ?? most;
  }

  /** For each level, 1 if the loss of a domain stops even the best choice of `count` of these nodes, else 0. */
  #outages(nodes: readonly number[], count: number): number[] {
    const chosen: number[] = [];
    while (chosen.length < count) {
      const free = nodes.filter((node) => !chosen.includes(node));
      chosen.push(least(free, (node) => this.#exposure([...chosen, node], count)) ?? 0);
    }
    return this.#exposure(chosen).slice(0, this.#levels.length).map(Math.sign);
  }

  /** Whether no choice of nodes is better at any level. It spares large clusters the search for a better one. */
  #isBestSpread(voters: readonly number[]): boolean {
    const { length } = voters;
    const best = exposureOf(
      this.#fewestNeighbours.map((neighbours) => neighbours.slice(0, length)),
      length,
    );
    return voters.every((voter) => this.candidates.includes(voter)) && compare(this.#exposure(voters), best) === 0;
  }

  #exposure(voters: readonly number[], count: number = voters.length): number[] {
    return exposureOf(
      this.#levels.map((level) => earlierNeighbours(level, voters)),
      count,
    );
  }
}

/** For each node, the number of nodes before it that share its domain. */
function earlierNeighbours({ domains }: DomainLevel, nodes: readonly number[]): number[] {
  const own = nodes.map((node) => domains.get(node) ?? node);
  return own.map((domain, at) => {
    let neighbours = 0;
    for (let before = 0; before < at; before++) if (own[before] === domain) neighbours++;
    return neighbours;
  });
}

/**
 * How badly voters are spread; the lower list is the better one. First, for each level, the voters that domains hold
 * beyond the number that a group of `count` may lose. Then, for each level, the pairs that share a domain.
 *
 * @param levels The `earlierNeighbours` of the voters at each level
 */
function exposureOf(levels: readonly (readonly number[])[], count: number): number[] {
  const tolerated = Math.floor((count - 1) / 2);
  const excess = levels.map((earlier) => earlier.reduce((sum, each) => sum + Number(each >= tolerated), 0));
  return excess.concat(levels.map((earlier) => earlier.reduce((sum, each) => sum + each, 0)));
}

/** The item with the lowest rank; of equal ones, the first. */
export function least<T>(items: Iterable<T>, rankOf: (item: T) => readonly number[]): T | undefined {
  let best: { readonly item: T; readonly rank: readonly number[] } | undefined;
  for (const item of items) {
    const rank = rankOf(item);
    if (best === undefined || compare(rank, best.rank) < 0) best = { item, rank };
  }
  return best?.item;
}

/** Compares lexicographically. */
function compare(a: readonly number[], b: readonly number[]): number {
  for (const [place, value] of a.entries()) {
    const difference = value - (b[place] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
