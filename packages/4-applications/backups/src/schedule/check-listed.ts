import { unexpectedResponse } from '@flotilla/errors/internal';
import { delay, type Runtime } from '@flotilla/runtime';
import type { Series } from '../store/series.js';

/** The listings of some stores lag behind their writes. These are the waits before each further look (ms). */
const WAITS_MS = [250, 1_000, 4_000, 15_000, 40_000];

/**
 * Follows the listings down to an index, as a restore does to find its point.
 *
 * @param known Paths that listings have shown before. This call adds to them
 * @throws {FlotillaError} UnexpectedResponse
 */
export async function checkListed(
  series: Series,
  index: string,
  known: Set<string>,
  { runtime, signal }: { readonly runtime: Runtime; readonly signal: AbortSignal },
): Promise<void> {
  const { store } = series.place;
  const [cluster = ''] = series.path.split('/');
  const steps = [
    { folder: '', name: cluster },
    { folder: cluster, name: series.id.name },
    { folder: series.indexPath('').slice(0, -1), name: index },
  ];
  const waits = [...WAITS_MS];
  for (const { folder, name } of steps) {
    while (!known.has(name)) {
      const { folders, objects } = await store.list(folder, signal);
      if (objects.some((object) => object.name === name)) return;
      if (folders.includes(name)) break;
      const waitMs = waits.shift();
      const problem = `${store.name} takes objects and does not list them, so no restore would find them. Check the URL`;
      if (waitMs === undefined) throw unexpectedResponse(store.name, problem);
      await delay(runtime, waitMs, signal);
    }
    known.add(name);
  }
}
