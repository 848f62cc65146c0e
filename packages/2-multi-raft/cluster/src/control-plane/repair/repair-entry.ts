import { type GroupPlacement, planMetadataRefill, planReplicaCount, withNodeState } from '@flotilla/routing/internal';
import type { RepairEntry } from '../metadata/metadata-entry.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { inputOfLoads } from '../rebalancer/node-facts.js';
import type { NodeLoad } from '../rebalancer/node-load.js';
import type { RepairPlan } from './repair-plan.js';

/**
 * The entry that carries out a plan. The lost nodes leave the targets of all groups, and the placement rule fills their
 * places. It also chooses the voter of a group that starts empty.
 */
export function repairEntry(
  state: MetadataState,
  loads: readonly NodeLoad[],
  plan: RepairPlan,
): RepairEntry & { readonly kind: 'repair-begin' } {
  const { lostNodes } = plan;
  const stays = (node: number): boolean => !lostNodes.includes(node);
  const targets = new Map<number, GroupPlacement>();
  for (const [group, target] of state.targets) {
    targets.set(group, { ...target, voters: target.voters.filter(stays), learners: target.learners.filter(stays) });
  }
  // Placement only plans for groups with a majority, so it is shown the groups as they will be.
  const groups = new Map(state.routing.groups);
  for (const { group, node } of plan.repairs) {
    const voters = [node === 0 ? (loads[0]?.node ?? 0) : node];
    groups.set(group, { ...(groups.get(group) as GroupPlacement), voters, learners: [] });
  }
  const topology = lostNodes.reduce((nodes, id) => withNodeState(nodes, id, 'decommissioned'), state.topology);
  const after = { ...state, topology, targets, routing: { ...state.routing, groups } };
  const input = inputOfLoads(after, loads);
  for (const target of [...planMetadataRefill(input), ...planReplicaCount(input, false)]) {
    targets.set(target.group, { ...(targets.get(target.group) as GroupPlacement), ...target });
  }
  // A group that has no place elsewhere stays on the voters that it has.
  for (const [group, target] of targets) {
    if (target.voters.length > 0) continue;
    const voters = groups.get(group)?.voters.filter(stays) ?? [];
    targets.set(group, { ...target, voters, learners: target.learners.filter((node) => !voters.includes(node)) });
  }
  const repairs = plan.repairs.map((repair) =>
    repair.node === 0 ? { ...repair, node: targets.get(repair.group)?.voters[0] ?? 0 } : repair,
  );
  const isChanged = ({ group, voters, learners }: GroupPlacement): boolean => {
    const before = state.targets.get(group);
    return String(voters) !== String(before?.voters) || String(learners) !== String(before?.learners);
  };
  return {
    kind: 'repair-begin',
    topologyVersion: state.topology.version,
    routingVersion: state.routing.version,
    targets: [...targets.values()].filter(isChanged),
    lostNodes,
    repairs,
  };
}
