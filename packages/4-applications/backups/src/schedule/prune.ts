import type { ListedIndex, Series } from '../store/series.js';

export interface ListedSeries {
  readonly series: Series;
  readonly indexes: readonly ListedIndex[];
}

export interface Pruning {
  /** The newest complete point. Delete nothing before it has been found to be whole. */
  readonly lastGood: ListedSeries & { readonly point: ListedIndex };
  /** The oldest first, since a retention lock frees those first. */
  readonly outdated: readonly ListedSeries[];
}

/**
 * Finds the series that no time within the retention needs: a later series has a complete point from before the limit.
 * So after weeks of failures, the old series stays for the whole retention. Undefined if there is no such series.
 *
 * @param all Oldest first
 * @param limitMs The beginning of the retention
 */
export async function planPruning(
  all: readonly Series[],
  limitMs: number,
  signal: AbortSignal,
): Promise<Pruning | undefined> {
  const isOld = ({ timeMs, modifiedMs }: ListedIndex): boolean => Math.max(timeMs, modifiedMs) < limitMs;
  const outdated: ListedSeries[] = [];
  let lastGood: Pruning['lastGood'] | undefined;
  let isReplaced = false;
  for (const series of all.length > 1 ? all.toReversed() : []) {
    const indexes = await series.listIndexes(signal);
    if (isReplaced && indexes.every(isOld)) outdated.unshift({ series, indexes });
    const points = indexes.filter(({ kind }) => kind === 'point');
    const point = points.at(-1);
    lastGood ??= point && { series, indexes, point };
    isReplaced ||= points.some(isOld);
  }
  return lastGood === undefined || outdated.length === 0 ? undefined : { lastGood, outdated };
}

/**
 * At any step, each point that is still listed has all that it needs. Resolves to whether it had any object of ours.
 */
export async function deleteSeries({ series, indexes }: ListedSeries, signal: AbortSignal): Promise<boolean> {
  const { store } = series.place;
  for (const { name } of indexes.toReversed()) await store.delete(series.indexPath(name), signal);
  const packs = await series.listPacks(signal);
  for (const { name } of packs) await store.delete(series.packPath(name), signal);
  return indexes.length + packs.length > 0;
}
