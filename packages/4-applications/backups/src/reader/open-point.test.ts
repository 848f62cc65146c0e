import { expect, test } from 'vitest';
import { CLUSTER, memoryPlace, signal } from '../../test/memory-place.js';
import { Series } from '../store/series.js';
import type { TimeSpan } from './choose-point.js';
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

test('a point from a clock that was set back is taken only for its listed time, or as the newest', async () => {
  const { timeAt, place } = await placeWith([100, 300, 150, 160]);
  expect((await listPoints(place, NOW)).map(({ timeMs }) => timeMs)).toEqual([100, 300, 301, 302]);
  expect(await Promise.all([200, 300, 500, 301, NOW.nowMs].map(timeAt))).toEqual([100, 300, 300, 301, 302]);
});

test('skipped points of the own cluster are not the newest, unless it has no other', async () => {
  const { place } = await placeWith([100, 200, 300]);
  const newest = async (...skipped: TimeSpan[]) =>
    (await openPoint(place, { ...NOW, own: { folder: CLUSTER, runs: [], series: [] } as never, skipped })).timeMs;
  expect(await newest({ afterMs: 299, untilMs: 300 })).toBe(200);
  expect(await newest({ afterMs: 100 }, { afterMs: 299, untilMs: 300 })).toBe(100);
  expect(await newest({ afterMs: 100 })).toBe(300);
  expect(await newest({ afterMs: 0, untilMs: 300 })).toBe(300);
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
  await expect(clusterOf({ cluster: 'e' })).rejects.toMatchObject(refusalOf('cluster'));
});

test('a running cluster takes only its own points, unless another cluster is named', async () => {
  const { place, addIndex, seriesAt } = await placeWith([200, 300]);
  await addIndex(seriesAt(1, `${CLUSTER}-0000abcd`), 1, 100);
  // A copy of its disks has written the second point.
  const own = { folder: CLUSTER, number: 1, token: '0'.repeat(16), nextToken: undefined };
  const timeOf = async (options: object) => (await openPoint(place, { ...NOW, own, ...options })).timeMs;
  expect(await timeOf({})).toBe(200);
  await expect(timeOf({ atMs: 150 })).rejects.toMatchObject(refusalOf('cluster'));
  expect(await timeOf({ cluster: `${CLUSTER}-` })).toBe(100);
  expect(await timeOf({ atMs: 150, own: { ...own, folder: 'new' } })).toBe(100);
});

test('each time of the list or of the log selects its point, also in one of several clusters', async () => {
  const { place, addIndex, seriesAt } = await placeWith([100, 9_000, 300, 150]);
  await addIndex(seriesAt(1, 'd'.repeat(32)), 1, 200);
  const listed = await listPoints(place, NOW);
  expect(listed.map(({ timeMs }) => timeMs)).toEqual([100, 200, 300, 301, 9_000]);
  for (const { timeMs, path } of [...listed, { ...listed[3]!, timeMs: 150 }])
    expect((await openPoint(place, { ...NOW, atMs: timeMs })).path).toBe(path);
});

/** The first cluster has points at 100, 200 and 300. Each other has its times, and its predecessors as letters. */
async function family(others: Record<string, readonly [times: number[], predecessors: string]>) {
  const { place, addIndex, seriesAt } = await placeWith([100, 200, 300]);
  for (const [letter, [times, predecessors]] of Object.entries(others)) {
    for (const [at, timeMs] of times.entries()) await addIndex(seriesAt(1, letter.repeat(32)), at + 1, timeMs);
    for (const each of predecessors)
      await place.store.put(`${letter.repeat(32)}/restored-from-${each.repeat(32)}`, Uint8Array.of(0), signal);
  }
  return (options: object): Promise<unknown> =>
    openPoint(place, { ...NOW, ...options }).then(
      ({ timeMs }) => timeMs,
      ({ details }) => details.argument,
    );
}

test.each<[string, Parameters<typeof family>[0], number | undefined, number | string]>([
  ['its successor', { d: [[400, 500], 'c'] }, undefined, 500],
  ['its successor, for a time in its life', { d: [[400, 500], 'c'] }, 450, 400],
  ['its successor, for a time between the two', { d: [[400, 500], 'c'] }, 350, 300],
  ['a trial and then the real successor', { d: [[400, 500], 'c'], e: [[600, 700], 'c'] }, undefined, 700],
  ['a copy that began while it ran', { d: [[250, 500], 'c'] }, undefined, 'cluster'],
  ['a copy that began before its next point was due', { d: [[310, 320], 'c'] }, undefined, 'cluster'],
  ['a later cluster that was founded empty', { d: [[400, 500], ''] }, undefined, 'cluster'],
])('a cluster and %s', async (_, others, atMs, expected) => {
  expect(await (await family(others))({ atMs })).toBe(expected);
});

test('for a time before its first point, a running cluster takes that of its nearest predecessor', async () => {
  const timeOf = await family({ d: [[150], 'c'], e: [[400], 'cd'], f: [[170], ''] });
  const own = { folder: 'e'.repeat(32), number: 2, token: '', nextToken: undefined };
  const times = await Promise.all([120, 250, 450, 170].map((atMs) => timeOf({ own, atMs })));
  expect(times).toEqual([100, 150, 400, 'cluster']);
});

test('an old point has the access state of the newest point that can be read', async () => {
  const { place, objects, seriesAt, addIndex } = await placeWith([100, 200, 300]);
  const access = async () => await (await openPoint(place, { ...NOW, atMs: 100 })).newestAccess();
  expect(await access()).toEqual({ bytes: Uint8Array.of(3), timeMs: 300, isNewest: true });
  objects.get(seriesAt(1).indexPath(await addIndex(seriesAt(1), 4, 400)))?.bytes.fill(0);
  await addIndex(new Series({ ...place, encryptionKey: 'later' }, CLUSTER, seriesAt(5).id), 5, 500);
  expect(await access()).toEqual({ bytes: Uint8Array.of(3), timeMs: 300, isNewest: false });
});

test.each([
  ['has taken its place', [], 8],
  ['runs beside it, as for staging', [700], 3],
])(
  'the access state of a restored cluster counts only if the original has stopped: one that %s',
  async (_, later, number) => {
    const { place, objects, seriesAt, addIndex } = await placeWith([100, 200, ...later]);
    const copy = 'd'.repeat(32);
    objects.set(`${copy}/restored-from-${CLUSTER}`, { bytes: new Uint8Array(1), modifiedMs: 0 });
    await addIndex(seriesAt(8, copy), 8, 800);
    const access = await (await openPoint(place, { ...NOW, atMs: 100 })).newestAccess();
    expect(access?.bytes).toEqual(Uint8Array.of(number));
  },
);
