import { isFlotillaError } from '@flotilla/errors';
import { damagedObject, isOfKey } from '../format/backup-errors.js';
import { firstLostIndex, lossTestOf } from '../store/numbering-gaps.js';
import type { ListedIndex, Series } from '../store/series.js';
import { OpenSeries } from '../writer/open-series.js';
import type { Damage } from './backup-notes.js';

/** By default, the lifecycle rules of AWS move no smaller object to an archive (bytes). */
const ARCHIVED_BYTES_MIN = 131_072;

/**
 * Looks for listed points that have lost an object. It reads listings and indexes, and hardly any data.
 *
 * @param all Oldest first
 * @param suspect The path of an object that was found damaged before. It is read again
 */
export async function findDamage(
  all: readonly Series[],
  suspect: string | undefined,
  signal: AbortSignal,
): Promise<Damage | undefined> {
  const found: { path: string; reason: string; folder: string; points: readonly ListedIndex[] }[] = [];
  for (const series of all) {
    const indexes = await series.listIndexes(signal);
    const points = indexes.filter(({ kind }) => kind !== 'partial');
    const newest = points.at(-1);
    try {
      if (newest !== undefined) await checkSeries({ series, indexes, newest, suspect }, signal);
    } catch (error) {
      if (!isFlotillaError(error, 'StorageCorrupt')) throw error;
      found.push({ path: error.details.path, reason: error.details.reason, folder: series.path, points });
    }
  }
  const named = found.find(({ path }) => path === suspect) ?? found.at(-1);
  if (named === undefined) return undefined;
  const [from, to] = [found[0]?.points[0], found.at(-1)?.points.at(-1)].map((point) =>
    new Date(point?.timeMs ?? 0).toJSON(),
  );
  const more = found.length > 1 ? ` and ${found.length - 1} more series` : '';
  const message = `points between ${from} and ${to} cannot be restored, in ${named.folder}${more}. They need ${named.path}, but ${named.reason}`;
  return { path: named.path, message };
}

interface Checked {
  readonly series: Series;
  readonly indexes: readonly ListedIndex[];
  readonly newest: ListedIndex;
  readonly suspect: string | undefined;
}

/** @throws {FlotillaError} StorageCorrupt */
async function checkSeries(checked: Checked, signal: AbortSignal): Promise<void> {
  const { series, indexes, newest, suspect } = checked;
  // The newest point names the packs of all earlier ones.
  const open = await OpenSeries.read(series, newest.name, signal).catch((error: unknown) => {
    if (!isOfKey(error) && !isFlotillaError(error, 'IncompatibleVersion')) throw error;
  });
  if (open === undefined) {
    if (!lossTestOf(series, indexes, await series.listPacks(signal))(newest)) return;
    throw damagedObject(series.place.store.name, `${series.path}/`, 'objects of that folder are missing');
  }
  await open.checkListing(indexes, signal);
  await checkParents(checked, signal);
  const packs = Array.from({ length: open.packs }, (_, number) => open.pack(number));
  const suspected = packs.findIndex(({ name }) => series.packPath(name) === suspect);
  if (suspected >= 0) await open.checkPack(suspected, signal);
  // An archived object is still listed. Rules go by age, so the oldest pack is the first one that cannot be read.
  const oldest = packs.find(({ size }) => size >= ARCHIVED_BYTES_MIN) ?? packs[0];
  if (oldest !== undefined)
    await series.place.store.get(series.packPath(oldest.name), signal, { offset: 0, length: 1 });
}

/** Earlier points may build on an index that the newest one no longer needs. */
async function checkParents({ series, indexes, newest }: Checked, signal: AbortSignal): Promise<void> {
  const [lost, names] = [firstLostIndex(series, indexes), new Set(indexes.map(({ name }) => name))];
  const needed = new Set<string | undefined>();
  for (const { name, number, kind } of indexes.toReversed()) {
    if (number < lost || number > newest.number || (kind === 'partial' && !needed.has(name))) continue;
    const { parent } = await series.readIndex(name, signal);
    if (parent !== undefined && !names.has(parent))
      throw damagedObject(series.place.store.name, series.indexPath(parent), 'it is missing');
    needed.add(parent);
  }
}
