import { invalidArgument, notReady } from '@flotilla/errors/internal';
import { type GroupPlacement, METADATA_GROUP, type RoutingTable, type Split, VSHARD_COUNT } from '@flotilla/routing';
import { vshardCounts, withChild, withSplitRouted } from '@flotilla/routing/internal';
import type { Changed } from './metadata-changes.js';
import type { SplitEntry } from './metadata-entry.js';
import { APPLIED } from './metadata-result.js';
import type { MetadataState, PendingSplit } from './metadata-state.js';
import { repairOf } from './repair-changes.js';

/** Splits that may be pending at one time. Each holds a second copy of the leaving data in memory. */
const PENDING_SPLITS_MAX = 4;
/** As many as there can be without splits between keyspaces. Clients and servers are made for that number. */
const DATA_GROUPS_MAX = VSHARD_COUNT;

export const DISK_SPLIT_LEVEL = 12;

/** What leaves a group. */
export type Leaving = Omit<Split, 'child'>;

/** The entry that begins a split. */
export function splitEntry(parent: number, { vshards, keyspaces }: Leaving): SplitEntry {
  return keyspaces === undefined
    ? { kind: 'split-begin', parent, vshards }
    : { kind: 'split-keyspaces', parent, keyspaces };
}

/** Applies a step. Repeating one of the last two changes nothing. @throws {FlotillaError} as `checkSplit` */
export function applySplitEntry(state: MetadataState, entry: SplitEntry): Changed {
  if (entry.kind === 'split-begin') return begin(state, entry.parent, { vshards: entry.vshards });
  if (entry.kind === 'split-keyspaces') return begin(state, entry.parent, { vshards: [], keyspaces: entry.keyspaces });
  const split = state.splits.find(({ child }) => child === entry.child);
  if (split === undefined) return { state, result: APPLIED };
  return { state: entry.kind === 'split-route' ? route(state, split) : end(state, split), result: APPLIED };
}

function begin(state: MetadataState, parent: number, leaving: Leaving): Changed {
  checkSplit(state, parent, leaving);
  const child = nextChild(state);
  const routing = withChild(state.routing, parent, child);
  const { confIndex, voters, learners } = targetOf(state, parent);
  const target = { group: child, incarnation: parent, confIndex, voters, learners };
  const targets = new Map(state.targets).set(child, target);
  const splits = [...state.splits, { parent, child, ...leaving }];
  return { state: { ...state, routing, targets, splits }, result: { node: child, value: APPLIED.value } };
}

/** The id of the group that the next split makes. */
export function nextChild({ routing }: MetadataState): number {
  return Math.max(...routing.groups.keys()) + 1;
}

function route(state: MetadataState, split: PendingSplit): MetadataState {
  return isRouted(state, split) ? state : { ...state, routing: withSplitRouted(state.routing, split) };
}

/** Raises the routing version, so that other nodes pull the change. */
function end(state: MetadataState, split: PendingSplit): MetadataState {
  if (!isRouted(state, split)) return state;
  const routing = { ...state.routing, version: state.routing.version + 1 };
  return { ...state, routing, splits: state.splits.filter((other) => other !== split) };
}

/** @throws {FlotillaError} InvalidArgument if the split is impossible, NotReady if it must wait */
export function checkSplit(state: MetadataState, parent: number, { vshards, keyspaces }: Leaving): void {
  const target = targetOf(state, parent);
  if (state.hasDatabases) checkSplitsOnDisk(state);
  if (isSplitting(state, parent)) throw notReady(`group ${parent} is already being split`);
  if (keyspaces === undefined) checkVshards(state.routing, parent, vshards);
  if (!hasRoomForGroup(state))
    throw invalidArgument(
      'group',
      `group ${parent} cannot be split: a cluster has at most ${DATA_GROUPS_MAX} data groups`,
    );
  if (!isAtRest(state, target.group)) throw notReady(`group ${parent} is moving; it can be split when it has arrived`);
  if (state.splits.length >= PENDING_SPLITS_MAX) throw notReady(`${PENDING_SPLITS_MAX} splits are already under way`);
}

/** @throws {FlotillaError} InvalidArgument unless the cluster level lets groups on disk split */
export function checkSplitsOnDisk({ level }: MetadataState): void {
  if (level < DISK_SPLIT_LEVEL)
    throw invalidArgument('group', `a group on disk can be split from cluster level ${DISK_SPLIT_LEVEL} on`);
}

export function hasRoomForGroup({ routing }: MetadataState): boolean {
  // Group 0 is among them.
  return routing.groups.size <= DATA_GROUPS_MAX;
}

function checkVshards(routing: RoutingTable, parent: number, vshards: readonly number[]): void {
  const owned = vshardCounts(routing).get(parent) ?? 0;
  if (owned < 2)
    throw invalidArgument('group', `group ${parent} cannot be split: it needs 2 vShards, and has ${owned}`);
  for (const [at, vshard] of vshards.entries()) {
    if (routing.vshards[vshard] !== parent)
      throw invalidArgument('vshards', `group ${parent} does not own vShard ${vshard}`);
    if (vshard <= (vshards[at - 1] ?? -1)) throw invalidArgument('vshards', 'vshards must be ascending');
  }
  if (vshards.length === 0 || vshards.length === owned) {
    throw invalidArgument('vshards', `1 to ${owned - 1} vShards may leave group ${parent}, got ${vshards.length}`);
  }
}

/** The target of a data group. @throws {FlotillaError} InvalidArgument if there is no such group */
export function targetOf(state: MetadataState, group: number): GroupPlacement {
  const target = state.targets.get(group);
  if (target !== undefined && group !== METADATA_GROUP) return target;
  throw invalidArgument('group', `group must be the id of a data group, got ${String(group)}`);
}

/** Whether a data group has no pending split or repair, and no leaving voter. */
export function isAtRest(state: MetadataState, group: number): boolean {
  const wanted = targetOf(state, group).voters;
  const voters = state.routing.groups.get(group)?.voters ?? [];
  const isPending = isSplitting(state, group) || repairOf(state, group) !== undefined;
  return !isPending && voters.every((voter) => wanted.includes(voter));
}

/** Whether a group is parent or child in a pending split. Its members stay: the child starts on the parent's voters. */
export function isSplitting({ splits }: MetadataState, group: number): boolean {
  return splits.some(({ parent, child }) => parent === group || child === group);
}

export function isRouted({ routing }: MetadataState, { child }: Pick<Split, 'child'>): boolean {
  return vshardCounts(routing).has(child) || routing.keyspaces?.some((move) => move.child === child) === true;
}
