import { type Codec, list, oneOf, struct, varint } from '@flotilla/bytes/internal';
import { invalidArgument } from '@flotilla/errors/internal';
import {
  type GroupTarget,
  METADATA_GROUP,
  withGroupMembership,
  withNodeState,
  withSplitRouted,
} from '@flotilla/routing';
import { IDS } from './cluster-change.js';
import { placed } from './metadata-changes.js';
import type { MetadataState } from './metadata-state.js';

/** The cluster level that a repair needs. */
export const REPAIR_LEVEL = 3;

const SOURCES = ['replica', 'parent', 'none'] as const;

/** A group that lost its majority, and starts again with one voter. */
export interface GroupRepair {
  readonly group: number;
  /** The only voter. */
  readonly node: number;
  /** The other survivors. They keep their logs until the voter has replaced them. */
  readonly learners: readonly number[];
  /** Where the voter finds the data: in its replica, in its replica of the group's parent, or nowhere. */
  readonly source: (typeof SOURCES)[number];
  /** The position of the snapshot that starts the new history. Both are above those of every old replica. */
  readonly index: number;
  readonly term: number;
}

export const GROUP_REPAIRS: Codec<readonly GroupRepair[]> = list(
  struct({
    group: varint,
    node: varint,
    learners: IDS,
    source: oneOf('source of a repair', SOURCES),
    index: varint,
    term: varint,
  }),
);

/** The steps of a repair in group 0's log. They need cluster level 3. */
export type RepairEntry =
  /** Takes the lost nodes out of the cluster, and gives each group its voter. Planned at these versions. */
  | {
      readonly kind: 'repair-begin';
      readonly topologyVersion: number;
      readonly routingVersion: number;
      readonly targets: readonly GroupTarget[];
      readonly lostNodes: readonly number[];
      readonly repairs: readonly GroupRepair[];
    }
  /** The voter has the snapshot at `index` on its disk, and leads the group. Repeating it changes nothing. */
  | { readonly kind: 'repair-end'; readonly group: number; readonly index: number };

/** Applies a step. @throws {FlotillaError} InvalidArgument if the plan is stale or invalid */
export function applyRepairEntry(state: MetadataState, entry: RepairEntry): MetadataState {
  if (entry.kind === 'repair-begin') return begin(state, entry);
  const repairs = state.repairs.filter(({ group, index }) => group !== entry.group || index !== entry.index);
  if (repairs.length === state.repairs.length) return state;
  // The next routing version tells other nodes that there is news.
  return { ...state, repairs, routing: { ...state.routing, version: state.routing.version + 1 } };
}

function begin(before: MetadataState, entry: RepairEntry & { readonly kind: 'repair-begin' }): MetadataState {
  const state = placed(before, { ...entry, kind: 'placement', kept: 0 });
  const isRepaired = (group: number): boolean => entry.repairs.some((repair) => repair.group === group);
  // The voters finish pending splits from what they have.
  let routing = state.splits.filter(({ parent }) => isRepaired(parent)).reduce(withSplitRouted, state.routing);
  for (const { group, node, learners, index } of entry.repairs) {
    const known = routing.groups.get(group);
    if (known === undefined || group === METADATA_GROUP || index <= known.confIndex) {
      throw invalidArgument('repairs', `the repair of group ${group} makes no sense`);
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
