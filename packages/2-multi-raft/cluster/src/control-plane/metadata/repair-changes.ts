import { invalidArgument } from '@flotilla/errors/internal';
import { METADATA_GROUP, withGroupMembership, withNodeState, withSplitRouted } from '@flotilla/routing/internal';
import { applyPlacement } from './metadata-changes.js';
import type { RepairEntry } from './metadata-entry.js';
import type { GroupRepair, MetadataState } from './metadata-state.js';

/** Applies a step. @throws {FlotillaError} InvalidArgument if the plan is stale or invalid */
export function applyRepairEntry(state: MetadataState, entry: RepairEntry): MetadataState {
  if (entry.kind === 'repair-begin') return begin(state, entry);
  const repairs = state.repairs.filter(({ group, index }) => group !== entry.group || index !== entry.index);
  if (repairs.length === state.repairs.length) return state;
  // The version rises, so that other nodes pull the change.
  return { ...state, repairs, routing: { ...state.routing, version: state.routing.version + 1 } };
}

function begin(before: MetadataState, entry: RepairEntry & { readonly kind: 'repair-begin' }): MetadataState {
  const state = applyPlacement(before, { ...entry, kind: 'placement', kept: 0 });
  const isRepaired = (group: number): boolean => entry.repairs.some((repair) => repair.group === group);
  // The voters finish pending splits from what they have.
  let routing = state.splits.filter(({ parent }) => isRepaired(parent)).reduce(withSplitRouted, state.routing);
  for (const { group, node, learners, index } of entry.repairs) {
    const known = routing.groups.get(group);
    if (known === undefined || group === METADATA_GROUP || index <= known.confIndex) {
      throw invalidArgument('repairs', `the repair of group ${group} is invalid`);
    }
    routing = withGroupMembership(routing, { ...known, confIndex: index, voters: [node], learners });
  }
  return {
    ...state,
    routing,
    topology: entry.lostNodes.reduce((nodes, id) => withNodeState(nodes, id, 'decommissioned'), state.topology),
    splits: state.splits.filter(({ parent }) => !isRepaired(parent)),
    repairs: [...state.repairs.filter(({ group }) => !isRepaired(group)), ...entry.repairs],
  };
}

/** The pending repair of a group. Until it ends, nothing else opens replicas of the group or changes its members. */
export function repairOf({ repairs }: MetadataState, group: number): GroupRepair | undefined {
  return repairs.find((repair) => repair.group === group);
}
