import { type GroupPlacement, METADATA_GROUP } from '../routing-table/routing-table.js';
import type { GroupTarget } from './group-target.js';
import { ReplicaBoard, targetsAfter } from './replica-board.js';
import { planReplicaMoves, type ReplicaPlanInput } from './replica-plan.js';

/**
 * The targets that bring all data groups to `input.replicationFactor`: only those that change, ascending. A group stays
 * below the factor if no node can take another replica of it.
 */
export function planReplicaCount(input: ReplicaPlanInput): GroupTarget[] {
  const targets = withoutSurplus(input);
  for (;;) {
    const moves = planReplicaMoves({ ...input, targets, dead: new Set(), movingMax: Number.POSITIVE_INFINITY });
    const added = moves.filter(({ group, from }) => group !== METADATA_GROUP && from === undefined);
    if (added.length === 0) return [...targets.values()].filter((target) => target !== input.targets.get(target.group));
    for (const target of targetsAfter(targets, added)) {
      targets.set(target.group, { ...(targets.get(target.group) as GroupPlacement), ...target });
    }
  }
}

/**
 * The first replica to go is one that is unreachable, then one that does not vote yet, then one that shares its failure
 * domain, then the one on the fullest node.
 */
function withoutSurplus(input: ReplicaPlanInput): Map<number, GroupPlacement> {
  const { table, reachable, replicationFactor } = input;
  const targets = new Map(input.targets);
  const board = new ReplicaBoard(targets, input.domains);
  for (const [group, target] of input.targets) {
    const votes = (node: number): boolean => table.groups.get(group)?.voters.includes(node) === true;
    while (group !== METADATA_GROUP && board.votersOf(group).length > replicationFactor) {
      const [surplus = 0] = board
        .votersOf(group)
        .toSorted(
          (a, b) =>
            Number(reachable.has(a)) - Number(reachable.has(b)) ||
            Number(votes(a)) - Number(votes(b)) ||
            board.neighbours(group, b) - board.neighbours(group, a) ||
            board.loadOf(b) - board.loadOf(a),
        );
      board.remove(group, surplus);
      targets.set(group, { ...target, voters: board.votersOf(group) });
    }
  }
  return targets;
}
