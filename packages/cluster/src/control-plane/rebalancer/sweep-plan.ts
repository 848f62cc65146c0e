import {
  METADATA_GROUP,
  placementObstacles,
  type PlannedMove,
  planReplicaMoves,
  type ReplicaPlanInput,
} from '@flotilla/routing';
import { isOnItsWay, nodesInState, planReplicaLoad } from '@flotilla/routing/internal';
import type { MetadataState } from '../metadata/metadata-state.js';
import { dataGroups } from '../placement/placement-plan.js';
import type { GroupRates } from './load-rates.js';
import { inputOfLoads } from './node-facts.js';
import type { NodeLoad } from './node-load.js';
import { backPressureOf, loadThresholdsOf, type RebalanceSettings } from './rebalance-settings.js';
import type { SweepReport } from './sweep-report.js';

/** The input of `planSweep`. */
export interface SweepFindings {
  readonly state: MetadataState;
  /** The loads of the nodes that answered. The others keep their replicas and get none. */
  readonly loads: readonly NodeLoad[];
  readonly rates: ReadonlyMap<number, GroupRates>;
  readonly leaders: ReadonlyMap<number, number>;
  /** Nodes whose replicas must be replaced. */
  readonly dead: ReadonlySet<number>;
  /** Nodes that will soon be replaced if they stay away. */
  readonly leaving: ReadonlySet<number>;
  /** Nodes that have not yet replaced the former node of their server. */
  readonly provisional: ReadonlySet<number>;
  /** Groups that moved by load lately. */
  readonly cooling: ReadonlySet<number>;
}

/** The moves that a sweep wants. */
export interface SweepPlan {
  readonly moves: readonly PlannedMove[];
  /** Why nothing moves, or why fewer replicas move; otherwise empty. */
  readonly remark: string;
  readonly placement: NonNullable<SweepReport['placement']>;
}

/**
 * Plans the next moves: those of `planReplicaMoves` or, if all groups are at rest, moves of busy groups off the node
 * that writes the most. Deterministic.
 */
export function planSweep(findings: SweepFindings, settings: RebalanceSettings): SweepPlan {
  const { loads, rates, cooling } = findings;
  const pressure = backPressureOf(loads, settings);
  const input = replicaPlanInput(findings, pressure?.movingMax ?? settings.rebalanceMovesMax);
  const writes = new Map([...rates].map(([group, rate]) => [group, rate.writes]));
  const needed = planReplicaMoves(input);
  const moves = needed.length > 0 ? needed : planReplicaLoad({ ...input, writes, cooling }, loadThresholdsOf(settings));
  if (moves.length === 0) return withoutMoves(findings, input);
  return { moves, remark: pressure?.remark ?? '', placement: 'moving' };
}

/** Plans only the replicas that groups lack. */
export function planVacancies(findings: SweepFindings): SweepPlan {
  const input = replicaPlanInput({ ...findings, dead: new Set() }, Infinity);
  const moves = planReplicaMoves(input).filter(({ from }) => from === undefined);
  return { moves, remark: moves.length > 0 ? '' : 'no group can get a further replica', placement: 'moving' };
}

/** Explains why nothing moves. */
function withoutMoves({ state, leaving }: SweepFindings, input: ReplicaPlanInput): SweepPlan {
  const { topology, targets, splits } = state;
  const plan = (placement: SweepPlan['placement'], remark: string): SweepPlan => ({ moves: [], placement, remark });
  const moving = [...targets.values()].filter((target) => isOnItsWay(input, target)).map(({ group }) => group);
  if (moving.length > 0) return plan('moving', `the groups that move now have to arrive first: ${moving.join(', ')}`);
  const servers = nodesInState(topology, 'joining', 'active', 'draining').filter(({ voter }) => voter);
  const away = servers.map(({ id }) => id).filter((id) => !input.reachable.has(id));
  const due = away.filter((node) => leaving.has(node));
  if (due.length > 0) return plan('moving', `node ${due.join(', ')} is unreachable, and will soon be replaced`);
  const obstacles = placementObstacles(input);
  if (obstacles.length > 0) return plan('blocked', obstacles.join('; '));
  const splitting = splits.map(({ parent }) => parent);
  if (splitting.length > 0) return plan('moving', `the split of group ${splitting.join(', ')} has to end first`);
  const draining = nodesInState(topology, 'draining').map(({ id }) => id);
  if (draining.length > 0) return plan('moving', `node ${draining.join(', ')} has to leave first`);
  const counts = servers
    .filter(({ id, state: own, addresses }) => own === 'active' && addresses.length > 0 && !away.includes(id))
    .map(({ id }) => dataGroups(state).filter((group) => targets.get(group)?.voters.includes(id)).length);
  const isEven = Math.max(...counts) - Math.min(...counts) <= 1;
  const remark = isEven ? 'placement is even' : 'placement is as even as memory and failure domains allow';
  return plan(
    'settled',
    away.length === 0 ? remark : `node ${away.join(', ')} is unreachable and holds nothing; without it, ${remark}`,
  );
}

function replicaPlanInput(findings: SweepFindings, movingMax: number): ReplicaPlanInput {
  const { state, loads, leaders, dead, provisional } = findings;
  return { ...inputOfLoads(state, loads), dead, provisional, leaders, sizes: sizesOf(loads), movingMax };
}

function sizesOf(loads: readonly NodeLoad[]): Map<number, number> {
  const sizes = new Map<number, number>();
  for (const { groups } of loads) {
    for (const { group, bytes } of groups) sizes.set(group, Math.max(bytes, sizes.get(group) ?? 0));
  }
  return sizes;
}

/** The requests per second that each data group's leader serves. */
export function leaderLoads(rates: ReadonlyMap<number, GroupRates>): Map<number, number> {
  return new Map(
    [...rates]
      .filter(([group]) => group !== METADATA_GROUP)
      .map(([group, { writes, reads }]) => [group, writes + reads]),
  );
}
