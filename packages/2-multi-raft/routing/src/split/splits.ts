import { type RoutingTable, vshardCounts, withGroupCreated } from '../routing-table/routing-table.js';
import { type KeyspaceRange, withMove } from './keyspace-moves.js';

/** The vShards or the named keyspaces that a group gives to a new group, its child. */
export interface Split {
  readonly child: number;
  /** Ascending. Empty in a split between keyspaces. */
  readonly vshards: readonly number[];
  /** Only for the key-value store. */
  readonly keyspaces?: KeyspaceRange;
}

/**
 * The group from which a group was split; undefined if it was founded with the cluster. The table stores the parent as
 * the child's incarnation, so every release can read it. A child's id is higher than its parent's.
 */
export function parentOf(table: RoutingTable, group: number): number | undefined {
  const parent = table.groups.get(group)?.incarnation ?? 0;
  return parent > 0 && parent < group ? parent : undefined;
}

/** A group, its parent, and so on back to a group that was founded with the cluster. */
export function lineageOf(table: RoutingTable, group: number): number[] {
  const parent = parentOf(table, group);
  return parent === undefined ? [group] : [group, ...lineageOf(table, parent)];
}

const families = new WeakMap<RoutingTable, ReadonlyMap<number | undefined, number[]>>();

/** The groups that were split from a group and own their vShards, oldest first. */
export function childrenOf(table: RoutingTable, group: number): number[] {
  let byParent = families.get(table);
  if (byParent === undefined) {
    const owners = [...vshardCounts(table).keys()].sort((a, b) => a - b);
    families.set(table, (byParent = Map.groupBy(owners, (child) => parentOf(table, child))));
  }
  return byParent.get(group)?.slice() ?? [];
}

/** The groups that own vShards or keyspaces, ascending. The child of a split joins them when it is routed. */
export function routedGroups(table: RoutingTable): number[] {
  return [...vshardCounts(table).keys(), ...(table.keyspaces ?? []).map(({ child }) => child)].sort((a, b) => a - b);
}

/** Like `childrenOf`, with the groups that have taken keyspaces. */
export function offspringOf(table: RoutingTable, group: number): number[] {
  const moves = table.keyspaces?.filter(({ child }) => parentOf(table, child) === group) ?? [];
  return [...childrenOf(table, group), ...moves.map(({ child }) => child)].sort((a, b) => a - b);
}

/** Adds a child on the voters of its parent. It owns no vShard until `withSplitRouted`. */
export function withChild(table: RoutingTable, parent: number, child: number): RoutingTable {
  const voters = table.groups.get(parent)?.voters ?? [];
  return withGroupCreated(table, { group: child, incarnation: parent, confIndex: 0, voters, learners: [] });
}

/** Gives a child its vShards or keyspaces. */
export function withSplitRouted(table: RoutingTable, { child, vshards, keyspaces }: Split): RoutingTable {
  const version = table.version + 1;
  if (keyspaces !== undefined) {
    const move = { parent: parentOf(table, child) ?? 0, child, ...keyspaces };
    return { ...table, version, keyspaces: withMove(table.keyspaces, move) };
  }
  const owners = [...table.vshards];
  for (const vshard of vshards) owners[vshard] = child;
  return { ...table, version, vshards: owners };
}

/**
 * The vShards that leave when a group is halved, ascending. Both halves get about the same number of requests; vShards
 * without requests even out the sizes. The busiest vShard stays, because those that leave pause for a moment.
 *
 * @param requests Requests by vShard, in any unit
 */
export function leavingHalf(vshards: readonly number[], requests: readonly number[]): number[] {
  const loadOf = (vshard: number): number => requests[vshard] ?? 0;
  const staying = { load: 0, vshards: [] as number[] };
  const leaving = { load: 0, vshards: [] as number[] };
  for (const vshard of vshards.toSorted((a, b) => loadOf(b) - loadOf(a) || a - b)) {
    const load = loadOf(vshard);
    const leaves = load > 0 ? leaving.load < staying.load : leaving.vshards.length < staying.vshards.length;
    const half = leaves ? leaving : staying;
    half.load += load;
    half.vshards.push(vshard);
  }
  return leaving.vshards.sort((a, b) => a - b);
}
