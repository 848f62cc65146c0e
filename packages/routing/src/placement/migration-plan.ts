import { FILL, noRoom } from './memory-ledger.js';
import { type PlacementInput, PlacementRule } from './placement-rule.js';
import type { ReplicaMove } from './replica-move.js';

/**
 * The move that gives a node a replica of a group, in place of the voter that the group can best do without.
 *
 * @throws {FlotillaError} QuotaExceeded if the replica does not fit
 */
export function planMigration(input: PlacementInput, group: number, to: number): ReplicaMove {
  const rule = new PlacementRule(input);
  const shortage = rule.shortage(group, undefined, [to]);
  if (shortage !== undefined) throw noRoom('the replica cannot move', shortage);
  return { group, from: rule.bestLeaver(group, to), to };
}

/** Whether a node that does not hold the group could take it for the sake of load. */
export function hasSpareHome(input: PlacementInput, group: number): boolean {
  return new PlacementRule(input).bestHome(group, undefined, FILL.optional) !== undefined;
}
