import { METADATA_GROUP } from '../routing-table/routing-table.js';
import { isOnItsWay, isWhole } from './group-progress.js';
import { type LoadPiece, planLoadExchange } from './load-exchange.js';
import { PlacementRule } from './placement-rule.js';
import type { PlannedMove, ReplicaPlanInput } from './replica-plan.js';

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
