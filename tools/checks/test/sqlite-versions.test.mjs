// Members of one SQLite group on runtimes whose SQLite gives different results.
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { commandLine, freePorts, repository, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fetchDeno, fetchNode } from '../src/fetch-tool.mjs';

const PATIENCE_MS = 60_000;
const IDS = [1, 2, 3];
/** The SQLite of this Deno writes a float with 15 digits, and leaves an empty text out of `concat_ws`. */
const OLDER = '2.8.0';

const PROGRAM = join(import.meta.dirname, '../testdata/sqlite-member.mjs');

function commandLineOf(runtime, program) {
  if (runtime !== 'older') return commandLine(runtime, undefined, program);
  return { ...commandLine('deno', undefined, program), command: fetchDeno(OLDER) };
}

async function newGroup() {
  const folder = await temporaryFolder();
  const stack = new AsyncDisposableStack();
  stack.use(folder);
  onTestFinished(() => stack.disposeAsync());
  const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `ws://127.0.0.1:${port}`]));
  const running = new Map();
  const start = async (id, runtime, env) => {
    await running.get(id)?.end('SIGKILL');
    const { command, args } = commandLineOf(runtime, PROGRAM);
    const words = [
      ...args,
      pathToFileURL(join(repository, 'dist/sqlite.js')).href,
      JSON.stringify({ id, members, folder: `${id}` }),
    ];
    running.set(id, stack.use(new Subprocess(command, words, { cwd: folder.path, env, interactive: true })));
  };
  const run = async (id, sql) => {
    const member = running.get(id);
    const from = member.stdout.length;
    member.child.stdin.write(`${sql}\n`);
    return JSON.parse(
      await member.until(sql, () => /^answer (.*)\n/m.exec(member.stdout.slice(from))?.[1], 2 * PATIENCE_MS),
    );
  };
  const expectOnAll = async (texts) => {
    for (const id of IDS) await vi.waitFor(async () => expect(await run(id, 'SELECT 1')).toEqual(texts), PATIENCE_MS);
  };
  return { running, start, run, expectOnAll };
}

test('a move to a newer SQLite changes no acknowledged value, and all members take commands in between', async () => {
  const { running, start, run, expectOnAll } = await newGroup();
  await Promise.all(IDS.map((id) => start(id, 'older')));
  let texts = await run(1, 'INSERT INTO t VALUES (0.1 + 0.2)');
  for (const upgraded of IDS) {
    await start(upgraded, 'node');
    await expectOnAll(texts);
    const reports = IDS.map((id) => running.get(id).stdout.split('failed ').length);
    for (const id of IDS) {
      const next = await run(id, 'INSERT INTO t VALUES (0.1 + 0.2)');
      expect(next).toEqual([...texts, id <= upgraded ? '0.30000000000000004' : '0.3']);
      texts = next;
    }
    for (const id of upgraded < 3 ? [1, 3] : [])
      expect(await run(id, "INSERT INTO t VALUES (concat_ws(',', '', 'a'))")).toBe('IncompatibleVersion');
    if (upgraded === 2)
      expect(await run(1, 'CREATE TABLE u (a); ALTER TABLE u ALTER a SET NOT NULL')).toBe('IncompatibleVersion');
    await expectOnAll(texts);
    expect(IDS.map((id) => running.get(id).stdout.split('failed ').length)).toEqual(reports);
  }
});

test('a log that only another SQLite is left to replay waits for the version that wrote it', async () => {
  const { running, start, run, expectOnAll } = await newGroup();
  await Promise.all(IDS.map((id) => start(id, 'older')));
  await expectOnAll([]);
  // The first writes are followed by a checkpoint.
  for (const value of ['1', '2', '0.1 + 0.2']) await run(1, `INSERT INTO t VALUES (${value})`);
  await Promise.all(IDS.map((id) => start(id, 'node')));
  // Once two have stopped, the third may never hear that the write is committed.
  const stopped = await vi.waitUntil(
    () => IDS.find((id) => running.get(id).stdout.includes('- member 3')),
    PATIENCE_MS,
  );
  // A supervisor may restart it first.
  await start(stopped, 'node');
  await vi.waitFor(() => expect(running.get(stopped).stdout).toContain('- member 3'), PATIENCE_MS);
  expect(running.get(stopped).stdout).toContain(OLDER);
  await start(stopped, 'older');
  await expectOnAll(['1', '2', '0.3']);
});

test('a function that Deno lacks is refused, also while the member on Deno is away', async () => {
  const { running, start, run, expectOnAll } = await newGroup();
  await Promise.all(IDS.map((id) => start(id, id === 3 ? 'deno' : 'node')));
  await expectOnAll([]);
  await running.get(3).end('SIGKILL');
  expect(await run(1, "INSERT INTO t VALUES ('debit'); INSERT INTO t VALUES (pow(2, 2))")).toBe('IncompatibleVersion');
  expect(await run(1, 'INSERT INTO t VALUES (sqrt(4))')).toEqual(['2.0']);
});

test('a write is not acknowledged before the members with another SQLite have returned and tried it', async () => {
  const { running, start, run, expectOnAll } = await newGroup();
  await Promise.all(IDS.map((id) => start(id, id === 1 ? 'node' : 'older')));
  await expectOnAll([]);
  await Promise.all([2, 3].map((id) => running.get(id).end('SIGKILL')));
  const answer = run(1, "INSERT INTO t VALUES (concat_ws(',', '', 'a'))");
  await Promise.all([2, 3].map((id) => start(id, 'older')));
  expect(await answer).toBe('IncompatibleVersion');
});

test('a statement whose calls of date() would fill the heap of Node is refused, and the member goes on', async () => {
  const { start, run } = await newGroup();
  await Promise.all(IDS.map((id) => start(id, 'node', { NODE_OPTIONS: '--max-old-space-size=96' })));
  const countDates = (rows) =>
    `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ${rows}) ` +
    "INSERT INTO t SELECT count(datetime(i, 'unixepoch')) FROM n";
  expect(await run(1, countDates(5_000_000))).toBe('LimitExceeded');
  expect(await run(1, countDates(50_000))).toEqual(['50000']);
});

test.for(['the oldest Node', 'Node', 'the oldest Deno'])(
  'a tenant binds numbered parameters by their place on %s',
  (which) => {
    const cases = [
      ['SELECT ?2 || ?1', ['a', 'b'], 'ba'],
      ['SELECT ?1 || ? || ?01', ['a', 'b'], 'aba'],
      ['SELECT ? || ?1', ['a'], 'aa'],
      ['SELECT :x || ?1 || ?3 || ? || :x', [{ x: 'x' }, 'a', 'b', 'c'], 'xxbcx'],
      ["SELECT '?2' /* ?3 */ || ?1", [{ '?1': 'a' }], '?2a'],
    ];
    const program = `
    const { sqliteInMemory } = await import('${pathToFileURL(join(repository, 'dist/sqlite.js')).href}');
    const first = (db, sql, values) => Object.values(db.prepare(sql).get(...values))[0];
    const tenants = await sqliteInMemory({ numGroups: 1, migrations: [], commands: { first } });
    for (const [sql, values] of ${JSON.stringify(cases)}) console.log(await tenants.of('a').first(sql, values));`;
    const node = which === 'the oldest Node' ? fetchNode('26.0.0') : process.execPath;
    const [command, ...flags] =
      which === 'the oldest Deno' ? [fetchDeno(OLDER), 'eval', '--no-lock'] : [node, '--input-type=module', '-e'];
    const printed = execFileSync(command, [...flags, program], { encoding: 'utf8' });
    expect(printed.trim().split('\n')).toEqual(cases.map((each) => each[2]));
  },
);
