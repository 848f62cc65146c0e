import { isOfKey, isUnreadable } from '../format/backup-errors.js';
import type { Series } from '../store/series.js';
import type { FoundPoint } from './list-points.js';

/** The token keys and revocations of a point. */
export interface StoredAccess {
  readonly bytes: Uint8Array;
  /** The time of the point. */
  readonly timeMs: number;
  /** False if a later point could not be read, as one with another key. */
  readonly isNewest: boolean;
}

/**
 * Reads the access state of the last point that can be read. An old point must stay restorable when later ones are
 * damaged, or have a key that has replaced its own. Undefined if no point has the state.
 *
 * @param points Oldest first
 */
export async function newestStoredAccess(
  points: readonly FoundPoint[],
  signal: AbortSignal,
): Promise<StoredAccess | undefined> {
  const withOtherKey = new Set<Series>();
  for (const point of points.toReversed()) {
    const { series, name } = point.index;
    if (withOtherKey.has(series)) continue;
    try {
      const bytes = (await series.readIndex(name, signal)).point?.access;
      if (bytes !== undefined) return { bytes, timeMs: point.timeMs, isNewest: point === points.at(-1) };
    } catch (error) {
      if (isOfKey(error)) withOtherKey.add(series);
      else if (!isUnreadable(error)) throw error;
    }
  }
  return undefined;
}
