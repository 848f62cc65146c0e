import { METADATA_GROUP } from '../routing-table/routing-table.js';
import { FILL, noRoom } from './memory-ledger.js';
import { type PlacementInput, PlacementRule } from './placement-rule.js';
import { type GroupTarget, type ReplicaMove, targetsAfter } from './replica-move.js';

/**
 * The move that gives a node a replica of a group, replacing the voter that the group needs least.
 *
 * @throws {FlotillaError} QuotaExceeded if the replica does not fit
 */
export function planMigration(input: PlacementInput, group: number, to: number): ReplicaMove {
  const rule = new PlacementRule(input);
  const shortage = rule.shortage(group, undefined, [to]);
  if (shortage !== undefined) throw noRoom('the replica cannot move', shortage);
  return { group, from: rule.voterToRemove(group, to), to };
}

/** Whether a node that does not hold the group could take a replica to balance load. */
export function hasSpareHome(input: PlacementInput, group: number): boolean {
  return new PlacementRule(input).bestNode(group, undefined, FILL.optional) !== undefined;
}

/**
 * The targets that bring all data groups to `input.replicationFactor`: only those that change, ascending. A group stays
 * below the factor if there is no further reachable node.
 *
 * @param mustFit Whether a replica that finds no room is an error, or is left out
 * @throws {FlotillaError} QuotaExceeded
 */
export function planReplicaCount(input: PlacementInput, mustFit: boolean): GroupTarget[] {
  const { targets, replicationFactor: factor } = input;
  const rule = new PlacementRule(input);
  const moves: ReplicaMove[] = [];
  const add = (move: ReplicaMove): void => {
    rule.apply(move);
    moves.push(move);
  };
  const groups = [...targets.keys()].filter((group) => group !== METADATA_GROUP);
  for (const group of rule.largestFirst(groups)) {
    while (rule.votersOf(group).length > factor) add({ group, from: rule.voterToRemove(group, 0, factor), to: 0 });
    while (rule.votersOf(group).length < factor) {
      const to = rule.bestNode(group, undefined);
      const shortage = to === undefined && mustFit ? rule.shortage(group, undefined) : undefined;
      if (shortage !== undefined) throw noRoom(`the replication factor cannot be ${factor}`, shortage);
      if (to === undefined) break;
      add({ group, from: undefined, to });
    }
  }
  return targetsAfter(targets, moves);
}

/**
 * The target that gives group 0 its least number of voters again; none if it has them, or no further node is reachable.
 */
export function planMetadataRefill(input: PlacementInput): GroupTarget[] {
  const group = METADATA_GROUP;
  const rule = new PlacementRule(input);
  const moves: ReplicaMove[] = [];
  while (rule.votersOf(group).length < rule.votersMin(group)) {
    const to = rule.bestNode(group, undefined);
    if (to === undefined) break;
    const move = { group, from: undefined, to };
    rule.apply(move);
    moves.push(move);
  }
  return targetsAfter(input.targets, moves);
}
