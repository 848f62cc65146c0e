import { leavingHalf, vshardsOfGroup } from '@flotilla/routing';
import { dataGroups } from '../membership/placement-step.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { isAtRest, targetOf } from '../metadata/split-changes.js';
import { type NodeLoad, totalsOn } from './node-load.js';

/** When groups are split automatically; 0 turns a rule off. */
export interface SplitThresholds {
  readonly splitBytes: number;
  readonly splitRequestsPerSecond: number;
}

/** A split, and why: the group is too large, or too busy for one leader. */
export interface PlannedSplit {
  readonly group: number;
  /** The vShards that leave, ascending. */
  readonly vshards: readonly number[];
  readonly reason: 'size' | 'load';
}

/** What a plan of splits reads. */
export interface SplitFindings extends SplitThresholds {
  readonly state: MetadataState;
  readonly loads: readonly NodeLoad[];
  /** Requests a second, by vShard. */
  readonly requests: readonly number[];
  /** Groups that moved or split lately. */
  readonly cooling: ReadonlySet<number>;
}

/** A group is hot if it alone has this much more than one node's even share of all requests. */
const TOLERANCE = 0.2;
/** A split by load must take at least this share of the group's requests away. */
const RELIEF_MIN = 0.2;

/** The next split; undefined if none is due. Equal findings give equal plans. */
export function planSplit(findings: SplitFindings): PlannedSplit | undefined {
  const { state, loads, cooling } = findings;
  const groups = dataGroups(state);
  // Programs may rely on a single data group: it has one revision for all keys.
  if (groups.length < 2 || state.splits.length > 0) return undefined;
  for (const group of groups) {
    const split = cooling.has(group) || !isAtRest(state, group) ? undefined : splitOf(findings, group);
    if (split === undefined) continue;
    const replicas = targetOf(state, group).voters.map((node) => totalsOn(loads, node, group));
    if (replicas.every((replica) => replica?.canFork === true && replica.isShortOfMemory !== true)) return split;
  }
  return undefined;
}

function splitOf(findings: SplitFindings, group: number): PlannedSplit | undefined {
  const { state, loads, requests, splitBytes, splitRequestsPerSecond } = findings;
  const owned = vshardsOfGroup(state.routing, group);
  if (owned.length < 2) return undefined;
  const isLarge = (node: number): boolean => (totalsOn(loads, node, group)?.bytes ?? 0) > splitBytes;
  if (splitBytes > 0 && targetOf(state, group).voters.every(isLarge)) {
    return { group, vshards: leavingHalf(owned, []), reason: 'size' };
  }
  const rateOf = (some: readonly number[]): number => some.reduce((sum, vshard) => sum + (requests[vshard] ?? 0), 0);
  const rate = rateOf(owned);
  if (splitRequestsPerSecond === 0 || rate <= splitRequestsPerSecond) return undefined;
  const nodes = loads.filter(({ node }) => state.topology.nodes.get(node)?.voter === true).length;
  const isHot = rate > ((1 + TOLERANCE) * rateOf([...requests.keys()])) / nodes;
  const vshards = leavingHalf(owned, requests);
  return isHot && rateOf(vshards) >= RELIEF_MIN * rate ? { group, vshards, reason: 'load' } : undefined;
}
