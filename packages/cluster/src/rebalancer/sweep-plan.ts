import {
  isOnItsWay,
  METADATA_GROUP,
  type PlannedMove,
  planReplicaLoad,
  planReplicaMoves,
  type ReplicaPlanInput,
} from '@flotilla/routing';
import type { MetadataState } from '../metadata/metadata-state.js';
import type { GroupRates } from './load-rates.js';
import type { NodeLoad } from './node-load.js';

/** What a sweep found. */
export interface SweepFindings {
  readonly state: MetadataState;
  /** Of the nodes that answered. A node that did not keeps its replicas and gets none. */
  readonly loads: readonly NodeLoad[];
  readonly rates: ReadonlyMap<number, GroupRates>;
  readonly leaders: ReadonlyMap<number, number>;
  /** Nodes whose replicas get other homes. */
  readonly dead: ReadonlySet<number>;
  /** Groups that moved by load lately. */
  readonly cooling: ReadonlySet<number>;
}

/** What a sweep comes to. */
export interface SweepPlan {
  readonly moves: readonly PlannedMove[];
  /** Why nothing moves, or what holds moves back; empty: nothing does. */
  readonly remark: string;
}

/** Groups that are on their way to their targets at one time: what moves competes with what is served. */
const MOVING_GROUPS_MAX = 4;
/**
 * Above this part of a processor a node is busy. Then one group moves at a time: copies cost something, and may be what
 * relieves the node.
 */
const CPU_MAX = 0.8;

/**
 * Which replicas move now. First those that heal a group, then those that spread over failure domains, then those that
 * even out how many replicas the nodes hold, and at last, if all groups are at rest, busy ones off the node that writes
 * the most. Equal findings give equal plans.
 */
export function planSweep(findings: SweepFindings): SweepPlan {
  const { state, loads, rates, cooling } = findings;
  const busy = loads.filter(({ cpu }) => cpu > CPU_MAX).map(({ node }) => node);
  const input = replicaPlanInput(findings, busy.length > 0 ? 1 : MOVING_GROUPS_MAX);
  const moves = planReplicaMoves(input);
  const remark =
    busy.length === 0
      ? ''
      : `node ${busy.join(', ')} uses more than ${CPU_MAX * 100} % of its processor, so one group moves at a time`;
  if (moves.length > 0) return { moves, remark };
  const writes = new Map([...rates].map(([group, rate]) => [group, rate.writes]));
  const byLoad = planReplicaLoad({ ...input, writes, cooling });
  if (byLoad.length > 0) return { moves: byLoad, remark };
  const isMoving = [...state.targets.values()].some((target) => isOnItsWay(input, target));
  return { moves: [], remark: isMoving ? 'the groups that move now have to arrive first' : 'placement is even' };
}

/** What a plan of replicas reads. */
export function replicaPlanInput(
  { state, loads, leaders, dead }: Omit<SweepFindings, 'rates' | 'cooling'>,
  movingMax: number,
): ReplicaPlanInput {
  return {
    topology: state.topology,
    targets: state.targets,
    table: state.routing,
    replicationFactor: state.replicationFactor,
    reachable: new Set(loads.map(({ node }) => node)),
    dead,
    domains: new Map(loads.flatMap(({ node, labels }) => (labels.length === 0 ? [] : [[node, labels.join(',')]]))),
    leaders,
    sizes: sizesOf(loads),
    movingMax,
  };
}

function sizesOf(loads: readonly NodeLoad[]): Map<number, number> {
  const sizes = new Map<number, number>();
  for (const { groups } of loads) {
    for (const { group, bytes } of groups) sizes.set(group, Math.max(bytes, sizes.get(group) ?? 0));
  }
  return sizes;
}

/** What each data group asks of its leader: requests a second. */
export function leaderLoads(rates: ReadonlyMap<number, GroupRates>): Map<number, number> {
  return new Map(
    [...rates]
      .filter(([group]) => group !== METADATA_GROUP)
      .map(([group, { writes, reads }]) => [group, writes + reads]),
  );
}
