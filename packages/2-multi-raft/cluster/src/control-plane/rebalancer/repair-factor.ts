// The move of a small group is mostly waiting, so replacing a lost server with many of them would take a round for
// every four. More of them move at a time then, unless the operator has chosen the limits.
import { DEFAULT_CLUSTER_CONFIG } from '../config/cluster-config.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { NodeLoad } from './node-load.js';
import type { RebalanceSettings } from './rebalance-settings.js';

/** In a cluster with so many groups, small ones count as one move up to this size and this number. */
const REPAIR = { groupsMin: 16, bytesPerMove: 32 * 1_048_576, factorMax: 16 };

/** See `SweepFindings`. */
interface Findings {
  readonly state: MetadataState;
  readonly loads: readonly NodeLoad[];
  readonly sizes: ReadonlyMap<number, number>;
  readonly dead: ReadonlySet<number>;
}

/** The factor by which the limit on moves grows. */
export function factorForRepair({ state, loads, sizes, dead }: Findings, settings: RebalanceSettings): number {
  const isUsual = (['rebalanceMovesMax', 'rebalanceBusyMovesMax'] as const).every(
    (name) => settings[name] === DEFAULT_CLUSTER_CONFIG[name],
  );
  const isLost = (node: number): boolean =>
    (dead.has(node) || state.topology.nodes.get(node)?.state === 'draining') &&
    !loads.some((load) => load.node === node);
  const lacking = [...state.routing.groups].flatMap(([group, { voters }]) => (voters.some(isLost) ? [group] : []));
  if (!isUsual || lacking.length === 0 || state.routing.groups.size < REPAIR.groupsMin) return 1;
  const largest = Math.max(1, ...lacking.map((group) => sizes.get(group) ?? 0));
  return Math.max(1, Math.min(REPAIR.factorMax, Math.floor(REPAIR.bytesPerMove / largest)));
}
