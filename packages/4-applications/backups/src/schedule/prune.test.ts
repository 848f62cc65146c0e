import { expect, test } from 'vitest';
import { CLUSTER, memoryPlace, signal } from '../../test/memory-place.js';
import { type IndexKind, packName } from '../format/object-names.js';
import { listSeries } from '../store/series.js';
import { deleteSeries, planPruning } from './prune.js';

const LIMIT_MS = 1_000;
type Index = readonly [timeMs: number, kind?: IndexKind, modifiedMs?: number];

async function pruned(all: readonly (readonly Index[])[], others: readonly string[] = []) {
  const { place, objects, seriesAt, addIndex } = memoryPlace();
  const bytes = new Uint8Array(1);
  for (const [at, indexes] of all.entries()) {
    const series = seriesAt(10 * at);
    await place.store.put(series.packPath(packName(0, 'a'.repeat(16))), bytes, signal);
    for (const [number, index] of indexes.entries()) await addIndex(series, 10 * at + number, ...index);
  }
  for (const path of others) await place.store.put(`${seriesAt(0).path}/${path}`, bytes, signal);
  const plan = await planPruning((await listSeries(place, CLUSTER, signal)).all, LIMIT_MS, signal);
  for (const series of plan?.outdated ?? []) await deleteSeries(series, signal);
  return all.map((_, at) => [...objects.keys()].filter((path) => path.startsWith(seriesAt(10 * at).path)).length);
}

test.each<[string, Index[][], number[]]>([
  ['goes once a later one has an old point', [[[100], [200]], [[300]], [[2_000]]], [0, 2, 2]],
  ['that has only packs goes too', [[], [[300]]], [0, 2]],
  ['stays while the times before the next one are within the retention', [[[100]], [[1_000]]], [2, 2]],
  [
    'stays if the old points of the next one are incomplete',
    [[[100]], [[200, 'partial'], [300, 'incomplete'], [2_000]]],
    [2, 4],
  ],
  ['stays if the store says that the next one is young', [[[100]], [[200, 'point', 2_000]]], [2, 2]],
  ['stays if a stale writer has just added to it', [[[100], [2_000]], [[300]]], [3, 2]],
])('a series %s', async (_, all, left) => {
  expect(await pruned(all)).toEqual(left);
});

test('objects that are not ours stay', async () => {
  expect(await pruned([[[100]], [[200]]], ['notes.txt', 'packs/notes.pack', 'index/0000000001.point'])).toEqual([3, 2]);
});
