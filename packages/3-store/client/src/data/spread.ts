import { isFlotillaError } from '@flotilla/errors';
import { GROUP_WIDE_VSHARD, groupOfKeyspace, type KeyRange, vshardOfRange } from '@flotilla/protocol/internal';
import { lineageOf } from '@flotilla/routing/internal';
import type { ClusterView } from '../cluster-view/cluster-view.js';
import type { Destination } from './destination.js';

/** The destinations of a range: a single one, or every group. */
export interface Spread {
  readonly destinations: readonly Destination[];
  /** Whether one destination holds the whole range. */
  readonly single: boolean;
}

/** The destinations that hold the keys of a range. */
export function spreadOf(view: ClusterView, keyspace: number, range: KeyRange): Spread {
  const pinned = groupOfKeyspace(keyspace);
  if (pinned !== undefined) return { destinations: [{ vshard: GROUP_WIDE_VSHARD, group: pinned }], single: true };
  const vshard = vshardOfRange(range);
  if (vshard !== undefined) return { destinations: [{ vshard, group: 0 }], single: true };
  const destinations = view.dataGroups().map((group) => wholeGroup(view, group));
  return { destinations, single: destinations.length === 1 };
}

/** All vShards that a group owns, as far as the client knows. */
export function wholeGroup(view: ClusterView, group: number): Destination {
  return { vshard: GROUP_WIDE_VSHARD, group, splits: view.childrenOf(group).length };
}

/** The groups that have taken vShards from `to` since it was chosen, and their descendants. */
export function splitOff(view: ClusterView, to: Pick<Destination, 'group' | 'splits'>): Destination[] {
  if (to.splits === undefined) return [];
  const children = view.childrenOf(to.group).slice(to.splits);
  return children.flatMap((group) => [wholeGroup(view, group), ...splitOff(view, { group, splits: 0 })]);
}

/**
 * Makes a call for each destination. If a group turns out to be split, the call is made again for each of its parts.
 * So every vShard is served exactly once.
 *
 * @param gather Waits for the calls
 */
export async function acrossSplits<T>(
  view: ClusterView,
  destinations: readonly Destination[],
  call: (to: Destination) => Promise<T>,
  gather: (calls: Promise<T[]>[]) => Promise<T[][]> = (calls) => Promise.all(calls),
): Promise<T[]> {
  const calls = destinations.map(async (to) => {
    try {
      return [await call(to)];
    } catch (error) {
      const children = isFlotillaError(error, 'WrongOwner') ? splitOff(view, to) : [];
      if (children.length === 0) throw error;
      return acrossSplits(view, [wholeGroup(view, to.group), ...children], call, gather);
    }
  });
  return (await gather(calls)).flat();
}

/**
 * The revision that a cursor has for a destination. A child continues the revisions of its parent, so a cursor from
 * before a split holds for both.
 *
 * @param group 0 for one vShard or keyspace
 */
export function positionOf(
  view: ClusterView,
  positions: ReadonlyMap<number, number>,
  group: number,
): number | undefined {
  // The cursor of one vShard or keyspace has one position, whichever group had it then.
  if (group === 0) return [...positions.values()][0];
  const lineage = view.routing === undefined ? [group] : lineageOf(view.routing, group);
  return positions.get(lineage.find((ancestor) => positions.has(ancestor)) ?? group);
}
