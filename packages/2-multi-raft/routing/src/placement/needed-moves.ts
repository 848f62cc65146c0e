import { type GroupPlacement, METADATA_GROUP } from '../routing-table/routing-table.js';
import { nodesInState } from '../topology/topology.js';
import { substituteFor } from './departure-plan.js';
import { candidateNodes, isOnItsWay, isSettled, newcomers, type ReplicaTrouble, works } from './group-progress.js';
import { FILL, shareOf } from './memory-ledger.js';
import type { PlacementRule } from './placement-rule.js';
import type { PlannedMove, ReplicaPlanInput } from './planned-move.js';

/** Finds the next move of a group that has lost a voter, lacks one, or has one on a node that leaves the cluster. */
export class NeededMoves {
  readonly #input: ReplicaPlanInput;
  readonly #rule: PlacementRule;

  constructor(input: ReplicaPlanInput, rule: PlacementRule) {
    this.#input = input;
    this.#rule = rule;
  }

  /** The number of a group's present voters that work. */
  workingVoters(group: number): number {
    const input = this.#input;
    const voters = input.table.groups.get(group)?.voters ?? [];
    return voters.filter((voter) => works(input, group, voter) && !input.dead.has(voter)).length;
  }

  /** Whether a group has all its voters, and all of them work. */
  isWhole(group: number): boolean {
    const voters = this.#input.table.groups.get(group)?.voters.length ?? 0;
    return this.workingVoters(group) >= Math.max(voters, this.#rule.votersMin(group));
  }

  /** Whether a group copies a replica now, or is about to. A group that has to wait for others does not. */
  isMoving(target: GroupPlacement): boolean {
    const input = this.#input;
    const { group } = target;
    if (input.leaderless?.has(group) === true) return false;
    if (isOnItsWay(input, target))
      return !input.table.groups.get(group)?.voters.some((id) => this.#mustWait(group, id));
    // A group grows by two voters at once, and so counts as settled while it has only the first of them.
    const coming = newcomers(input, target);
    return coming.length > 0 && coming.every((id) => works(input, group, id)) && this.#extraVoter(group) !== undefined;
  }

  /** The move that takes back one whose new replica has failed or is stuck. A later plan chooses another node. */
  failure(target: GroupPlacement): PlannedMove | undefined {
    const troubles = this.#input.stopped?.get(target.group);
    const failed = newcomers(this.#input, target).find((node) => mustBeReplaced(troubles?.get(node)));
    return failed === undefined ? undefined : this.#cancel(target, failed);
  }

  /** The move that takes back the only move of a group, if the group has all its voters without it. */
  retreat(target: GroupPlacement): PlannedMove | undefined {
    const [node, other] = newcomers(this.#input, target);
    if (node === undefined || other !== undefined || !this.isWhole(target.group)) return undefined;
    const move = this.#cancel(target, node);
    return move.to === 0 ? undefined : move;
  }

  #cancel({ group, voters }: GroupPlacement, newcomer: number): PlannedMove {
    const present = this.#input.table.groups.get(group)?.voters ?? [];
    const to = this.#leavingVoter(group) ?? present.find((voter) => !voters.includes(voter)) ?? 0;
    return { group, from: newcomer, to, reason: 'cancelled' };
  }

  /** Undefined if the group needs no move, or if none is possible. */
  next(target: GroupPlacement): PlannedMove | undefined {
    const { group } = target;
    const isWorking = (node: number): number => Number(works(this.#input, group, node));
    for (const from of target.voters.toSorted((a, b) => isWorking(a) - isWorking(b))) {
      const isLeaving = this.#isDraining(from);
      const to = isLeaving ? this.#afterRemoval(group, from) : this.#afterLoss(target, from);
      if (to !== undefined) return { group, from, to, reason: isLeaving ? 'removal' : 'repair' };
    }
    const to = this.#extraVoter(group);
    return to === undefined ? undefined : { group, from: undefined, to, reason: 'repair' };
  }

  #isDraining(node: number): boolean {
    return this.#input.topology.nodes.get(node)?.state === 'draining';
  }

  /** A node that leaves the cluster votes in group 0 until it is out of every data group. */
  #mustWait(group: number, node: number): boolean {
    if (group !== METADATA_GROUP || !this.#isDraining(node)) return false;
    const holds = (placement: GroupPlacement): boolean =>
      placement.group !== METADATA_GROUP && (placement.voters.includes(node) || placement.learners.includes(node));
    return [...this.#input.table.groups.values(), ...this.#input.targets.values()].some(holds);
  }

  /**
   * The node that takes the place of a voter that leaves the cluster. 0: the group shrinks; undefined: it must wait.
   */
  #afterRemoval(group: number, remove: number): number | undefined {
    const input = this.#input;
    if (this.#mustWait(group, remove)) return undefined;
    const named = input.replacements?.get(remove);
    const state = input.topology.nodes.get(named ?? 0)?.state;
    const isGone = (node: number): boolean => input.dead.has(node) || input.absent?.has(node) === true;
    const replacement =
      named !== undefined && (state === 'active' || state === 'joining') && !isGone(named) ? named : undefined;
    if (replacement !== undefined && !input.reachable.has(replacement)) return undefined;
    const to = substituteFor({ ...input, remove, replacement }, this.#rule, group);
    if (typeof to === 'number' && to !== 0) return to;
    // Below a replication factor of three, a cluster may shrink to fewer servers than group 0 would like to have.
    const staying = nodesInState(input.topology, 'active', 'joining').filter(({ voter }) => voter);
    const hasAll = staying.every(({ id }) => this.#rule.votersOf(group).includes(id) && works(input, group, id));
    return hasAll && staying.length >= input.replicationFactor ? 0 : this.#substitute(group, remove);
  }

  /** The same for a target voter that will never serve. Undefined also if it serves. */
  #afterLoss(target: GroupPlacement, node: number): number | undefined {
    const input = this.#input;
    const rule = this.#rule;
    const { group } = target;
    const trouble = input.stopped?.get(group)?.get(node);
    if (trouble === 'unusable') return this.#substitute(group, node) ?? 0;
    if (!mustBeReplaced(trouble) && input.restless?.has(node) === true) return this.#steadierNode(group, node);
    if (mustBeReplaced(trouble) || input.dead.has(node)) return this.#substitute(group, node);
    if (rule.votes(group, node)) return undefined;
    const isFull = group !== METADATA_GROUP && shareOf(rule.memory.atRest(node)) > FILL.critical;
    if (isFull) return this.#substitute(group, node);
    // A voter gets much time to return with its data. A node that has none yet is not worth the wait.
    if (input.absent?.has(node) !== true || isSettled(input, target)) return undefined;
    return this.#leavingVoter(group) ?? rule.bestNode(group, node);
  }

  /** A voter that is here most of the time is worth more than one that shares a failure domain with the others. */
  #steadierNode(group: number, from: number): number | undefined {
    const to = this.#substitute(group, from);
    if (to === undefined) return undefined;
    return this.#rule.spreadChange({ group, from, to }) <= 0 ? to : undefined;
  }

  /** A voter that could stay, since it only leaves for the sake of balance. */
  #leavingVoter(group: number): number | undefined {
    const rule = this.#rule;
    const voters = this.#input.table.groups.get(group)?.voters ?? [];
    return voters.find((voter) => rule.candidates.includes(voter) && rule.mayEnter(group, voter));
  }

  #substitute(group: number, lost: number): number | undefined {
    const rule = this.#rule;
    const left = rule.votersOf(group).length - 1;
    const voting = this.#input.table.groups.get(group)?.voters.length ?? 0;
    if (left < Math.min(voting, rule.votersMin(group)))
      return rule.bestNode(group, lost) ?? this.#lastResort(group, lost);
    return left < rule.voterCount(group, lost) ? (rule.bestNode(group, lost) ?? 0) : 0;
  }

  /** A node that comes and goes counts as dead, but it is better than one that is gone, or whose replica has failed. */
  #lastResort(group: number, lost: number): number | undefined {
    const { topology, reachable, dead } = this.#input;
    if (dead.has(lost) && (reachable.has(lost) || this.#input.restless?.has(lost) === true)) return undefined;
    const restless = candidateNodes(topology, reachable).filter((node) => dead.has(node));
    return this.#rule.bestNode(group, lost, FILL.required, restless);
  }

  #extraVoter(group: number): number | undefined {
    const rule = this.#rule;
    const voters = rule.votersOf(group);
    const isAllKnown = voters.every((voter) => this.#input.reachable.has(voter));
    const wanted = isAllKnown ? rule.voterCount(group) : rule.votersMin(group);
    return voters.length < wanted ? rule.bestNode(group, undefined) : undefined;
  }
}

function mustBeReplaced(trouble: ReplicaTrouble | undefined): boolean {
  return trouble === 'failed' || trouble === 'stuck';
}
