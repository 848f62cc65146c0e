import type { ClusterTopology } from '@flotilla/routing';
import { SERVING_LEVEL } from '@flotilla/wire/internal';

/**
 * The cluster level of this build. Raise it by one when a release needs log entries, formats or requests that the
 * previous release cannot read, and ask `mayUse` before such a thing is written.
 */
export const CLUSTER_LEVEL = 12;

/** The cluster level that the members support. */
export interface LevelSupport {
  /** The highest level that all of them understand. */
  readonly level: number;
  /** Members that do not understand the level that was asked about, or are not connected; ascending. */
  readonly heldBackBy: readonly number[];
}

/**
 * The highest level up to `wanted` that every member understands. A voter that is not connected might run the previous
 * release, so it holds the level back. A node that never votes counts only while it is connected.
 *
 * @param understoodBy The level that a connected node named in its hello; undefined: it is not connected
 */
export function levelSupport(
  topology: ClusterTopology,
  wanted: number,
  understoodBy: (node: number) => number | undefined,
): LevelSupport {
  let level = wanted;
  const heldBackBy: number[] = [];
  for (const { id, state, voter } of topology.nodes.values()) {
    if (state === 'decommissioned') continue;
    const understood = understoodBy(id) ?? (voter ? SERVING_LEVEL : wanted);
    if (understood >= wanted) continue;
    level = Math.min(level, understood);
    heldBackBy.push(id);
  }
  return { level, heldBackBy };
}
