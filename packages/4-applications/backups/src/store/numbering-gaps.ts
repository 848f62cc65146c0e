// Indexes and packs are numbered without gaps. So names alone, without a key, show most losses.
import { packNumberOf } from '../format/object-names.js';
import type { StoredObject } from './object-store.js';
import type { ListedIndex, Series } from './series.js';

/** The lowest number that the indexes of a series lack. */
export function firstLostIndex({ id }: Series, indexes: readonly ListedIndex[]): number {
  return firstMissing(new Set(indexes.map(({ number }) => number)), id.number);
}

/** Tells for each point whether an index or a pack that was stored before it is missing. It may not need it. */
export function lossTestOf(
  series: Series,
  indexes: readonly ListedIndex[],
  packs: readonly StoredObject[],
): (point: ListedIndex) => boolean {
  const lostIndex = firstLostIndex(series, indexes);
  const lostPack = firstMissing(new Set(packs.map(({ name }) => packNumberOf(name))), 0);
  // Packs behind a gap that are younger than a point are those of a run that is under way, or has failed.
  const behindGapMs = packs
    .filter(({ name }) => packNumberOf(name) > lostPack)
    .reduce((earliest, { modifiedMs }) => Math.min(earliest, modifiedMs), Infinity);
  return ({ number, modifiedMs }) => number > lostIndex || lostPack === 0 || behindGapMs <= modifiedMs;
}

function firstMissing(numbers: ReadonlySet<number>, from: number): number {
  let number = from;
  while (numbers.has(number)) number++;
  return number;
}
