import { type GroupPlacement, METADATA_GROUP } from '../routing-table/routing-table.js';
import { nodesInState } from '../topology/topology.js';
import { hasQuorum, isOnItsWay, isHealthy } from './group-progress.js';
import { type LoadPiece, type LoadThresholds, planLoadExchange } from './load-exchange.js';
import { FILL, shareOf } from './memory-ledger.js';
import { least, type PlacementInput, PlacementRule } from './placement-rule.js';
import type { ReplicaMove } from './replica-move.js';

/** Input of `planReplicaMoves`. */
export interface ReplicaPlanInput extends PlacementInput {
  /** Nodes that have been unreachable for so long that their replicas are replaced. */
  readonly dead: ReadonlySet<number>;
  /** Bytes of each group, as far as they are known: a small group is moved rather than a large one. */
  readonly sizes: ReadonlyMap<number, number>;
  /** The most groups that may move at a time, including those already moving. */
  readonly movingMax: number;
}

/**
 * Why a replica moves: its group has too few live replicas; its node is short of memory; too many share a failure
 * domain; its node holds more replicas than others, or takes more writes.
 */
export type MoveReason = 'repair' | 'memory' | 'spread' | 'even' | 'load';

/** A move, and why. */
export interface PlannedMove extends ReplicaMove {
  readonly reason: MoveReason;
}

/** A move for memory must leave the new node emptier than the old one was, by this share of a quota. */
const RELIEF_MIN = 0.1;

/**
 * Plans replica moves. In order of priority, they heal groups, relieve nodes that are short of memory, spread groups
 * over failure domains, and balance replica counts. A group gets at most one new replica; plan again when the moves are
 * done.
 *
 * Draining, non-voting, undialable and unreachable nodes get nothing. Planning is deterministic, and converges to an
 * empty plan.
 */
export function planReplicaMoves(input: ReplicaPlanInput): PlannedMove[] {
  return new ReplicaPlan(input).moves();
}

class ReplicaPlan {
  readonly #input: ReplicaPlanInput;
  readonly #rule: PlacementRule;
  /** Groups that are at their targets, so that one of their replicas may move for balance. */
  readonly #atRest: Set<number>;
  readonly #moves: PlannedMove[] = [];
  #room: number;

  constructor(input: ReplicaPlanInput) {
    this.#input = input;
    this.#rule = new PlacementRule(input);
    const groups = [...input.targets.values()];
    this.#room = input.movingMax - groups.filter((target) => isOnItsWay(input, target)).length;
    this.#atRest = new Set(groups.filter((target) => isHealthy(input, target)).map(({ group }) => group));
  }

  moves(): PlannedMove[] {
    const { topology, targets, reachable, dead } = this.#input;
    for (const target of targets.values()) this.#repair(target);
    for (const node of reachable) this.#relieve(node);
    // An unreachable node has unknown labels, and may be the one that lets a larger group survive.
    const isAllKnown = nodesInState(topology, 'active').every(({ id }) => reachable.has(id) || dead.has(id));
    if (isAllKnown) for (const group of this.#atRest) this.#shrink(group);
    for (const group of this.#atRest) this.#spread(group);
    while (this.#room > 0 && this.#balanceCounts());
    return this.#moves;
  }

  #add(reason: MoveReason, move: ReplicaMove): void {
    this.#rule.apply(move);
    this.#moves.push({ ...move, reason });
    this.#atRest.delete(move.group);
  }

  #repair(target: GroupPlacement): void {
    const { group, voters } = target;
    const isUnderWay = isOnItsWay(this.#input, target);
    if (!hasQuorum(this.#input, group) || (!isUnderWay && this.#room <= 0)) return;
    const from = voters.find((voter) => this.#isLost(group, voter));
    const to = from === undefined ? this.#extraVoter(group) : this.#substitute(group, from);
    if (to === undefined) return;
    if (!isUnderWay) this.#room--;
    this.#add('repair', { group, from, to });
  }

  /** Whether a target voter will never serve: it is dead, it leaves, or it would be full before it votes. */
  #isLost(group: number, node: number): boolean {
    const rule = this.#rule;
    if (this.#input.dead.has(node) || this.#input.topology.nodes.get(node)?.state === 'draining') return true;
    return group !== METADATA_GROUP && !rule.votes(group, node) && shareOf(rule.memory.atRest(node)) > FILL.critical;
  }

  #extraVoter(group: number): number | undefined {
    const rule = this.#rule;
    const voters = rule.votersOf(group);
    const isAllKnown = voters.every((voter) => this.#input.reachable.has(voter));
    const wanted = isAllKnown ? rule.voterCount(group) : rule.votersMin(group);
    return voters.length < wanted ? rule.bestNode(group, undefined) : undefined;
  }

  /** The node that replaces a lost voter. 0: the group shrinks; undefined: it must wait. */
  #substitute(group: number, lost: number): number | undefined {
    const rule = this.#rule;
    const left = rule.votersOf(group).length - 1;
    const voting = this.#input.table.groups.get(group)?.voters.length ?? 0;
    if (left < Math.min(voting, rule.votersMin(group))) return rule.bestNode(group, lost);
    return left < rule.voterCount(group, lost) ? (rule.bestNode(group, lost) ?? 0) : 0;
  }

  /** A node that is short of memory gives replicas away until it has room to grow again. */
  #relieve(node: number): void {
    const share = (): number => shareOf(this.#rule.memory.atRest(node));
    // A node that will soon refuse writes does not wait for other moves.
    const isUrgent = share() > FILL.required;
    if (share() <= FILL.high) return;
    while (share() > FILL.optional && (isUrgent || this.#room > 0) && this.#shed(node));
  }

  /** Moves the largest replica that fits better elsewhere off a node. Returns whether there was one. */
  #shed(from: number): boolean {
    const rule = this.#rule;
    const use = rule.memory.atRest(from);
    const share = shareOf(use);
    const sizeOf = (group: number): number => rule.memory.sizeOf(group, use.quota);
    const movable = [...rule.groupsOf(from)].filter((group) => this.#atRest.has(group) && sizeOf(group) > 0);
    const fill = Math.min(FILL.required, share - RELIEF_MIN);
    for (const group of movable.toSorted((a, b) => sizeOf(b) - sizeOf(a) || a - b)) {
      const to = rule.bestNode(group, from, fill, rule.stableCandidates);
      if (to === undefined || (share <= FILL.critical && rule.spreadChange({ group, from, to }) > 0)) continue;
      this.#room--;
      this.#add('memory', { group, from, to });
      return true;
    }
    return false;
  }

  /** All surplus voters go at once, so that the group does not pick the ones that stay. */
  #shrink(group: number): void {
    const rule = this.#rule;
    const count = rule.voterCount(group);
    if (this.#room <= 0 || rule.votersOf(group).length <= count) return;
    this.#room--;
    while (rule.votersOf(group).length > count) {
      this.#add('spread', { group, from: rule.voterToRemove(group, 0, count), to: 0 });
    }
  }

  #spread(group: number): void {
    const move = this.#room > 0 ? this.#rule.bestSpread(group) : undefined;
    if (move === undefined) return;
    this.#room--;
    this.#add('spread', move);
  }

  /**
   * Moves one replica from a node to another that holds at least two fewer; the widest difference first. Returns
   * whether there was one.
   */
  #balanceCounts(): boolean {
    const homes = this.#rule.stableCandidates;
    const load = (node: number): number => this.#rule.groupsOf(node).size;
    const emptiest = homes.toSorted((a, b) => load(a) - load(b) || a - b);
    for (const from of homes.toSorted((a, b) => load(b) - load(a) || a - b)) {
      for (const to of emptiest) {
        if (load(from) - load(to) < 2) break;
        const group = this.#groupToMove(from, to);
        if (group === undefined) continue;
        this.#room--;
        this.#add('even', { group, from, to });
        return true;
      }
    }
    return false;
  }

  /** Chooses among the groups that can move safely: preferably one that `from` does not lead, and a small one. */
  #groupToMove(from: number, to: number): number | undefined {
    const { leaders, sizes } = this.#input;
    const rule = this.#rule;
    return least(
      [...rule.groupsOf(from)].filter((group) => this.#atRest.has(group) && rule.isHarmless({ group, from, to })),
      (group) => [Number(leaders?.get(group) === from), sizes.get(group) ?? 0, group],
    );
  }
}

/** Input of `planReplicaLoad`. */
export interface ReplicaLoadPlanInput extends ReplicaPlanInput {
  /** Writes per second of each data group, which every replica must apply. */
  readonly writes: ReadonlyMap<number, number>;
  /** Groups that moved recently and must not move again yet. */
  readonly cooling: ReadonlySet<number>;
}

/**
 * One move or one exchange of followers that takes writes off the node that has the most; empty while any group moves.
 * Nodes keep holding equally many replicas, and the placement rule holds.
 */
export function planReplicaLoad(input: ReplicaLoadPlanInput, thresholds?: LoadThresholds): PlannedMove[] {
  const { targets, leaders, writes, cooling } = input;
  if ([...targets.values()].some((target) => isOnItsWay(input, target))) return [];
  const rule = new PlacementRule(input);
  const pieces = [...targets.values()].flatMap((target): LoadPiece[] => {
    const { group, voters } = target;
    if (group === METADATA_GROUP) return [];
    const mayMove = isHealthy(input, target) && !cooling.has(group);
    return voters.map((node) => ({
      group,
      node,
      load: writes.get(group) ?? 0,
      mayGoTo: (to) => mayMove && leaders?.get(group) !== node && rule.isHarmless({ group, from: node, to }),
    }));
  });
  return planLoadExchange(pieces, rule.stableCandidates, thresholds).map((move) => ({ ...move, reason: 'load' }));
}
