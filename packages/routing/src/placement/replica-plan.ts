import { type GroupPlacement, METADATA_GROUP } from '../routing-table/routing-table.js';
import { nodesInState } from '../topology/topology.js';
import { hasQuorum, isOnItsWay, isWhole } from './group-progress.js';
import { type LoadPiece, planLoadExchange } from './load-exchange.js';
import { FILL, shareOf } from './memory-ledger.js';
import { least, type PlacementInput, PlacementRule } from './placement-rule.js';
import type { ReplicaMove } from './replica-move.js';

/** What a plan of replicas reads. */
export interface ReplicaPlanInput extends PlacementInput {
  /** Nodes that were away for so long that others take their replicas. */
  readonly dead: ReadonlySet<number>;
  /** Bytes of each group, as far as they are known: a small group is moved rather than a large one. */
  readonly sizes: ReadonlyMap<number, number>;
  /** Groups that may be on their way to their targets at one time; those that are on it already count. */
  readonly movingMax: number;
}

/**
 * Why a replica moves: its group has too few living ones; its node is short of memory; too many share a failure domain;
 * its node holds more than others, or writes more.
 */
export type MoveReason = 'repair' | 'memory' | 'spread' | 'even' | 'load';

/** A move, and why. */
export interface PlannedMove extends ReplicaMove {
  readonly reason: MoveReason;
}

/** A move for memory must leave its new home emptier than the old one was, by this share of a quota. */
const RELIEF_MIN = 0.1;

/**
 * Moves of replicas that heal groups, relieve nodes that are short of memory, spread groups over failure domains, and
 * make the nodes hold equally many, in this order. A group gets at most one new replica; plan again when they are done.
 *
 * Nodes that drain, never vote, have no address or are away get nothing. Equal inputs give equal plans, and plans that
 * are carried out lead to an empty one.
 */
export function planReplicaMoves(input: ReplicaPlanInput): PlannedMove[] {
  return new ReplicaPlan(input).moves();
}

class ReplicaPlan {
  readonly #input: ReplicaPlanInput;
  readonly #rule: PlacementRule;
  /** Groups that are at rest, so that one of their replicas may move for the sake of order. */
  readonly #atRest: Set<number>;
  readonly #moves: PlannedMove[] = [];
  #room: number;

  constructor(input: ReplicaPlanInput) {
    this.#input = input;
    this.#rule = new PlacementRule(input);
    const groups = [...input.targets.values()];
    this.#room = input.movingMax - groups.filter((target) => isOnItsWay(input, target)).length;
    this.#atRest = new Set(groups.filter((target) => isWhole(input, target)).map(({ group }) => group));
  }

  moves(): PlannedMove[] {
    const { topology, targets, reachable, dead } = this.#input;
    for (const target of targets.values()) this.#repair(target);
    for (const node of reachable) this.#relieve(node);
    // A node that is away has unknown labels, and may be the one that lets a larger group survive.
    const isAllKnown = nodesInState(topology, 'active').every(({ id }) => reachable.has(id) || dead.has(id));
    if (isAllKnown) for (const group of this.#atRest) this.#shrink(group);
    for (const group of this.#atRest) this.#spread(group);
    while (this.#room > 0 && this.#even());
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
    const to = from === undefined ? this.#addition(group) : this.#substitute(group, from);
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

  #addition(group: number): number | undefined {
    const rule = this.#rule;
    const voters = rule.votersOf(group);
    const isAllKnown = voters.every((voter) => this.#input.reachable.has(voter));
    const wanted = isAllKnown ? rule.voterCount(group) : rule.votersMin(group);
    return voters.length < wanted ? rule.bestHome(group, undefined) : undefined;
  }

  /** The node that takes the place of a lost one. 0: the group does without; undefined: it has to wait. */
  #substitute(group: number, lost: number): number | undefined {
    const rule = this.#rule;
    const left = rule.votersOf(group).length - 1;
    const voting = this.#input.table.groups.get(group)?.voters.length ?? 0;
    if (left < Math.min(voting, rule.votersMin(group))) return rule.bestHome(group, lost);
    return left < rule.voterCount(group, lost) ? (rule.bestHome(group, lost) ?? 0) : 0;
  }

  /** A node that is short of memory gives replicas away until it has room to grow again. */
  #relieve(node: number): void {
    const share = (): number => shareOf(this.#rule.memory.atRest(node));
    // A node that will soon refuse writes does not wait for other moves.
    const isUrgent = share() > FILL.required;
    if (share() <= FILL.high) return;
    while (share() > FILL.optional && (isUrgent || this.#room > 0) && this.#shed(node));
  }

  /** Takes the largest replica that has a better home off a node. Returns whether there was one. */
  #shed(from: number): boolean {
    const rule = this.#rule;
    const use = rule.memory.atRest(from);
    const share = shareOf(use);
    const sizeOf = (group: number): number => rule.memory.sizeOf(group, use.quota);
    const movable = [...rule.groupsOf(from)].filter((group) => this.#atRest.has(group) && sizeOf(group) > 0);
    const fill = Math.min(FILL.required, share - RELIEF_MIN);
    for (const group of movable.toSorted((a, b) => sizeOf(b) - sizeOf(a) || a - b)) {
      const to = rule.bestHome(group, from, fill, rule.lastingHomes);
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
      this.#add('spread', { group, from: rule.bestLeaver(group, 0, count), to: 0 });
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
  #even(): boolean {
    const homes = this.#rule.lastingHomes;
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

  /** Of the groups that can move without harm: one that `from` does not lead, and a small one. */
  #groupToMove(from: number, to: number): number | undefined {
    const { leaders, sizes } = this.#input;
    const rule = this.#rule;
    return least(
      [...rule.groupsOf(from)].filter((group) => this.#atRest.has(group) && rule.isHarmless({ group, from, to })),
      (group) => [Number(leaders?.get(group) === from), sizes.get(group) ?? 0, group],
    );
  }
}

/** What a plan of replicas by load reads. */
export interface ReplicaLoadPlanInput extends ReplicaPlanInput {
  /** Writes a second of each data group: what every replica has to do. */
  readonly writes: ReadonlyMap<number, number>;
  /** Groups that moved lately and are left alone. */
  readonly cooling: ReadonlySet<number>;
}

/**
 * One move or one exchange of followers that takes writes off the node that has the most; empty while any group moves.
 * Nodes keep holding equally many replicas, and the placement rule holds.
 */
export function planReplicaLoad(input: ReplicaLoadPlanInput): PlannedMove[] {
  const { targets, leaders, writes, cooling } = input;
  if ([...targets.values()].some((target) => isOnItsWay(input, target))) return [];
  const rule = new PlacementRule(input);
  const pieces = [...targets.values()].flatMap((target): LoadPiece[] => {
    const { group, voters } = target;
    if (group === METADATA_GROUP) return [];
    const mayMove = isWhole(input, target) && !cooling.has(group);
    return voters.map((node) => ({
      group,
      node,
      load: writes.get(group) ?? 0,
      mayGoTo: (to) => mayMove && leaders?.get(group) !== node && rule.isHarmless({ group, from: node, to }),
    }));
  });
  return planLoadExchange(pieces, rule.lastingHomes).map((move) => ({ ...move, reason: 'load' }));
}
