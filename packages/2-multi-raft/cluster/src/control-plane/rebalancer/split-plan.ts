import { sum } from '@flotilla/bytes/internal';
import {
  childrenOf,
  hasSpareHome,
  type KeyspaceRange,
  leavingHalf,
  nodesInState,
  parentOf,
  vshardCounts,
  vshardsOfGroup,
} from '@flotilla/routing/internal';
import { mostPreferred } from '../leaders/leader-preference.js';
import type { MetadataState } from '../metadata/metadata-state.js';
import { DISK_SPLIT_LEVEL, hasRoomForGroup, isAtRest, type Leaving, targetOf } from '../metadata/split-changes.js';
import { dataGroups } from '../placement/placement-plan.js';
import { evenCut, presentShares, weightOf } from './keyspace-cut.js';
import type { KeyspaceSurvey } from './keyspace-survey.js';
import type { GroupRates } from './load-rates.js';
import { factsOf, inputOfLoads, withShare } from './node-facts.js';
import { type GroupTotals, type NodeLoad, splitDiskBytesOn, totalsOn } from './node-load.js';

/** When groups are split automatically; 0 turns a rule off. */
export interface SplitThresholds {
  readonly splitBytes: number;
  /** The same for data on disk (default 0). */
  readonly splitDiskBytes?: number;
  readonly splitRequestsPerSecond: number;
  /** A group is not split by load if this leaves it one possible leader (default: none). */
  readonly leaderPreference?: readonly string[];
}

/** A split, and why: the group is too large, or too busy for one leader. */
export interface PlannedSplit {
  readonly group: number;
  /** The vShards that leave, ascending. */
  readonly vshards: readonly number[];
  /** The named keyspaces that leave, in a split without vShards. */
  readonly keyspaces?: KeyspaceRange;
  readonly reason: 'size' | 'load';
  /** Set if the voters must first copy the data on their disks. */
  readonly needsCopies?: true;
}

/** The input of `planSplit`. */
export interface SplitFindings extends SplitThresholds {
  readonly state: MetadataState;
  readonly loads: readonly NodeLoad[];
  /** Requests a second, by vShard. */
  readonly requests: readonly number[];
  /** By group, with the requests for its keyspaces (default: none). */
  readonly rates?: ReadonlyMap<number, GroupRates>;
  readonly keyspaces?: Pick<KeyspaceSurvey, 'sizes' | 'rates'> | undefined;
  /** Groups that moved or split lately. */
  readonly cooling: ReadonlySet<number>;
  /** Groups that elect a leader (default: none). */
  readonly leaderless?: ReadonlySet<number>;
  /** The bytes of a group by vShard; undefined: its replicas cannot tell. */
  readonly sizesOf: (group: number, bytes: number) => Promise<readonly number[] | undefined>;
}

/** A group is hot if it alone has this much more than one node's even share of all requests. */
const TOLERANCE = 0.2;
/** A split must take away at least this share of the group's requests, or of `splitBytes`. */
const RELIEF_MIN = 0.2;

/** The next split; undefined if none is due, or none would help. Equal findings give equal plans. */
export async function planSplit(findings: SplitFindings): Promise<PlannedSplit | undefined> {
  const { state, loads, cooling, leaderless } = findings;
  const groups = dataGroups(state);
  // Programs may rely on a single data group: it has one revision for all keys.
  if (groups.length < 2 || state.splits.length > 0 || !hasRoomForGroup(state)) return undefined;
  const isOnDisk = loads.some(({ splitsOnDisk }) => splitsOnDisk === true);
  if (isOnDisk && state.level < DISK_SPLIT_LEVEL) return undefined;
  for (const group of groups) {
    const { voters } = targetOf(state, group);
    const replicas = voters.map((node) => runningReplica(loads, node, group));
    const canSplit = replicas.every((replica) => replica?.canFork === true && replica.isShortOfMemory !== true);
    if (cooling.has(group) || leaderless?.has(group) === true || !isAtRest(state, group) || !canSplit) continue;
    const bytes = Math.min(...replicas.map((replica) => replica?.bytes ?? 0));
    const diskBytes = Math.min(...voters.map((node) => splitDiskBytesOn(loads, node, group)));
    const split = await splitOf(findings, group, bytes, diskBytes);
    if (split !== undefined) return needsCopies(loads, group, split) ? { ...split, needsCopies: true } : split;
  }
  return undefined;
}

/** Whether a split must be prepared before it begins. Named keyspaces are always in memory. */
export function needsCopies(loads: readonly NodeLoad[], group: number, { vshards }: Leaving): boolean {
  const isOnDisk = ({ splitsOnDisk, groups }: NodeLoad): boolean =>
    splitsOnDisk === true && groups.some((totals) => totals.group === group);
  return vshards.length > 0 && loads.some(isOnDisk);
}

/** What a node reports of its replica, unless that has stopped. A stopped one keeps its size, but cannot fork. */
export function runningReplica(loads: readonly NodeLoad[], node: number, group: number): GroupTotals | undefined {
  const stopped = loads.find((load) => load.node === node)?.stopped ?? [];
  return stopped.some((replica) => replica.group === group) ? undefined : totalsOn(loads, node, group);
}

/** Size comes before load, and vShards before keyspaces. */
async function splitOf(
  findings: SplitFindings,
  group: number,
  bytes: number,
  diskBytes: number,
): Promise<PlannedSplit | undefined> {
  const owned = vshardsOfGroup(findings.state.routing, group);
  const hasVshards = owned.length >= 2;
  return (
    (hasVshards ? await splitBySize(findings, group, owned, bytes) : undefined) ??
    (hasVshards ? await splitByDiskSize(findings, group, owned, diskBytes) : undefined) ??
    (await keyspacesBySize(findings, group, owned, bytes)) ??
    (hasVshards ? splitByLoad(findings, group, owned) : undefined) ??
    (await keyspacesByLoad(findings, group, owned))
  );
}

async function keyspacesBySize(
  { state, loads, splitBytes, keyspaces, sizesOf }: SplitFindings,
  group: number,
  owned: readonly number[],
  bytes: number,
): Promise<PlannedSplit | undefined> {
  if (keyspaces === undefined || splitBytes === 0 || bytes <= splitBytes) return undefined;
  const shares = presentShares(state.routing, group, await keyspaces.sizes(group, loads, RELIEF_MIN * splitBytes));
  const rest = shares.length === 0 || owned.length === 0 ? 0 : weightOfAll(owned, (await sizesOf(group, bytes)) ?? []);
  const cut = evenCut(shares, rest);
  if (cut === undefined || cut.relief < RELIEF_MIN * splitBytes) return undefined;
  return { group, vshards: [], keyspaces: cut.keyspaces, reason: 'size' };
}

async function keyspacesByLoad(
  findings: SplitFindings,
  group: number,
  owned: readonly number[],
): Promise<PlannedSplit | undefined> {
  const { state, loads, requests, keyspaces, splitRequestsPerSecond, rates = new Map<number, GroupRates>() } = findings;
  const rateOf = (each: GroupRates | undefined): number => (each === undefined ? 0 : each.writes + each.reads);
  const total = [...rates.values()].reduce((all, each) => all + rateOf(each), 0);
  if (keyspaces === undefined || !isHot(findings, rateOf(rates.get(group)), total)) return undefined;
  const shares = presentShares(state.routing, group, await keyspaces.rates(group, loads));
  const rest = weightOfAll(owned, requests);
  const [cut, rate] = [evenCut(shares, rest), rest + weightOf(shares)];
  if (cut === undefined || rate <= splitRequestsPerSecond || cut.relief < RELIEF_MIN * rate) return undefined;
  return hasOtherLeader(findings, group) ? { group, vshards: [], keyspaces: cut.keyspaces, reason: 'load' } : undefined;
}

/** @param total The requests a second of all groups */
function isHot({ state, loads, splitRequestsPerSecond }: SplitFindings, rate: number, total: number): boolean {
  if (splitRequestsPerSecond === 0 || rate <= splitRequestsPerSecond) return false;
  const servers = nodesInState(state.topology, 'active').filter(({ id }) => loads.some(({ node }) => node === id));
  return rate > ((1 + TOLERANCE) * total) / servers.length;
}

async function splitBySize(
  findings: SplitFindings,
  group: number,
  owned: readonly number[],
  bytes: number,
): Promise<PlannedSplit | undefined> {
  const { splitBytes, sizesOf } = findings;
  if (splitBytes === 0 || bytes <= splitBytes) return undefined;
  const sizes = await sizesOf(group, bytes);
  const vshards = leaving(owned, sizes ?? [], splitBytes);
  const helps =
    sizes === undefined
      ? !lastSplitMovedNothing(findings, group)
      : weightOfAll(vshards, sizes) >= RELIEF_MIN * splitBytes;
  return helps ? { group, vshards, reason: 'size' } : undefined;
}

async function splitByDiskSize(
  findings: SplitFindings,
  group: number,
  owned: readonly number[],
  folderBytes: number,
): Promise<PlannedSplit | undefined> {
  const { splitDiskBytes: splitBytes = 0, sizesOf } = findings;
  if (splitBytes === 0 || folderBytes <= splitBytes) return undefined;
  // Many engines keep their files as large as they were, so by its folder each half would be split again and again.
  const sizes = (await sizesOf(group, folderBytes)) ?? [];
  return await splitBySize(
    { ...findings, splitBytes, sizesOf: async () => sizes },
    group,
    owned,
    weightOfAll(owned, sizes),
  );
}

/** Whether the other half of the group's last split is nearly empty. Used if sizes by vShard are unknown. */
function lastSplitMovedNothing({ state: { routing }, loads, splitBytes }: SplitFindings, group: number): boolean {
  const other = childrenOf(routing, group).at(-1) ?? parentOf(routing, group);
  if (other === undefined || (vshardCounts(routing).get(other) ?? 0) < 2) return false;
  return loads.every(({ node }) => (totalsOn(loads, node, other)?.bytes ?? 0) < RELIEF_MIN * splitBytes);
}

function splitByLoad(findings: SplitFindings, group: number, owned: readonly number[]): PlannedSplit | undefined {
  const { requests, splitRequestsPerSecond } = findings;
  const rate = weightOfAll(owned, requests);
  if (!isHot(findings, rate, weightOfAll([...requests.keys()], requests))) return undefined;
  const vshards = leaving(owned, requests, splitRequestsPerSecond);
  const helps = weightOfAll(vshards, requests) >= RELIEF_MIN * rate && hasOtherLeader(findings, group);
  return helps ? { group, vshards, reason: 'load' } : undefined;
}

/** Whether one half could be led elsewhere: by another voter, or by a node that has room for it. */
function hasOtherLeader({ state, loads, leaderPreference = [] }: SplitFindings, group: number): boolean {
  const voters = state.routing.groups.get(group)?.voters ?? [];
  if (voters.length > 1) return mostPreferred(voters, leaderPreference, factsOf(loads).labels).length > 1;
  return hasSpareHome(withShare(inputOfLoads(state, loads), group, 0.5), group);
}

/**
 * Half of the weight leaves. A vShard cannot be divided, so one that outweighs the rest, or is above the threshold by
 * itself, stays alone: its group is then never split again.
 */
function leaving(owned: readonly number[], weights: readonly number[], threshold: number): number[] {
  const heaviest = Math.max(...owned.map((vshard) => weights[vshard] ?? 0));
  if (heaviest <= Math.min(threshold, weightOfAll(owned, weights) / 2)) return leavingHalf(owned, weights);
  const alone = owned.find((vshard) => weights[vshard] === heaviest);
  return owned.filter((vshard) => vshard !== alone);
}

function weightOfAll(vshards: readonly number[], weights: readonly number[]): number {
  return sum(vshards, (vshard) => weights[vshard] ?? 0);
}
