import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { freePort, smallDisk, temporaryFolder, until } from '@flotilla/fleet';
import { expect, test, type TestContext } from 'vitest';
import { type Database, replicateSqlite } from '../src/index.js';
import { NOTES } from './notes-database.js';
import { tenantCluster } from './tenant-cluster.js';

async function mounted(context: TestContext) {
  const stack = new AsyncDisposableStack();
  context.onTestFinished(() => stack.disposeAsync());
  const { path } = stack.use(await temporaryFolder());
  const disk = stack.use(await smallDisk(`${path}/disk`, '256m'));
  if (disk === undefined) return context.skip('this user may not mount a file system');
  return { stack, path, disk };
}

function freeMebibytes(disk: { path: string }): number {
  const { bavail, bsize } = statfsSync(disk.path);
  return (bavail * bsize) / 1_048_576;
}

function leaveFree(disk: { path: string }, mebibytes: number): void {
  writeFileSync(`${disk.path}/${mebibytes}`, Buffer.alloc((freeMebibytes(disk) - mebibytes) * 1_048_576));
}

async function onSmallDisk(context: TestContext) {
  const { stack, path, disk } = await mounted(context);
  const seen = { failures: [] as unknown[], mostMebibytes: 0 };
  const member = await replicateSqlite({
    migrations: ['CREATE TABLE files (content)'],
    commands: {
      fill(db: Database, mebibytes: number) {
        for (let done = 1; done <= mebibytes; done++) {
          db.exec('INSERT INTO files VALUES (randomblob(1048576))');
          seen.mostMebibytes = Math.max(seen.mostMebibytes, done);
        }
      },
    },
    numGroups: 2,
    listen: `ws://127.0.0.1:${await freePort()}`,
    folder: `${disk.path}/data`,
    onFailed: (error) => void seen.failures.push(error),
  });
  stack.use(member);
  const fill = (key: string, mebibytes: number): Promise<string> =>
    member
      .of(key, { timeoutMs: 100_000 })
      .fill(mebibytes)
      .then(
        () => 'done',
        ({ code }) => code,
      );
  return { seen, fill, member, path };
}

test('large changes that fit only one at a time stop no replica', async (context) => {
  const { seen, fill } = await onSmallDisk(context);
  const outcomes = await Promise.all(['a', 'b', 'c', 'd', 'e'].map((key) => fill(key, 25)));
  expect(seen.failures).toEqual([]);
  expect(new Set(outcomes).add('QuotaExceeded')).toEqual(new Set(['done', 'QuotaExceeded']));
});

test('a command that never stops adding is ended before the disk is full', async (context) => {
  const { seen, fill } = await onSmallDisk(context);
  expect([await fill('a', Infinity), await fill('a', 1)]).toEqual(['QuotaExceeded', 'done']);
  expect(seen.mostMebibytes).toBeLessThan(256 / 2);
});

test('a file that cannot fit is refused while it is sent', async (context) => {
  const { seen, member, path } = await onSmallDisk(context);
  const file = new DatabaseSync(`${path}/large`);
  file.exec('CREATE TABLE other AS SELECT zeroblob(150000000)');
  file.close();
  const refusal = await member.copyFrom(`${path}/large`, { timeoutMs: 100_000 }).catch((error) => error);
  expect([refusal.code, refusal.details.limit > 0, seen.failures]).toEqual(['QuotaExceeded', true, []]);
});

test('a member whose disk is full gives up its groups, and keeps no tenant from growing', async (context) => {
  const { disk } = await mounted(context);
  const { members } = await tenantCluster(3, { numGroups: 1, onFailed: () => undefined }, [`${disk.path}/data`]);
  const [{ node }, tenant] = [members[0]!, members[1]!.of('a', { timeoutMs: 100_000 })];
  await tenant.add('first');
  await node.transfer(1, node.nodeId);
  expect(() => writeFileSync(`${disk.path}/other`, Buffer.alloc(256 * 1_048_576))).toThrow('ENOSPC');
  await until('it grows', () => tenant.fill(20).then(() => true), { retryErrors: true });
  expect(node.groupStatus(1).role).not.toBe('leader');
});

test('a migration that has no room stops only its tenant, and leaves it as it was', async (context) => {
  const { disk } = await mounted(context);
  const { members, start } = await tenantCluster(1, {}, [`${disk.path}/data`]);
  const of = (key: string) => members[0]!.of(key, { timeoutMs: 100_000 });
  await Promise.all([of('large').add(70_000_000), of('small').add(10)]);
  await start(0, { migrations: [...NOTES.migrations, 'CREATE TABLE files AS SELECT randomblob(text) FROM notes'] });
  await expect(of('large').count()).rejects.toMatchObject({ code: 'QuotaExceeded' });
  expect(await of('small').add('next')).toBe(2);
  await start(0);
  expect(await of('large').count()).toBe(1);
});

test('the reserve is closed to new tenants, and its last half to migrations', async (context) => {
  const { disk } = await mounted(context);
  const { members, start, reports } = await tenantCluster(1, {}, [`${disk.path}/data`]);
  const of = (key: string) => members[0]!.of(key, { timeoutMs: 100_000 });
  const deployWithFree = async (mebibytes: number): Promise<void> => {
    leaveFree(disk, mebibytes);
    await start(0, { migrations: [...NOTES.migrations, 'CREATE TABLE more (a)'] });
    await until('it reports its disk', async () => (await reports())[0]?.isDiskLow);
  };
  await Promise.all([of('a').add(1), of('b').add(1)]);
  await deployWithFree(110);
  expect(await of('a').count()).toBe(1);
  await expect(of('new').add(1)).rejects.toMatchObject({ code: 'QuotaExceeded' });
  await deployWithFree(50);
  await of('a').run('DELETE FROM notes');
  await expect(of('b').count()).rejects.toMatchObject({ code: 'QuotaExceeded' });
  expect(await members[0]!.remove('b')).toBe(true);
});

test('a full disk is not a bad migration, and followed queries go on once there is space', async (context) => {
  const { disk } = await mounted(context);
  const { members, start, reports } = await tenantCluster(1, { numGroups: 1 }, [`${disk.path}/data`]);
  const of = (key: string) => members[0]!.of(key, { timeoutMs: 100_000 });
  await of('old').add(1);
  // SQLite itself ends this migration, since a run may take only a third of the free space.
  await start(0, { migrations: [...NOTES.migrations, 'CREATE TABLE files AS SELECT zeroblob(25000000)'] });
  await of('first').add(1);
  leaveFree(disk, 50);
  await until('it reports its disk', async () => (await reports())[0]?.isDiskLow);
  const noSpace = { code: 'QuotaExceeded', details: { quota: 'disk' } };
  await expect(of('new').add(1)).rejects.toMatchObject(noSpace);
  const firstCounts = Promise.all(
    ['old', 'new'].map(async (key) => {
      for await (const count of members[0]!.follow(key, { query: 'count' })) return count;
      return undefined;
    }),
  );
  for (const call of [() => of('old').count(), () => of('old').add(2)])
    await expect(call()).rejects.toMatchObject(noSpace);
  expect(await reports()).toMatchObject([{ failedCount: 0, waitingForSpace: 1 }]);
  rmSync(`${disk.path}/50`);
  expect(await firstCounts).toEqual([1, 0]);
});

test('one low disk of three keeps no tenant from its migration', async (context) => {
  const { disk } = await mounted(context);
  const { members, start } = await tenantCluster(3, { numGroups: 1 }, [`${disk.path}/data`]);
  const of = (key: string) => members[1]!.of(key, { timeoutMs: 100_000 });
  await of('a').add(1);
  leaveFree(disk, 40);
  for (const place of [0, 1, 2]) await start(place, { migrations: [...NOTES.migrations, 'CREATE TABLE more (a)'] });
  const refusal = () =>
    of(crypto.randomUUID())
      .add(1)
      .catch(({ code }) => code);
  await until('the leader knows of the disk', async () => (await refusal()) === 'QuotaExceeded');
  const read = () => of('a').read('SELECT * FROM more');
  // The leader may not have heard from the member that started last.
  expect(await until('it is migrated', read, { retryErrors: true })).toEqual([]);
});

test('the triggers of deletes get only the first half of the reserve', async (context) => {
  const { disk } = await mounted(context);
  const { members, start, reports } = await tenantCluster(1, {}, [`${disk.path}/data`]);
  const run = (sql: string) =>
    members[0]!
      .of('a', { timeoutMs: 100_000 })
      .run(sql)
      .catch(({ code }) => code);
  await run(`CREATE TABLE audit AS SELECT zeroblob(3000000); CREATE VIEW one AS SELECT 1;
    CREATE TRIGGER noted INSTEAD OF DELETE ON one BEGIN INSERT INTO audit VALUES (zeroblob(2000000)); END`);
  leaveFree(disk, 100);
  await start(0);
  await until('it reports its disk', async () => (await reports())[0]?.isDiskLow);
  const outcomes = [];
  for (let round = 0; round < 45; round++) outcomes.push(await run('DELETE FROM one'));
  expect([...new Set(outcomes)]).toEqual([undefined, 'QuotaExceeded']);
  expect(freeMebibytes(disk)).toBeGreaterThan(32);
  expect(await run('DELETE FROM audit WHERE rowid = 2')).toBeUndefined();
});

test('updates that add nothing do not fill a low disk with their log', async (context) => {
  const { disk } = await mounted(context);
  const { members, reports } = await tenantCluster(1, { numGroups: 16 }, [`${disk.path}/data`]);
  const tenants = Array.from({ length: 32 }, (_, at) => members[0]!.of(`${at}`, { timeoutMs: 100_000 }));
  for (const tenant of tenants) await tenant.run('CREATE TABLE files AS SELECT randomblob(200000) AS content');
  leaveFree(disk, 120);
  await until('it reports its disk', async () => (await reports())[0]?.isDiskLow);
  for (let round = 0; round < 24; round++)
    for (const tenant of tenants) await tenant.run('UPDATE files SET content = randomblob(200000)');
  expect(members[0]!.node.groupStatuses().filter(({ stopped }) => stopped)).toEqual([]);
});

test('a small command does not get the refusal of a large one in its batch', async (context) => {
  const { disk } = await mounted(context);
  const { members } = await tenantCluster(1, {}, [`${disk.path}/data`]);
  const tenant = members[0]!.of('a', { timeoutMs: 100_000 });
  await tenant.run('CREATE TABLE files (content)');
  const all = [
    'INSERT INTO notes (text) VALUES (1)',
    'DELETE FROM notes',
    'INSERT INTO files VALUES (zeroblob(70000000))',
  ];
  const outcomes = await Promise.all(all.map((sql) => tenant.run(sql).catch(({ code }) => code)));
  expect(outcomes).toEqual([undefined, undefined, 'QuotaExceeded']);
});

test('a command that meets a full disk says that the disk is the cause', async (context) => {
  const { member, path } = await onSmallDisk(context);
  await member.of('a').fill(1);
  leaveFree({ path: `${path}/disk` }, 2);
  await expect(member.of('a').fill(20)).rejects.toMatchObject({ code: 'QuotaExceeded', details: { quota: 'disk' } });
});
