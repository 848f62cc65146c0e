import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { globSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { callerPartsOf } from '@flotilla/client/internal/machine';
import { until } from '@flotilla/fleet';
import { copyOfTenant } from '@flotilla/tenants/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TransferRoom } from '../../../2-multi-raft/cluster/src/host/snapshot/transfer-room.js';
import { tenantCluster } from './tenant-cluster.js';

const PATIENT = { timeoutMs: 100_000 };

function flip(path: string, position: number): void {
  const bytes = readFileSync(path);
  writeFileSync(path, bytes.with(position, bytes.at(position)! ^ 1));
}

const areEqual = (paths: string[]): boolean =>
  paths.length === 3 && new Set(paths.map((path) => readFileSync(path, 'hex'))).size === 1;

test.for([
  ['small', 5],
  ['large', 1_000],
] as const)(
  'two damaged copies of a %s tenant are mended from the third, and no other file is touched',
  async ([, rows]) => {
    const { members, start, filesOf, reports } = await tenantCluster(3);
    await Promise.all([members[0]!.of('a', PATIENT).fill(rows), members[0]!.of('other', PATIENT).add('x')]);
    await until('all have it', () => areEqual(filesOf('a')) && areEqual(filesOf('other')));
    await Promise.all(members.map((member) => member.stop()));
    const [[first, second], inodes] = [filesOf('a'), filesOf('other').map((path) => statSync(path).ino)];
    flip(first!, -100);
    rmSync(second!);
    await Promise.all([0, 1, 2].map((place) => start(place)));
    await members[0]!.of('a', PATIENT).run('UPDATE notes SET text = randomblob(900)');
    for (const member of members)
      await until('it reads its own copy', () =>
        member
          .of('a', { consistency: 'stale' })
          .count()
          .then((count) => count === rows),
      );
    await until('all copies are equal', () => areEqual(filesOf('a')));
    expect(await members[0]!.of('a').read('SELECT * FROM pragma_integrity_check')).toEqual([{ integrity_check: 'ok' }]);
    expect(filesOf('other').map((path) => statSync(path).ino)).toEqual(inodes);
    // An attempt that has failed stays in the report until the next sweep.
    await until('nothing is reported', async () => (await reports()).every(({ damagedCount }) => damagedCount === 0));
  },
);

test('neither an earlier file nor a flipped bit on the leader reaches the other copies', async () => {
  const { members, filesOf } = await tenantCluster(3, { numGroups: 1 });
  const tenant = members[0]!.of('a', PATIENT);
  await tenant.fill(2_000);
  await tenant.add('balance=1000');
  await until('all have it', () => areEqual(filesOf('a')));
  const own = filesOf('a')[members.findIndex(({ node }) => node.groupStatus(1).role === 'leader')]!;
  const pair = [own, own.replace(/sqlite$/, 'sums')].map((path) => [path, readFileSync(path)] as const);
  // This change is so large that the next call opens the file anew.
  await tenant.run('UPDATE notes SET text = randomblob(900) WHERE id <= 2000');
  await tenant.count();
  await until('all have it', () => areEqual(filesOf('a')));
  for (const [path, bytes] of pair) writeFileSync(path, bytes);
  await tenant.run('UPDATE notes SET text = randomblob(900) WHERE id <= 2000');
  await tenant.count();
  await until('it is mended', () => areEqual(filesOf('a')));
  for (let at = 0; (at = readFileSync(own).indexOf('balance=1000', at + 1)) >= 0;) flip(own, at + 8);
  await tenant.run('CREATE TABLE copied AS SELECT text FROM notes NOT INDEXED');
  expect(await tenant.read("SELECT text FROM copied WHERE typeof(text) = 'text'")).toEqual([{ text: 'balance=1000' }]);
  await until('it is mended again', () => areEqual(filesOf('a')));
});

test('a small tenant that stays open is checked again', async () => {
  const { members, start, filesOf } = await tenantCluster(1);
  await members[0]!.of('a').add('balance=1000');
  const tenant = (await start(0)).of('a');
  await tenant.who();
  flip(filesOf('a')[0]!, readFileSync(filesOf('a')[0]!).indexOf('balance=1000') + 8);
  const isFound = (): Promise<boolean> =>
    tenant.who().then(
      () => false,
      ({ code }) => code === 'StorageCorrupt',
    );
  await until('the damage is found', isFound);
});

test('a snapshot from a damaged copy does not replace the last good one', async () => {
  const { members, start, filesOf } = await tenantCluster(3, { numGroups: 1 });
  await members[0]!.of('idle', PATIENT).add('precious');
  await until('all have it', () => areEqual(filesOf('idle')));
  await members[2]!.stop();
  await members[0]!.of('other', PATIENT).add('x');
  // The entries that the third lacks leave the log.
  expect(await (await members[0]!.client()).admin.erase()).toMatchObject({ missed: [{ groups: [1] }] });
  await Promise.all([members[0]!.stop(), members[1]!.stop()]);
  for (const path of filesOf('idle').slice(0, 2)) flip(path, 5_000);
  await Promise.all([start(0), start(2)]);
  await members[0]!.of('other', PATIENT).add('y');
  await until('it is mended', async () => (await members[0]!.of('idle').texts())[0] === 'precious', {
    retryErrors: true,
  });
});

test('a member that returns gets only the tenants that have changed, and none of their zeros', async () => {
  const { members, start, filesOf, client } = await tenantCluster(3, { numGroups: 1 });
  const changed = Array.from({ length: 40 }, (_, at) => `changed-${at}`);
  await members[0]!.of('idle', PATIENT).fill(2_000);
  await Promise.all(['removed', ...changed].map((key) => members[0]!.of(key, PATIENT).add('x')));
  await until('all have them', () => ['idle', 'removed', ...changed].every((key) => areEqual(filesOf(key))));
  // A member also gets the tenants that have changed since its last checkpoint, so all take one now.
  await client.admin.erase();
  await members[2]!.stop();
  await Promise.all(['new', ...changed].map((key) => members[0]!.of(key, PATIENT).add('y')));
  await members[0]!.remove('removed');
  // The entries that the third lacks leave the log.
  await client.admin.erase();
  const sockets: Socket[] = [];
  const note = (message: unknown): void => void sockets.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', note);
  onTestFinished(() => void unsubscribe('net.server.socket', note));
  const spaceChecks = vi.spyOn(TransferRoom.prototype, 'claim');
  await start(2);
  await until('it has caught up', () => ['idle', 'new', ...changed].every((key) => areEqual(filesOf(key))));
  await until('it has no removed tenant', () => filesOf('removed').length === 0);
  // The changed files take 640 KiB, and the idle one over 4 MiB.
  const bytes = sockets.reduce((sum, { bytesRead, bytesWritten }) => sum + bytesRead + bytesWritten, 0);
  expect([bytes > 10_000, bytes < 200_000]).toEqual([true, true]);
  // It has made sure of the space for the files, and not only for the packed snapshot.
  const spaceBytes = spaceChecks.mock.calls[0]![3];
  expect([spaceBytes > 640 * 1_024, spaceBytes < 2 ** 20]).toEqual([true, true]);
});

test('if all copies are damaged, none replaces another, only that tenant stops, and a file can replace it', async () => {
  const { members, start, filesOf, reports, at } = await tenantCluster(3);
  await members[0]!.of('a', PATIENT).add('x');
  await members[0]!.copyTo(at('saved'), { key: 'a' });
  await until('all have it', () => areEqual(filesOf('a')));
  await Promise.all(members.map((member) => member.stop()));
  for (const [place, path] of filesOf('a').entries()) flip(path, 5_000 + place);
  const damaged = filesOf('a').map((path) => readFileSync(path, 'hex'));
  await Promise.all([0, 1, 2].map((place) => start(place)));
  await expect(members[0]!.of('a', PATIENT).add('y')).rejects.toMatchObject({
    code: 'StorageCorrupt',
    outcome: 'definite',
  });
  expect(await members[0]!.of('b').add('x')).toBe(1);
  expect((await reports()).flatMap((report) => report.damaged)).toContainEqual({
    key: 'a',
    reason: expect.any(String),
  });
  expect(filesOf('a').map((path) => readFileSync(path, 'hex'))).toEqual(damaged);
  await members[0]!.copyFrom(at('saved'), { key: 'a' });
  expect(await members[0]!.of('a').texts()).toEqual(['x']);
  await until('nothing is reported', async () => (await reports()).every(({ damagedCount }) => damagedCount === 0));
});

test("a removed tenant's bytes leave all files of all members, also of one that was down", async () => {
  const { members, start, at } = await tenantCluster(3);
  const holders = (text: string): string[] =>
    globSync(at('**'), { withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => `${parentPath}/${name}`)
      .filter((path) => readFileSync(path).includes(text));
  await Promise.all([
    members[0]!.of('a', PATIENT).add('a secret of a'),
    members[0]!.of('b', PATIENT).add('a secret of b'),
  ]);
  await until('all have it, in a file and in the log', () => holders('a secret of a').length >= 6);
  await members[2]!.stop();
  expect([await members[0]!.remove('a', PATIENT), await members[0]!.remove('a')]).toEqual([true, false]);
  await start(2);
  await until('it has gone', () => holders('a secret of a').length === 0, {
    everyMs: 500,
    retryErrors: true,
    explain: () => holders('a secret of a').join(),
  });
  expect([await members[2]!.of('a').texts(), await members[2]!.of('b').texts()]).toEqual([[], ['a secret of b']]);
});

test('a stale copy of a large tenant stays with one of the replicas', async () => {
  const { members, filesOf, at } = await tenantCluster(3);
  await members[0]!.of('a', PATIENT).fill(1_000);
  await until('all have it', () => areEqual(filesOf('a')));
  await members[0]!.copyTo(at('stale'), { key: 'a', consistency: 'stale' });
  expect(statSync(at('stale')).size).toBe(statSync(filesOf('a')[0]!).size);
});

test('a replica passes the questions of a stale copy on to the member that they name', async () => {
  const { members, filesOf, client } = await tenantCluster(3);
  await members[0]!.of('a', PATIENT).fill(1_000);
  await until('all have it', () => areEqual(filesOf('a')));
  const [receiver, named] = members.map(({ node }) => node.nodeId);
  const parts = callerPartsOf(client);
  const send = (call: { to: object }, read: never) =>
    parts.sender.send({ ...call, to: { ...call.to, near: receiver } } as never, read);
  const misled = { ...parts, sender: { send } as never };
  const kinds = new Set<string>();
  for await (const { kind } of copyOfTenant(misled, 'a', { consistency: 'stale', ...PATIENT }, named)) kinds.add(kind);
  expect(kinds).toEqual(new Set(['pieces']));
});
