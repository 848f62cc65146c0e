import {
  blockedRemovals,
  membersWithoutSpace,
  METADATA_GROUP,
  nodesInState,
  placementObstacles,
  type PlannedMove,
  type PlanScope,
  ReplicaPlan,
  type ReplicaPlanInput,
} from '@flotilla/routing/internal';
import type { NodeReport } from '@flotilla/wire/internal';
import type { MetadataState } from '../metadata/metadata-state.js';
import { dataGroups } from '../placement/placement-plan.js';
import { eachOf } from './each-of.js';
import type { GroupRates } from './load-rates.js';
import { fileBytesOf, inputOfLoads } from './node-facts.js';
import type { NodeLoad } from './node-load.js';
import type { Troubles } from './node-troubles.js';
import { backPressureOf, loadThresholdsOf, type RebalanceSettings } from './rebalance-settings.js';
import { factorForRepair } from './repair-factor.js';
import type { TroubledReplicas } from './replica-troubles.js';
import type { SweepReport } from './sweep-report.js';

/** The input of `planSweep`. */
export interface SweepFindings extends Omit<Troubles, 'dying'>, TroubledReplicas {
  readonly state: MetadataState;
  /** The loads of the nodes that answered and can write. The others keep their replicas and get none. */
  readonly loads: readonly NodeLoad[];
  readonly rates: ReadonlyMap<number, GroupRates>;
  readonly leaders: ReadonlyMap<number, number>;
  /** The bytes of each group. */
  readonly sizes: ReadonlyMap<number, number>;
  /** Groups that have a quorum, and no leader. */
  readonly leaderless: ReadonlySet<number>;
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
  readonly blockedRemovals?: NodeReport['blockedRemovals'];
  readonly membersWithoutSpace: NonNullable<NodeReport['membersWithoutSpace']>;
}

/** Makes the one plan from which all moves come: see `planReplicaMoves`. Busy replicas move last. Deterministic. */
export function planSweep(findings: SweepFindings, settings: RebalanceSettings, scope: PlanScope): SweepPlan {
  const pressure = backPressureOf(findings.loads, settings);
  const movingMax = pressure?.movingMax ?? settings.rebalanceMovesMax;
  const input = replicaPlanInput(findings, movingMax * factorForRepair(findings, settings));
  const plan = new ReplicaPlan(input);
  const moves = plan.moves(scope, loadThresholdsOf(settings));
  const shortages = { membersWithoutSpace: membersWithoutSpace(input, moves) };
  if (moves.length > 0) return { ...shortages, moves, remark: pressure?.remark ?? '', placement: 'moving' };
  const idle = withoutMoves(findings, input, plan);
  return { ...idle, ...shortages, remark: [...troubleRemarks(findings), idle.remark].join('; ') };
}

/** Without these, an operator would be told to start a server that runs, or that all is well while one stays empty. */
function troubleRemarks({ state, unwritable, unsteady, unreliable, barred }: SweepFindings): string[] {
  const about = (nodes: ReadonlySet<number>, text: string): string[] => {
    const members = nodesInState(state.topology, 'joining', 'active', 'draining').flatMap(({ id }) =>
      nodes.has(id) ? id : [],
    );
    return members.length === 0 ? [] : [`${eachOf(members)} ${text}`];
  };
  return [
    ...about(unwritable, 'has a disk that is full or hangs, and so counts as unreachable'),
    ...about(unsteady, 'comes and goes, and so gets no replicas for balance'),
    ...about(unreliable, 'has had a replica fail, and so gets none for balance'),
    ...(barred.size === 0
      ? []
      : [`a failed copy is tried again after a pause: group ${[...barred.keys()].join(', ')}`]),
  ];
}

type IdlePlan = Omit<SweepPlan, 'membersWithoutSpace'>;

/** Explains why nothing moves. */
function withoutMoves(findings: SweepFindings, input: ReplicaPlanInput, replicas: ReplicaPlan): IdlePlan {
  const moving = [...replicas.moving];
  const { state, leaving, stopped } = findings;
  const { topology, targets, splits } = state;
  const plan = (placement: SweepPlan['placement'], remark: string): IdlePlan => ({ moves: [], placement, remark });
  if (moving.length > 0) return plan('moving', `the groups that move now have to arrive first: ${moving.join(', ')}`);
  const healing = new Set(
    [...stopped.values()].flatMap((nodes) => [...nodes.keys()].filter((id) => nodes.get(id) === 'healing')),
  );
  if (healing.size > 0) return plan('moving', `${eachOf([...healing])} tries to reopen a replica that has stopped`);
  const servers = nodesInState(topology, 'joining', 'active', 'draining').filter(({ voter }) => voter);
  const away = servers.map(({ id }) => id).filter((id) => !input.reachable.has(id));
  const due = away.filter((node) => leaving.has(node));
  if (due.length > 0) return plan('moving', `${eachOf(due)} is unreachable, and will soon be replaced`);
  const obstacles = placementObstacles(input);
  if (obstacles.length > 0)
    return { ...plan('blocked', obstacles.join('; ')), blockedRemovals: blockedRemovals(input) };
  const splitting = splits.map(({ parent }) => parent);
  if (splitting.length > 0) return plan('moving', `the split of group ${splitting.join(', ')} has to end first`);
  const draining = nodesInState(topology, 'draining').map(({ id }) => id);
  if (draining.length > 0) return plan('moving', `${eachOf(draining)} has to leave first`);
  const counts = servers
    .filter(({ id, state: own, addresses }) => own === 'active' && addresses.length > 0 && !away.includes(id))
    .filter(({ id }) => input.avoided?.has(id) !== true)
    .map(({ id }) => dataGroups(state).filter((group) => targets.get(group)?.voters.includes(id)).length);
  const remark = evennessText(findings, counts, replicas);
  return plan(
    'settled',
    away.length === 0 ? remark : `${eachOf(away)} is unreachable and holds nothing; without it, ${remark}`,
  );
}

/** @param counts The number of replicas on each server */
function evennessText({ state, loads }: SweepFindings, counts: readonly number[], plan: ReplicaPlan): string {
  const hasFiles = [...fileBytesOf(state, loads).values()].some((bytes) => bytes > 0);
  if (Math.max(...counts) - Math.min(...counts) <= 1 && plan.hasEvenFiles) return 'placement is even';
  return `placement is as even as ${hasFiles ? 'the sizes of the groups, ' : ''}memory and failure domains allow`;
}

function replicaPlanInput(findings: SweepFindings, movingMax: number): ReplicaPlanInput {
  const { state, loads, rates, leaders, leaderless, dead, absent, stopped, provisional, cooling } = findings;
  return {
    ...inputOfLoads(state, loads),
    dead,
    restless: findings.restless,
    absent,
    stopped,
    barred: findings.barred,
    provisional,
    avoided: new Set([...findings.unreliable, ...findings.unsteady, ...state.cordons.keys()]),
    replacements: state.replacements,
    leaders,
    leaderless,
    sizes: findings.sizes,
    fileBytes: fileBytesOf(state, loads),
    writes: new Map([...rates].map(([group, { writes }]) => [group, writes])),
    cooling,
    movingMax,
  };
}

/** The bytes of each group's largest replica, in memory or on disk. */
export function sizesOf(loads: readonly NodeLoad[]): Map<number, number> {
  const sizes = new Map<number, number>();
  for (const { groups, disk } of loads) {
    for (const { group, bytes } of groups) {
      sizes.set(group, Math.max(bytes, disk?.groupBytes.get(group) ?? 0, sizes.get(group) ?? 0));
    }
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
