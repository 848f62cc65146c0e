import type { ListedIndex, Series } from '../store/series.js';

/**
 * Deletes each series that no time within the retention needs: a later series has a complete point from before the
 * limit. So after weeks of failures, the old series stays for the whole retention. Call it only when the newest point
 * is complete, and all its packs were read back.
 *
 * @param all Oldest first
 * @param limitMs The beginning of the retention
 * @returns The names of the deleted series
 */
export async function prune(all: readonly Series[], limitMs: number, signal: AbortSignal): Promise<string[]> {
  const isOld = ({ timeMs, modifiedMs }: ListedIndex): boolean => Math.max(timeMs, modifiedMs) < limitMs;
  const deleted: string[] = [];
  let isReplaced = false;
  for (const series of all.length > 1 ? all.toReversed() : []) {
    const indexes = await series.listIndexes(signal);
    if (!isReplaced) isReplaced = indexes.some((index) => index.kind === 'point' && isOld(index));
    else if (indexes.every(isOld) && (await deleteSeries(series, indexes, signal))) deleted.push(series.id.name);
  }
  return deleted;
}

/**
 * At any step, each point that is still listed has all that it needs. Resolves to whether it had any object of ours.
 */
async function deleteSeries(series: Series, indexes: readonly ListedIndex[], signal: AbortSignal): Promise<boolean> {
  const { store } = series.place;
  for (const { name } of indexes.toReversed()) await store.delete(series.indexPath(name), signal);
  const packs = await series.listPacks(signal);
  for (const { name } of packs) await store.delete(series.packPath(name), signal);
  return indexes.length + packs.length > 0;
}
