import { rmSync, writeFileSync } from 'node:fs';
import { FlotillaError } from '@flotilla/errors';
import { expect, test, vi } from 'vitest';
import { DatabaseFile } from '../src/deprecated-single-database/files/database-file.js';
import { Standing } from '../src/deprecated-single-database/healing/standing.js';
import { INVOICES, zeroPage } from './damage.js';
import { newGroup } from './group.js';

const PATIENT = { timeoutMs: 100_000 };
const WAIT = { timeout: 100_000, interval: 100 };

async function startBank(size = 3) {
  const group = await newGroup(size, {
    migrations: [`CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1); ${INVOICES}`],
    commands: { run: (db, sql: string) => db.exec(sql) },
    queries: { all: (db, sql: string) => db.prepare(sql, { returnArrays: true }).all().flat() },
  });
  const members = await group.startAll();
  await Promise.all(members.map((member) => member.ready(PATIENT)));
  const on = (id: number) => members[id - 1]!.of(PATIENT);
  /** Calls `harm` while these members are stopped. */
  const restart = async (ids: readonly number[], harm: (id: number) => void = () => undefined): Promise<void> => {
    for (const id of ids) await on(id).all('SELECT 1');
    await Promise.all(ids.map((id) => members[id - 1]!.stop()));
    for (const id of ids) {
      harm(id);
      members[id - 1] = await group.start(id);
    }
  };
  const expectOnAll = async (sql: string, rows: unknown[]): Promise<void> => {
    for (const at of members.keys())
      await vi.waitFor(async () => expect(await on(at + 1).all(sql)).toEqual(rows), WAIT);
  };
  /** The members that have failed with this code. */
  const failedWith = (code: string): number[] =>
    [...new Set(group.failures.flatMap(({ id, error }) => (error.code === code ? [id] : [])))].toSorted(
      (a, b) => a - b,
    );
  /** The file that would choose the copy of a member, as another member names it to the operator. */
  const choiceOf = (id: number): Promise<string> =>
    vi.waitFor(() => {
      const words = group.failures.flatMap(({ error }) => error.message.split(' '));
      const path = words.find((word) => word.startsWith(group.path(`${id}/`)) && word.includes('keep-copy'));
      expect(path).toBeDefined();
      return path!;
    }, WAIT);
  return { ...group, members, on, restart, expectOnAll, failedWith, choiceOf };
}

test('a member that differs from two others is rebuilt when it has room, and they never stop', async () => {
  const { on, restart, edit, expectOnAll, failures } = await startBank();
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41'));
  const full = new FlotillaError('StorageFull', { message: 'no room', details: {} });
  using replace = vi.spyOn(DatabaseFile.prototype, 'replace').mockRejectedValueOnce(full);
  await on(2).run('UPDATE t SET a = a + 1');
  await expectOnAll('SELECT a FROM t', [2]);
  expect(new Set(failures.map(({ id }) => id))).toEqual(new Set([1]));
  expect(replace).toHaveBeenCalledTimes(2);
});

test('two that agree overrule the member that ran the command, and report it', async () => {
  const { on, restart, edit, expectOnAll, failedWith } = await startBank();
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41; DELETE FROM invoices'));
  await on(1)
    .run('UPDATE t SET a = a + 1')
    .catch((error) => expect(error.outcome).toBe('unknown'));
  await expectOnAll('SELECT a, (SELECT count(*) FROM invoices) FROM t', [2, 2000]);
  expect([failedWith('GroupStopped'), failedWith('StorageCorrupt')]).toEqual([
    [1, 2, 3],
    [2, 3],
  ]);
});

test.for([
  { chosen: 1, rows: [1, 41], invoices: 0 },
  { chosen: 3, rows: [1], invoices: 2000 },
])('if a statement fails on two members, all wait until the copy of member $chosen is chosen', async (expected) => {
  const { on, restart, edit, expectOnAll, choiceOf, members } = await startBank();
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41'));
  await members[0]!.ready(PATIENT);
  const calling = on(1)
    .run('DELETE FROM invoices; INSERT INTO t VALUES (1)')
    .catch(() => undefined);
  const choice = await choiceOf(expected.chosen);
  await expect(on(2).all('SELECT 1')).rejects.toThrow('GroupStopped');
  writeFileSync(choice, '');
  await calling;
  await expectOnAll('SELECT a FROM t ORDER BY a', expected.rows);
  await expectOnAll('SELECT count(*) FROM invoices', [expected.invoices]);
});

test('one copy does not replace another, until the third member returns and decides', async () => {
  const { on, restart, edit, expectOnAll, choiceOf, members, start } = await startBank();
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41'));
  await members[2]!.stop();
  const calling = on(1)
    .run('UPDATE t SET a = a + 1')
    .catch(() => undefined);
  await choiceOf(2);
  members[2] = await start(3);
  await calling;
  await expectOnAll('SELECT a FROM t', [2]);
});

test('a member with a damaged page is rebuilt, and not from another that is damaged', async () => {
  const { on, restart, fileOf, expectOnAll, members, failedWith } = await startBank();
  await restart([1, 2], (id) => zeroPage(fileOf(id), `invoice ${id}000.`));
  await members[0]!.ready(PATIENT);
  await expect(on(1).all('SELECT * FROM invoices')).rejects.toThrow('StorageCorrupt');
  await expectOnAll('SELECT count(text) FROM invoices', [2000]);
  expect(failedWith('GroupStopped')).toEqual([1, 2]);
});

test('if all files are damaged, the members go on with their other pages, also beside a new one without a file', async () => {
  const { on, restart, fileOf, expectOnAll, start, members, addresses } = await startBank(2);
  await restart([1, 2], (id) => zeroPage(fileOf(id), 'invoice 1000.'));
  await expectOnAll('SELECT a FROM t', [1]);
  await start(3, { join: true });
  await expect(members[0]!.node.addMember(3, addresses[2]!, { timeoutMs: 3_000 })).rejects.toThrow(FlotillaError);
  await expectOnAll('SELECT a FROM t', [1]);
  await expect(on(1).all('SELECT * FROM invoices')).rejects.toThrow('StorageCorrupt');
  await expectOnAll('SELECT a FROM t', [1]);
});

test('a member whose copy is disputed sends no snapshot, also when the other member is away', async () => {
  const { on, restart, edit, expectOnAll, choiceOf, members, start, path } = await startBank();
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41'));
  await members[2]!.stop();
  rmSync(path('3/machines'), { recursive: true });
  const calling = members[0]!
    .of({ timeoutMs: 5_000 })
    .run('UPDATE t SET a = a + 1')
    .catch(() => undefined);
  const choice = await choiceOf(2);
  await calling;
  await Promise.all(members.slice(0, 2).map(({ stop }) => stop()));
  using check = vi.spyOn(Standing.prototype, 'checkUndisputed');
  members[0] = await start(1);
  members[2] = await start(3);
  await vi.waitFor(() => expect(check.mock.settledResults[0]?.type).toBe('rejected'), WAIT);
  writeFileSync(choice, '');
  members[1] = await start(2);
  await vi.waitFor(async () => expect(await on(3).all('SELECT a FROM t')).toEqual([2]), WAIT);
  await expectOnAll('SELECT a FROM t', [2]);
});

test.for([
  ['ran the command', 2],
  ['objected', 1],
] as const)('deleting the bad file ends a dispute, if the good copy is the one that %s', async ([, author]) => {
  const { restart, edit, expectOnAll, choiceOf, members, start, path } = await startBank(2);
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41'));
  const calling = members[author - 1]!.of({ timeoutMs: 5_000 })
    .run('UPDATE t SET a = a + 1')
    .catch(() => undefined);
  await Promise.all([choiceOf(2), calling]);
  await members[0]!.stop();
  rmSync(path('1/machines'), { recursive: true });
  members[0] = await start(1);
  await expectOnAll('SELECT a FROM t', [2]);
});

test('a member that is behind does not outvote a copy that was chosen at a later write', async () => {
  const { on, restart, edit, expectOnAll, choiceOf, members, start } = await startBank();
  await on(3).all('SELECT 1');
  await members[2]!.stop();
  await on(2).run("UPDATE invoices SET text = 'paid'");
  await restart([1], (id) => edit(id, 'UPDATE t SET a = 41'));
  const calling = members[0]!
    .of({ timeoutMs: 5_000 })
    .run('UPDATE t SET a = a + 1')
    .catch(() => undefined);
  const [choice] = await Promise.all([choiceOf(2), calling]);
  await Promise.all(members.slice(0, 2).map(({ stop }) => stop()));
  writeFileSync(choice, '');
  members.splice(0, 3, ...(await Promise.all([1, 2, 3].map((id) => start(id)))));
  await expectOnAll('SELECT a FROM t', [2]);
});

test('a member that has missed how the others went on learns it before its first call', async () => {
  const { on, restart, edit } = await startBank();
  await restart([1, 2, 3], (id) =>
    edit(id, id === 1 ? 'UPDATE t SET a = 41' : 'UPDATE flotilla_state SET deviation = 7'),
  );
  expect(await on(1).all('SELECT a FROM t')).toEqual([1]);
});

test('a flaw that all files have stops no majority when a copy finds it', async () => {
  const { restart, fileOf, expectOnAll, members, path, failedWith, failures } = await startBank();
  await restart([1, 2, 3], (id) => zeroPage(fileOf(id), 'invoice 1000.'));
  await expectOnAll('SELECT a FROM t', [1]);
  await expect(members[0]!.copyTo(path('copy'))).rejects.toThrow('StorageCorrupt');
  await vi.waitUntil(() => failures.length > 0, WAIT);
  await expectOnAll('SELECT a FROM t', [1]);
  expect(failedWith('GroupStopped')).toEqual([1]);
});
