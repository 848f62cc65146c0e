import { expect, test } from 'vitest';
import { CLUSTER, memoryPlace, signal } from '../../test/memory-place.js';
import { listPoints } from './list-points.js';
import { openPoint } from './open-point.js';

const NOW = { nowMs: 1_000, signal };
const refusalOf = (argument: string) => ({ code: 'InvalidArgument', details: { argument } });

async function placeWith(times: readonly number[]) {
  const memory = memoryPlace();
  for (const [at, timeMs] of times.entries()) await memory.addIndex(memory.seriesAt(1), at + 1, timeMs);
  const timeAt = async (atMs?: number) => (await openPoint(memory.place, { ...NOW, atMs })).timeMs;
  return { ...memory, timeAt };
}

test('the last point at or before the time is taken, and a partial index is no point', async () => {
  const { timeAt, addIndex, seriesAt } = await placeWith([100, 200, 300]);
  await addIndex(seriesAt(1), 4, 400, 'partial');
  expect(await Promise.all([199, 200, undefined].map(timeAt))).toEqual([100, 200, 300]);
  await expect(timeAt(99)).rejects.toMatchObject(refusalOf('at'));
});

test('a point from a clock that was set back is not taken for a time before its predecessor', async () => {
  const { timeAt, place } = await placeWith([100, 300, 150]);
  expect(await timeAt(200)).toBe(100);
  expect((await listPoints(place, NOW)).map(({ timeMs }) => timeMs)).toEqual([100, 300, 300]);
});

test('a point from the future does not hide the later points', async () => {
  expect(await (await placeWith([100, 9_000, 200])).timeAt(250)).toBe(200);
});

test('an incomplete point names the last complete one', async () => {
  const { place, addIndex, seriesAt } = await placeWith([100]);
  await addIndex(seriesAt(1), 2, 200, 'incomplete');
  expect(await openPoint(place, NOW)).toMatchObject({ timeMs: 200, isComplete: false, lastCompleteMs: 100 });
});

test('if several clusters have a point for the time, one must be chosen', async () => {
  const { place, timeAt, addIndex, seriesAt } = await placeWith([100]);
  const [restored, copied] = ['d'.repeat(32), `${CLUSTER}-0000abcd`];
  await addIndex(seriesAt(1, restored), 1, 200);
  await addIndex(seriesAt(1, copied), 1, 300);
  const clusterOf = async (options: object) => (await openPoint(place, { ...NOW, ...options })).cluster;
  expect(await timeAt(150)).toBe(100);
  await expect(timeAt(250)).rejects.toMatchObject(refusalOf('cluster'));
  expect(await clusterOf({ cluster: 'dd' })).toBe(restored);
  expect(await clusterOf({ cluster: CLUSTER })).toBe(CLUSTER);
  expect(await clusterOf({ preferredCluster: restored })).toBe(restored);
  await expect(clusterOf({ preferredCluster: CLUSTER })).rejects.toMatchObject(refusalOf('cluster'));
  await expect(clusterOf({ cluster: 'e' })).rejects.toMatchObject(refusalOf('cluster'));
});
