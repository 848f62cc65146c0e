// The runs of one writer on a cluster in this process, with a store in memory and a wall clock that jumps.
import { FlotillaError } from '@flotilla/errors';
import type { Runtime } from '@flotilla/runtime';
import { LocalCluster } from '@flotilla/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { steppedRuntime } from '../../../1-basics/runtime/test/stepped-runtime.js';
import { archivedObject, type BackupSettings, listPoints, type ObjectStore, OUTPUT_LIMITS } from '../src/internal.js';
import { HeldRecord, readState } from '../src/schedule/backup-record.js';
import { BackupRuns } from '../src/schedule/backup-runs.js';
import { keyIdOf } from '../src/schedule/backup-settings.js';
import { olderCopies } from '../src/schedule/older-copies.js';
import { keysInStore } from '../src/schedule/record-keys.js';
import { memoryPlace, signal } from './memory-place.js';

const DAY_MS = 86_400_000;
const KEY_REFUSAL = { code: 'InvalidConfig', details: { key: 'encryptionKey' } };

interface WriterOptions extends Partial<BackupSettings> {
  readonly key?: string;
  readonly store?: Partial<ObjectStore>;
  /** The keys of the other members. */
  readonly others?: readonly (string | undefined)[];
}

async function scene() {
  const stepped = steppedRuntime();
  const cluster = await LocalCluster.start({ nodes: 1, runtime: stepped, config: { numGroups: 1 } });
  onTestFinished(() => cluster.stop().finally(() => stepped[Symbol.asyncDispose]()));
  const { client } = cluster;
  await client.put('a', 'first');
  const lock = await keysInStore(client).lock(signal);
  const { place, objects, addIndex, seriesAt } = memoryPlace();
  const [events, clock] = [[] as string[], { shiftMs: 0, skipsNextWait: false }];
  const runtime: Runtime = {
    ...stepped,
    setTimer(ms, callback) {
      const timer = stepped.setTimer(clock.skipsNextWait ? 0 : ms, callback);
      clock.skipsNextWait = false;
      return timer;
    },
    now: () => stepped.now() + clock.shiftMs,
    wallClock: () => stepped.wallClock() + clock.shiftMs,
  };
  const statuses = client.admin.statuses.bind(client.admin);
  const asked = vi.spyOn(client.admin, 'statuses');
  /** A member that has just got the lock. A series lasts two days, and is kept for three. */
  async function writer({ key, store, others = [], ...more }: WriterOptions = {}) {
    asked.mockImplementation(async (options) => {
      const [own] = (await statuses(options)).filter((answer) => answer.reachable);
      const fakes = others.map((encryptionKey, at) => {
        const keyId = keyIdOf({ ...place, encryptionKey });
        const backups = { keyId, keepMs: 0, clockMs: runtime.wallClock(), erasedWithinMs: DAY_MS };
        return { ...own!, report: { ...own!.report, id: 100 + at, backups } };
      });
      return [own!, ...fakes];
    });
    const state = await readState(keysInStore(client), signal);
    const record = new HeldRecord(state, { lock, runtime, signal });
    const runs = new BackupRuns({
      settings: {
        place: { ...place, encryptionKey: key, store: { ...place.store, ...store } },
        everyMs: 1_000,
        retention: { seriesMs: 2 * DAY_MS, keepMs: 3 * DAY_MS },
        limits: OUTPUT_LIMITS,
        ...more,
      },
      client,
      record,
      runtime,
      signal,
      nodeId: 1,
      timeoutMs: 10_000,
      software: 'test',
      ownPages: async () => undefined,
      onPoint: async () => undefined,
      log: (_, event) => void events.push(event),
    });
    /** Makes a run on each of the next days. */
    async function runDaily(days: number): Promise<void> {
      for (let day = 0; day < days; day++, clock.shiftMs += DAY_MS) await runs.run();
    }
    const damage = async () => (await runs.tend(signal), record.notes.damage?.path);
    return { runs, record, runDaily, damage };
  }
  const paths = (pattern: RegExp): string[] => [...objects.keys()].filter((path) => pattern.test(path)).sort();
  const series = (): string[] => [...new Set(paths(/\/index\//).map((path) => path.split('/index/')[0]!))];
  const copies = (store: Partial<ObjectStore> = {}) =>
    olderCopies({
      client,
      place: { ...place, store: { ...place.store, ...store } },
      nowMs: 0,
      signal,
      storeSignal: signal,
    });
  return { writer, client, place, objects, addIndex, seriesAt, events, clock, paths, series, copies };
}

test('a member does not continue a series with a key that most members have replaced', async () => {
  const { writer, paths } = await scene();
  await (await writer({ key: 'old' })).runs.run();
  await (await writer({ key: 'old', others: ['new'] })).runs.run();
  await expect((await writer({ key: 'old', others: ['new', 'new'] })).runs.run()).rejects.toMatchObject(KEY_REFUSAL);
  expect(paths(/point$/)).toHaveLength(2);
});

test('a new series needs the key of the others', async () => {
  const { writer, series } = await scene();
  await expect((await writer({ key: 'typo', others: ['key'] })).runs.run()).rejects.toMatchObject(KEY_REFUSAL);
  await (await writer({ key: 'key' })).runs.run();
  await (await writer()).runs.run();
  expect(series()).toHaveLength(2);
});

test('a cluster that finds the index of a copy moves to a new folder, and leaves the old one alone', async () => {
  const { writer, objects, addIndex, seriesAt, paths, copies } = await scene();
  const { runs, record } = await writer({ others: [undefined] });
  await runs.run();
  const { folder } = record.current;
  await addIndex(seriesAt(2, folder), 2, 100);
  const before = paths(new RegExp(`^${folder}/`));
  await runs.run();
  expect(record.current.lastPoint?.path).toMatch(new RegExp(`^${folder}-`));
  expect(paths(new RegExp(`^${folder}/`))).toEqual(before);
  expect((await copies()).olderCopies).toMatchObject([{ kind: 'former', cluster: folder }]);
  for (const path of before) objects.delete(path);
  expect(await copies()).not.toHaveProperty('olderCopies');
  await writer();
  expect((await copies()).olderCopies).toMatchObject([{ kind: 'not-pruned' }]);
});

test('nothing is pruned while the last good point is not whole', async () => {
  const { writer, objects, paths, series, clock } = await scene();
  await (await writer()).runDaily(3);
  clock.shiftMs += 5 * DAY_MS;
  const refused = { put: () => Promise.reject(new FlotillaError('StorageFull', { message: 'full', details: {} })) };
  const pack = paths(/pack$/).at(-1)!;
  const object = objects.get(pack)!;
  objects.delete(pack);
  await expect((await writer({ store: refused })).runs.run()).rejects.toMatchObject({ code: 'StorageFull' });
  expect(series()).toHaveLength(2);
  objects.set(pack, object);
  await expect((await writer({ store: refused })).runs.run()).rejects.toMatchObject({ code: 'StorageFull' });
  expect(series()).toHaveLength(1);
});

test('a retention lock fails no run, and each series goes once it is free', async () => {
  const { writer, place, series, events, clock, copies } = await scene();
  let locked: readonly string[] | undefined;
  const denied = new FlotillaError('PermissionDenied', { message: 'locked', details: { action: 'DELETE' } });
  const remove: ObjectStore['delete'] = (path) =>
    locked?.some((each) => path.startsWith(each)) === false ? place.store.delete(path, signal) : Promise.reject(denied);
  const { runs, record, runDaily } = await writer({ store: { delete: remove }, others: [undefined] });
  await runDaily(11);
  expect(events.filter((event) => event !== 'backup.stored')).toEqual(['backup.not_pruned']);
  expect(await copies()).toEqual({ olderCopies: [expect.objectContaining({ kind: 'not-pruned' })] });
  const all = series();
  locked = all.slice(1);
  await runs.tend(signal);
  expect([series(), record.notes.pruneFailure]).toEqual([all.slice(1), 'locked']);
  [locked, clock.shiftMs] = [[], clock.shiftMs + DAY_MS];
  await runs.tend(signal);
  expect(record.notes.pruneFailure).toBeUndefined();
  expect(await copies({ keepsVersions: async () => true })).toMatchObject({
    leavesBackupsBy: new Date(DAY_MS).toJSON(),
    olderCopies: [{ kind: 'versions' }],
  });
});

test.each([
  ['a pack', /pack$/, undefined],
  ['the first index', /point$/, undefined],
  ['a pack, with another key since', /pack$/, 'new'],
])('within a day, a check finds that an older series has lost %s, until that series is gone', async (_, lost, key) => {
  const { writer, client, place, objects, paths, series, clock } = await scene();
  // With many ranges, the first index is too large to be merged into the second.
  await Promise.all(Array.from({ length: 50 }, (_, key) => client.put(`${key}`, new Uint8Array(32_768))));
  await (await writer()).runDaily(2);
  const { runDaily, damage } = await writer({ ...(key && { key }) });
  await runDaily(1);
  expect(await damage()).toBeUndefined();
  const [oldest] = series();
  objects.delete(paths(lost)[0]!);
  clock.shiftMs += DAY_MS / 2;
  expect(await damage()).toContain(oldest);
  const listed = await listPoints(place, { findsLosses: true, nowMs: Infinity, signal });
  expect(listed.map(({ hasLostObjects }) => hasLostObjects).slice(-2)).toEqual([true, false]);
  for (const path of paths(new RegExp(`^${oldest}`))) objects.delete(path);
  await runDaily(1);
  expect(await damage()).toBeUndefined();
});

test('a check finds that an older series has lost a pack with patches', async () => {
  const { writer, client, objects, paths } = await scene();
  await Promise.all(Array.from({ length: 100 }, (_, key) => client.put(`${key}`, crypto.randomUUID())));
  const { runDaily, damage } = await writer();
  await runDaily(1);
  await client.put('50', 'changed');
  await runDaily(2);
  const [whole, patches] = paths(/pack$/).map((path) => ({ path, size: objects.get(path)!.bytes.length }));
  expect(patches!.size).toBeLessThan(whole!.size / 4);
  objects.delete(patches!.path);
  expect(await damage()).toBe(patches!.path);
});

test('losing a point that no later point needs raises no problem', async () => {
  const { writer, objects, paths } = await scene();
  const { runs, damage } = await writer();
  for (let times = 0; times < 3; times++) await runs.run();
  objects.delete(paths(/point$/)[1]!);
  expect(await damage()).toBeUndefined();
});

test('a pack that the store has changed ends its series, and counts as damage', async () => {
  const { writer, place, paths, series } = await scene();
  let changes = 0;
  const put: ObjectStore['put'] = (path, bytes) =>
    place.store.put(path, path.endsWith('.pack') && changes-- > 0 ? bytes.toReversed() : bytes, signal);
  const { runs, damage } = await writer({ store: { put } });
  await runs.run();
  changes = 1;
  await runs.run();
  expect([series().length, await damage()]).toEqual([2, paths(/pack$/)[1]]);
});

test('archived objects raise a problem, and a single failed check does not', async () => {
  const { writer, place, clock } = await scene();
  await (await writer()).runs.run();
  const get: ObjectStore['get'] = (path, _, range) =>
    path.endsWith('.pack') ? Promise.reject(archivedObject(path, 'archived')) : place.store.get(path, signal, range);
  const { damage } = await writer({ store: { get } });
  expect(await damage()).toBeUndefined();
  clock.shiftMs += 600_000;
  expect(await damage()).toBeDefined();
});

test('a run fails if the store answers ranges wrongly, or does not list what it has taken', async () => {
  const { writer, place, events, clock } = await scene();
  const get: ObjectStore['get'] = (path, _, range) => place.store.get(path, signal, range && { ...range, offset: 0 });
  await expect((await writer({ store: { get } })).runs.run()).rejects.toMatchObject({ code: 'UnexpectedResponse' });
  const list: ObjectStore['list'] = async (folder) => {
    clock.skipsNextWait = folder === '';
    return { objects: [], folders: [] };
  };
  const { runs } = await writer({ store: { list } });
  await expect(runs.run()).rejects.toMatchObject({ code: 'UnexpectedResponse' });
  expect(events).not.toContain('backup.stored');
});

test('an erasure names the store that the cluster has left, but not another name of the same store', async () => {
  const { writer, objects, copies } = await scene();
  await (await writer({ store: { name: 'first' } })).runs.run();
  await (await writer({ store: { name: 'second' }, others: [undefined] })).runs.run();
  expect(await copies()).not.toHaveProperty('olderCopies');
  objects.clear();
  await (await writer({ others: [undefined] })).runs.run();
  expect((await copies()).olderCopies).toMatchObject([{ kind: 'former', to: 'second' }]);
});
