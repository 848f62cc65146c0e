import type { GroupPlacement, RoutingTable } from '../routing-table/routing-table.js';
import type { ClusterTopology } from '../topology/topology.js';
import { hasQuorum, homesOf, isOnItsWay, isWhole } from './group-progress.js';
import { votersMax } from './join-placement.js';
import { ReplicaBoard, type ReplicaMove } from './replica-board.js';

/** What a plan of replicas reads. */
export interface ReplicaPlanInput {
  readonly topology: ClusterTopology;
  /** The current targets. */
  readonly targets: ReadonlyMap<number, GroupPlacement>;
  /** Where they live. */
  readonly table: RoutingTable;
  readonly replicationFactor: number;
  /** Nodes that can be reached now. */
  readonly reachable: ReadonlySet<number>;
  /** Nodes that were away for so long that others take their replicas. */
  readonly dead: ReadonlySet<number>;
  /** The failure domain of each node that names one, such as its zone. */
  readonly domains: ReadonlyMap<number, string>;
  /** The leader of each group, as far as it is known: a follower is moved rather than a leader. */
  readonly leaders: ReadonlyMap<number, number>;
  /** Bytes of each group, as far as they are known: a small group is moved rather than a large one. */
  readonly sizes: ReadonlyMap<number, number>;
  /** Groups that may be on their way to their targets at one time; those that are on it already count. */
  readonly movingMax: number;
}

/**
 * Why a replica moves: its group has too few living ones; two share a failure domain; its node holds more than others,
 * or writes more.
 */
export type MoveReason = 'repair' | 'spread' | 'even' | 'load';

/** A move, and why. */
export interface PlannedMove extends ReplicaMove {
  readonly reason: MoveReason;
}

/**
 * Moves of replicas that heal groups, spread them over failure domains, and make the nodes hold equally many, in this
 * order. At most one for each group; plan again when they are done.
 *
 * A replica whose node is there stays, unless its move separates two replicas of one failure domain or brings two nodes
 * closer to holding equally many. No move takes a group below the voters that it has. Nodes that drain, never vote,
 * have no address or are away get nothing. Equal inputs give equal plans, and a plan that was carried out is followed
 * by an empty one.
 */
export function planReplicaMoves(input: ReplicaPlanInput): PlannedMove[] {
  return new ReplicaPlan(input).moves();
}

class ReplicaPlan {
  readonly #input: ReplicaPlanInput;
  readonly #board: ReplicaBoard;
  /** Nodes that may get replicas, ascending. */
  readonly #homes: readonly number[];
  /** Groups that are at rest, so that one of their replicas may move for the sake of order. */
  readonly #atRest: Set<number>;
  readonly #moves: PlannedMove[] = [];
  #room: number;

  constructor(input: ReplicaPlanInput) {
    const { topology, targets, domains, reachable, movingMax } = input;
    this.#input = input;
    this.#board = new ReplicaBoard(targets, domains);
    this.#homes = homesOf(topology, reachable);
    const groups = [...targets.values()];
    this.#room = movingMax - groups.filter((target) => isOnItsWay(input, target)).length;
    this.#atRest = new Set(groups.filter((target) => isWhole(input, target)).map(({ group }) => group));
  }

  moves(): PlannedMove[] {
    for (const target of this.#input.targets.values()) this.#repair(target);
    for (const group of this.#atRest) this.#spread(group);
    while (this.#room > 0 && this.#even());
    return this.#moves;
  }

  #add(reason: MoveReason, group: number, from: number | undefined, to: number): void {
    const move = { group, from, to, reason };
    this.#board.apply(move);
    this.#moves.push(move);
    this.#atRest.delete(group);
  }

  #repair(target: GroupPlacement): void {
    const { dead, replicationFactor } = this.#input;
    const { group, voters } = target;
    if (!hasQuorum(this.#input, group)) return;
    const gone = voters.find((voter) => dead.has(voter));
    if (gone === undefined && voters.length >= votersMax(group, replicationFactor)) return;
    const to = this.#bestHome(group, gone);
    const isUnderWay = isOnItsWay(this.#input, target);
    if (to === undefined || (!isUnderWay && this.#room <= 0)) return;
    if (!isUnderWay) this.#room--;
    this.#add('repair', group, gone, to);
  }

  /** The home for one more replica: away from the others' failure domains first, then the one that holds the fewest. */
  #bestHome(group: number, without: number | undefined): number | undefined {
    const voters = this.#board.votersOf(group);
    const free = this.#homes.filter((home) => !voters.includes(home));
    const rank = (home: number): readonly number[] => [
      this.#board.neighbours(group, home, without),
      this.#board.loadOf(home),
      home,
    ];
    return free.toSorted((a, b) => compare(rank(a), rank(b)))[0];
  }

  #spread(group: number): void {
    if (this.#room <= 0) return;
    const { leaders } = this.#input;
    const board = this.#board;
    const crowded = board.votersOf(group).filter((voter) => board.neighbours(group, voter) > 0);
    const rank = (voter: number): readonly number[] => [
      -board.neighbours(group, voter),
      leaders.get(group) === voter ? 1 : 0,
      -board.loadOf(voter),
      voter,
    ];
    const [from] = crowded.toSorted((a, b) => compare(rank(a), rank(b)));
    if (from === undefined) return;
    const to = this.#bestHome(group, from);
    if (to === undefined || board.neighbours(group, to, from) >= board.neighbours(group, from)) return;
    this.#room--;
    this.#add('spread', group, from, to);
  }

  /**
   * Moves one replica from a node to another that holds at least two fewer; the widest difference first. Returns
   * whether there was one.
   */
  #even(): boolean {
    const load = (node: number): number => this.#board.loadOf(node);
    const fullest = this.#homes.toSorted((a, b) => load(b) - load(a) || a - b);
    const emptiest = this.#homes.toSorted((a, b) => load(a) - load(b) || a - b);
    for (const from of fullest) {
      for (const to of emptiest) {
        if (load(from) - load(to) < 2) break;
        const group = this.#groupToMove(from, to);
        if (group === undefined) continue;
        this.#room--;
        this.#add('even', group, from, to);
        return true;
      }
    }
    return false;
  }

  /**
   * Of the groups that can move without two replicas in one failure domain more than now: one that `from` does not
   * lead, and a small one.
   */
  #groupToMove(from: number, to: number): number | undefined {
    const { leaders, sizes } = this.#input;
    const board = this.#board;
    const movable = [...board.groupsOf(from)].filter(
      (group) =>
        this.#atRest.has(group) &&
        !board.votersOf(group).includes(to) &&
        board.neighbours(group, to, from) <= board.neighbours(group, from),
    );
    const rank = (group: number): readonly number[] => [
      leaders.get(group) === from ? 1 : 0,
      sizes.get(group) ?? 0,
      group,
    ];
    return movable.toSorted((a, b) => compare(rank(a), rank(b)))[0];
  }
}

/** By the first place that differs. */
function compare(a: readonly number[], b: readonly number[]): number {
  for (const [place, value] of a.entries()) {
    const difference = value - (b[place] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}
