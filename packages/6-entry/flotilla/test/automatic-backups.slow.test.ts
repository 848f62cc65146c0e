// Real members in this process, with automatic backups in a folder.
import { cpSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts, temporaryFolder, until } from '@flotilla/fleet';
import { clusterHealth } from '@flotilla/node/internal/health';
import { expect, onTestFinished, test, vi } from 'vitest';
import { backup, type LogRecord, replicate, restore } from '../src/index.js';
import { type Database, defineDatabase } from '../src/sqlite.js';

const notes = defineDatabase({
  migrations: ['CREATE TABLE notes (text TEXT, padding BLOB)'],
  commands: {
    add: (db: Database, text: string, bytes = 0) =>
      void db.prepare('INSERT INTO notes VALUES (?, randomblob(?))').run(text, bytes),
    run: (db: Database, sql: string) => db.exec(sql),
  },
  queries: {
    texts: (db: Database) =>
      db
        .prepare<{ text: string }>('SELECT text FROM notes')
        .all()
        .map(({ text }) => text),
  },
});
/** Its tenants have no tables. */
const alarms = defineDatabase({
  migrations: [],
  commands: { set: (db: Database) => db.schedule(4e12, 'set') },
  queries: {},
});

async function scene(size: number) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const at = (name: string): string => join(path, name);
  const addresses = (await freePorts(size + 1)).map((port) => `ws://127.0.0.1:${port}`);
  const events: LogRecord[] = [];
  const note = (record: LogRecord): void => void events.push(record);
  const logger = { debug: note, info: note, warn: note, error: note };
  const start = async (place: number, more: object = {}, backups: object = {}) => {
    const where = {
      listen: addresses[place]!,
      seeds: place < size ? addresses.slice(0, size) : [addresses[place]!],
      founders: place < size ? size : 1,
      folder: at(`${place}`),
    };
    const member = stack.use(
      await replicate({
        ...where,
        numGroups: 2,
        machines: { notes, alarms },
        logger,
        backups: { to: at('backups'), everyMs: 1_000, unencrypted: !('encryptionKey' in backups), ...backups },
        ...more,
      }),
    );
    const problems = async () =>
      clusterHealth(await (await member.client()).admin.statuses()).problems.filter(({ kind }) =>
        kind.startsWith('backup'),
      );
    return { member, tenants: member.machine('notes'), problems };
  };
  /** Resolves to the events up to the end of a run that began after this call. */
  const nextRun = async (event = 'backup.stored'): Promise<LogRecord[]> => {
    const [from, now] = [events.length, Date.now()];
    const isLater = (record: LogRecord) => record.event === event && Date.parse(record['time'] as string) > now + 500;
    await until(`a later ${event}`, () => events.slice(from).some(isLater));
    return events.slice(from).filter((record) => record.event.startsWith('backup.'));
  };
  const objects = (pattern: string): string[] => globSync(at(`backups/${pattern}`)).sort();
  return { at, start, events, nextRun, objects };
}

const uploaded = (events: readonly LogRecord[]): number =>
  events.reduce((sum, { bytes = 0 }) => sum + (bytes as number), 0);

function damage(path: string, position: number): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.fill(7, position, position + 100));
}

test('a run uploads what has changed, also by the next writer, and each point has its own time', async () => {
  const { start, nextRun, objects, at, events } = await scene(3);
  const members = await Promise.all([0, 1, 2].map((place) => start(place)));
  const [{ tenants, member }] = members as [(typeof members)[0]];
  const client = await member.client();
  await Promise.all(
    Array.from({ length: 400 }, (_, key) => client.put(`key ${key}`, crypto.getRandomValues(new Uint8Array(2_000)))),
  );
  await Promise.all([
    tenants.of('large').add('first', 3_000_000),
    tenants.of('gone').add('first'),
    member.machine('alarms').of('a').set(),
  ]);
  await tenants.of('large').add('second');
  await nextRun();
  expect(events.filter(({ event }) => event === 'backup.failed')).toEqual([]);
  expect(uploaded(events)).toBeGreaterThan(3_800_000);
  const beforeMistake = new Date();

  const answers = await client.admin.statuses();
  const writer = members.find((each) =>
    answers.some(
      (answer) =>
        answer.reachable &&
        answer.report.id === each.member.node.nodeId &&
        (answer.report['backups'] as { isWriter: boolean }).isWriter,
    ),
  )!;
  const other = members.find((each) => each !== writer)!;
  const later = nextRun();
  await writer.member.stop();
  await other.tenants.of('large').run("DELETE FROM notes WHERE text = 'second'");
  await other.tenants.remove('gone');
  await (await other.member.client()).delete('key 7');
  expect(uploaded([...(await later), ...(await nextRun())])).toBeLessThan(200_000);
  expect(objects('*/*')).toHaveLength(1);

  const report = await other.tenants.copyFrom(at('backups'), { key: 'large', at: beforeMistake });
  expect(report!.backupAtMs).toBeLessThanOrEqual(beforeMistake.getTime());
  expect(await other.tenants.of('large').texts()).toEqual(['first', 'second']);
  await expect(other.tenants.copyFrom(at('backups'), { key: 'gone' })).rejects.toMatchObject({
    code: 'InvalidArgument',
  });

  await restore({ from: at('backups'), folder: at('3') });
  const restored = await start(3);
  const restoredClient = await restored.member.client();
  expect([await restoredClient.get('key 7'), (await restoredClient.get('key 8'))?.value.length]).toEqual([
    undefined,
    2_000,
  ]);
  await until('the restored cluster has a folder of its own', () => objects('*').length === 2);
  expect(Date.parse((await restoredClient.admin.erase()).leavesBackupsBy!) - Date.now()).toBeGreaterThan(
    14.9 * 86_400_000,
  );
});

test('a damaged file is copied from another member', async () => {
  const { start, nextRun, at, objects } = await scene(3);
  const members = await Promise.all([0, 1, 2].map((place) => start(place, { backups: undefined })));
  await members[0]!.tenants.of('idle').add('first', 50_000);
  const files = (place: number): string[] => globSync(at(`${place}/machines/**/idle.sqlite`));
  await until('all have the file', () => [0, 1, 2].every((place) => files(place).length === 1));
  await members[0]!.member.stop();
  const { tenants } = await start(0);
  await nextRun();
  damage(files(0)[0]!, 20_000);
  for (const series of objects('*/*')) rmSync(series, { recursive: true });
  await nextRun();
  await tenants.copyFrom(at('backups'), { key: 'copy', sourceKey: 'idle' });
  expect(await tenants.of('copy').texts()).toEqual(['first']);
});

test('a backup that lacks a tenant is no success', async () => {
  const { start, nextRun, at, objects } = await scene(1);
  const { tenants, member, problems } = await start(0);
  for (const key of ['idle', 'well']) await tenants.of(key).add(key, 50_000);
  await nextRun();
  damage(globSync(at('0/machines/**/idle.sqlite'))[0]!, 20_000);
  // The next series reads all tenants again.
  for (const pack of objects('*/*/packs/*')) rmSync(pack);
  const events = await nextRun('backup.incomplete');
  expect(events.map(({ event }) => event)).toContain('backup.series_abandoned');
  const kinds = async () => (await problems()).map(({ kind }) => kind).join();
  await until('both are problems', async () => (await kinds()) === 'backup_failing,backup_damaged');
  await tenants.copyFrom(at('backups'), { key: 'copy', sourceKey: 'well' });
  await expect(tenants.copyFrom(at('backups'), { key: 'copy', sourceKey: 'idle' })).rejects.toMatchObject({
    code: 'StorageCorrupt',
  });

  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  onTestFinished(() => warn.mockRestore());
  await new Response(backup(member)).arrayBuffer();
  await until('it warns', () => warn.mock.calls.length === 1);
  await tenants.remove('idle');
  rmSync(objects('*/*')[0]!, { recursive: true });
  await nextRun();
  await until('the problems end', async () => (await kinds()) === '');
});

test('a damaged pack gives an error, and a new key begins a series', async () => {
  const { start, nextRun, at, objects } = await scene(1);
  const first = await start(0);
  await first.tenants.of('a').add('a secret text', 100_000);
  await nextRun();
  await first.member.stop();
  for (const pack of objects('*/*/packs/*')) damage(pack, Math.floor(readFileSync(pack).length / 2));
  await expect(restore({ from: at('backups'), folder: at('1') })).rejects.toMatchObject({ code: 'StorageCorrupt' });
  const encryptionKey = 'k'.repeat(32);
  await start(0, {}, { encryptionKey });
  await nextRun();
  expect(objects('*/*')).toHaveLength(2);
  await restore({ from: at('backups'), folder: at('1'), encryptionKey });
});

test('a cluster from copies of the disks leaves the folder to the original', async () => {
  const { start, nextRun, at, objects } = await scene(1);
  const before = await start(0);
  await before.tenants.of('a').add('common');
  await nextRun();
  await before.member.stop();
  cpSync(at('0'), at('staging'), { recursive: true });
  const production = await start(0);
  await production.tenants.of('a').add('of production');
  await nextRun();
  await production.member.stop();
  const [cluster] = objects('*');
  const points = objects('*/*/index/*');

  const staging = await start(0, { folder: at('staging') });
  await staging.tenants.of('a').add('of staging');
  await nextRun();
  expect(objects('*/*/index/*').filter((path) => path.startsWith(`${cluster}/`))).toEqual(points);
  await expect(restore({ from: at('backups'), folder: at('1') })).rejects.toMatchObject({
    details: { argument: 'cluster' },
  });
  await staging.tenants.copyFrom(at('backups'), { key: 'a', cluster: cluster!.slice(-32) });
  expect(await staging.tenants.of('a').texts()).toEqual(['common', 'of production']);
});

test('a folder that is not shared, and one that cannot be written, are problems and do not disturb serving', async () => {
  const { start, at } = await scene(2);
  writeFileSync(at('not a folder'), '');
  const kindsOf = async ({ problems }: Awaited<ReturnType<typeof start>>) => (await problems()).map(({ kind }) => kind);
  const [first, second] = await Promise.all([
    start(0, {}, { to: at('not a folder/x') }),
    start(1, { backups: undefined }),
  ]);
  await first.tenants.of('a').add('served');
  await until('the failure is a problem', async () => (await kindsOf(second)).includes('backup_failing'));
  await Promise.all([first.member.stop(), second.member.stop()]);
  const [again] = await Promise.all([0, 1].map((place) => start(place, {}, { to: at(`backups of ${place}`) })));
  await until('the other member is named', async () => (await kindsOf(again!)).join() === 'backup_not_shared');
});

test('backups go on after a restart at a full quota', async () => {
  const { start, nextRun } = await scene(1);
  const first = await start(0);
  await (await first.member.client()).put('large', new Uint8Array(900_000));
  await first.member.stop();
  const { member } = await start(0, { quotaBytes: 500_000 });
  await expect((await member.client()).put('more', 'x')).rejects.toMatchObject({ code: 'QuotaExceeded' });
  await nextRun();
});

test('a member that lacks the key of the others writes nothing', async () => {
  const { start, nextRun, objects, events } = await scene(3);
  const encryptionKey = 'k'.repeat(32);
  const failures = () => events.filter(({ event }) => event === 'backup.failed').length;
  const odd = start(2, {}, { encryptionKey: 'x'.repeat(32) });
  const members = await Promise.all([start(0, {}, { encryptionKey }), start(1, {}, { encryptionKey }), odd]);
  await nextRun();
  for (const place of [0, 1]) {
    await members[place]!.member.stop();
    members[place] = await start(place, {}, { encryptionKey });
  }
  await until('the odd member has refused', () => failures() > 0);
  await nextRun();
  expect((await members[0]!.problems()).map(({ kind }) => kind)).toContain('backup_not_shared');
  expect(objects('*/*')).toHaveLength(1);
});

test('a writer that has kept the old key gives way to the members with the new one', async () => {
  const { start, nextRun, at, objects } = await scene(3);
  const others = await Promise.all([start(0), start(1, { backups: undefined }), start(2, { backups: undefined })]);
  await nextRun();
  const encryptionKey = 'k'.repeat(32);
  for (const place of [1, 2]) {
    await others[place]!.member.stop();
    await start(place, {}, { encryptionKey });
  }
  await until('a new series has a point', () => objects('*/*').length === 2);
  await nextRun();
  await restore({ from: at('backups'), folder: at('3'), encryptionKey });
});

test('any member takes a point on request, which has the earlier writes and is selected by its time', async () => {
  const { start, at } = await scene(3);
  const rarely = { everyMs: 3_600_000 };
  const members = await Promise.all([start(0, { backups: undefined }), start(1, {}, rarely), start(2, {}, rarely)]);
  const points = [];
  for (const [place, { member, tenants }] of members.entries()) {
    await tenants.of('a').add(`${place}`);
    const [client, askedAt] = [await member.client(), Date.now()];
    const point = await client.admin.backupNow();
    expect(point).toMatchObject({ to: at('backups'), cluster: client.clusterId, isComplete: true });
    expect(point.timeMs).toBeGreaterThanOrEqual(askedAt);
    points.push(point);
  }
  const [{ tenants }] = members;
  await tenants.copyFrom(at('backups'), { key: 'a', at: points[1]!.time });
  expect(await tenants.of('a').texts()).toEqual(['0', '1']);
});

test('a request for a point tells missing backups from a store that fails, and does not wait for the next retry', async () => {
  const { start, at } = await scene(1);
  writeFileSync(at('blocked'), '');
  const { member } = await start(0, {}, { to: at('blocked/backups'), everyMs: 3_600_000 });
  const { admin } = await member.client();
  const refusal = { code: 'StorageFailed', message: expect.stringContaining(at('blocked')) };
  for (let times = 0; times < 8; times++) await expect(admin.backupNow()).rejects.toMatchObject(refusal);
  rmSync(at('blocked'));
  expect(await admin.backupNow()).toMatchObject({ isComplete: true });
  await member.stop();
  const without = await start(0, { backups: undefined });
  await expect((await without.member.client()).admin.backupNow()).rejects.toMatchObject({ code: 'InvalidConfig' });
});

test('backups that a restart has dropped are a problem until they are turned off, each time', async () => {
  const { start } = await scene(1);
  for (let times = 0; times < 2; times++) {
    const before = await start(0);
    const { admin } = await before.member.client();
    await admin.backupNow();
    await expect(admin.backupOff()).rejects.toMatchObject({ code: 'InvalidConfig' });
    await before.member.stop();
    const { member, problems } = await start(0, { backups: undefined });
    await until('they are missed', async () => (await problems())[0]?.kind === 'backup_dropped');
    const client = await member.client();
    await client.admin.backupOff();
    expect(await problems()).toEqual([]);
    await member.stop();
  }
});

test('a restored cluster finds the points of its predecessor, and names them in an erasure', async () => {
  const { start, at } = await scene(1);
  const [encryptionKey, everyMs] = ['k'.repeat(32), 3_600_000];
  const lost = await start(0, {}, { encryptionKey, everyMs });
  await lost.tenants.of('a').add('of the predecessor');
  const point = await (await lost.member.client()).admin.backupNow();
  await lost.member.stop();
  await restore({ from: at('backups'), folder: at('1'), encryptionKey });

  const { member, tenants } = await start(1, {}, { encryptionKey, everyMs });
  const { admin } = await member.client();
  await tenants.of('a').add('of the successor');
  await admin.backupNow();
  await tenants.copyFrom(at('backups'), { key: 'a', at: point.timeMs + 1 });
  expect(await tenants.of('a').texts()).toEqual(['of the predecessor']);
  // An earlier attempt to restore may have left a folder too.
  mkdirSync(join(point.to, 'a'.repeat(32)));
  expect((await admin.erase()).olderCopies).toMatchObject([
    { kind: 'former', to: point.to, cluster: point.cluster },
    { kind: 'unknown', cluster: 'a'.repeat(32) },
  ]);
});
