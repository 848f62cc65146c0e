import type { GroupPlacement, RoutingTable } from '../routing-table/routing-table.js';
import type { NodeInfo } from '../topology/topology.js';
import type { GroupTarget } from './group-target.js';
import { votersMax } from './join-placement.js';

/** What the plan of a return reads. */
export interface ReturnPlanInput {
  /** The current targets. */
  readonly targets: ReadonlyMap<number, GroupPlacement>;
  /** Where they live. */
  readonly table: RoutingTable;
  /** The draining node that stays after all. */
  readonly node: NodeInfo;
  readonly replicationFactor: number;
}

/**
 * New targets that cancel a drain. The node keeps its remaining replicas, and replacements that do not vote yet are
 * dropped.
 */
export function planReturn({ targets, table, node, replicationFactor }: ReturnPlanInput): GroupTarget[] {
  const { id, voter } = node;
  return [...targets.values()].flatMap(({ group, voters, learners }): GroupTarget[] => {
    const present = table.groups.get(group);
    if (!voter) {
      const isOut = present?.learners.includes(id) === true && !learners.includes(id);
      return isOut ? [{ group, voters, learners: ascending([...learners, id]) }] : [];
    }
    if (present?.voters.includes(id) !== true || voters.includes(id)) return [];
    const newcomer = voters.findLast((each) => !present.voters.includes(each));
    const kept = voters.filter((each) => each !== newcomer);
    if (kept.length >= votersMax(group, replicationFactor)) return [];
    return [{ group, voters: ascending([...kept, id]), learners }];
  });
}

function ascending(ids: readonly number[]): number[] {
  return ids.toSorted((a, b) => a - b);
}
