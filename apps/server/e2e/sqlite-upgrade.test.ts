import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePorts, repository, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { buildLibrary, hasCommit } from './harness/releases.js';

/** The latest first. While a member of 0.6 is left, the others write only what it can apply. */
const RELEASES = [
  { version: '0.11.0', commit: 'd9453e3f', refusesAnalyze: false },
  { version: '0.10.0', commit: 'bf4274ba', refusesAnalyze: false },
  { version: '0.9.0', commit: '19763389', refusesAnalyze: false },
  { version: '0.8.0', commit: '6a189e3f', refusesAnalyze: false },
  { version: '0.7.0', commit: 'ce054e79', refusesAnalyze: false },
  { version: '0.6.0', commit: 'bbd7597d', refusesAnalyze: true },
];
const IDS = [1, 2, 3];
const PATIENCE_MS = 60_000;

/** A member. It runs each line of its input as a command, and prints the rows of the table or the code of the error. */
const PROGRAM = `
import { createInterface } from 'node:readline';
const { replicateSqlite } = await import(process.argv[2]);
const member = await replicateSqlite({
  ...JSON.parse(process.argv[3]),
  commands: { run: (db, sql) => (db.exec(sql), db.prepare('SELECT * FROM t').all()) },
});
for await (const sql of createInterface({ input: process.stdin })) {
  const answer = await member.with({ timeoutMs: ${PATIENCE_MS} }).commands.run(sql).catch((error) => error.code);
  console.log('answer ' + JSON.stringify(answer));
}`;
const MIGRATIONS = [
  "CREATE TABLE t (member, chance DEFAULT (hex(randomblob(4))), at DEFAULT (datetime('subsec')))",
  'CREATE INDEX by_chance ON t (chance)',
];

async function run(member: Subprocess, sql: string): Promise<unknown> {
  const start = member.stdout.length;
  member.child.stdin!.write(`${sql}\n`);
  return JSON.parse(
    await member.until(sql, () => /^answer (.*)\n/m.exec(member.stdout.slice(start))?.[1], PATIENCE_MS),
  );
}

test.for(process.env['FLOTILLA_FULL'] === '1' ? RELEASES : RELEASES.slice(0, 1))(
  'SQLite members of release $version are killed and upgraded one by one, and all take commands in between',
  async ({ commit, refusesAnalyze }, context) => {
    context.skip(!hasCommit(commit), 'the history of this clone lacks the release');
    await using folder = await temporaryFolder();
    await using stack = new AsyncDisposableStack();
    const earlier = await buildLibrary(commit, join(folder.path, 'release'), 'sqlite');
    await writeFile(join(folder.path, 'member.mjs'), PROGRAM);
    const members = Object.fromEntries((await freePorts(3)).map((port, at) => [at + 1, `ws://127.0.0.1:${port}`]));
    const start = (id: number, library: string, migrations: readonly string[]): Subprocess => {
      const options = JSON.stringify({ id, members, folder: `${id}`, migrations });
      const args = ['member.mjs', pathToFileURL(library).href, options];
      return stack.use(new Subprocess(process.execPath, args, { cwd: folder.path, interactive: true }));
    };
    const running = IDS.map((id) => start(id, earlier, MIGRATIONS.slice(0, 1)));
    let rows: unknown[] = [];
    const writeThroughAll = async (): Promise<void> => {
      for (const [at, member] of running.entries()) {
        const next = await run(member, `INSERT INTO t (member) VALUES (${at + 1})`);
        expect(next).toEqual([...rows, expect.objectContaining({ member: at + 1 })]);
        rows = next as unknown[];
      }
    };

    for (const [at, id] of IDS.entries()) {
      await writeThroughAll();
      if (at > 0) expect(await run(running[0]!, 'ANALYZE')).toEqual(refusesAnalyze ? 'IncompatibleVersion' : rows);
      await running[at]!.end('SIGKILL');
      running[at] = start(id, join(repository, 'dist/sqlite.js'), MIGRATIONS);
    }
    await writeThroughAll();
    for (const member of running) expect(await run(member, 'ANALYZE')).toEqual(rows);
  },
);

test('members with tenants of release 0.8.0 are upgraded one by one, and their histories stay valid', async (context) => {
  const commit = '6a189e3f';
  context.skip(!hasCommit(commit), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  await using stack = new AsyncDisposableStack();
  const [earlier, present] = [
    await buildLibrary(commit, join(folder.path, 'release'), 'sqlite'),
    join(repository, 'dist/sqlite.js'),
  ];
  // The first word of a line is the tenant.
  const program = PROGRAM.replace(
    /member\.with\((.*?)\)\.commands\.run\(sql\)/,
    'member.of(sql.split(" ")[0], $1).run(sql.replace(/^\\w+/, ""))',
  );
  await writeFile(join(folder.path, 'member.mjs'), program);
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const start = (at: number, library: string, migrations: readonly string[]): Subprocess => {
    const options = JSON.stringify({ listen: seeds[at], seeds, folder: `${at}`, numGroups: 3, migrations });
    const args = ['member.mjs', pathToFileURL(library).href, options];
    return stack.use(new Subprocess(process.execPath, args, { cwd: folder.path, interactive: true }));
  };
  const first = ['CREATE TABLE t (count); INSERT INTO t VALUES (0)', 'UPDATE t SET count = count + 100'];
  const edited = first.with(1, `-- flotilla: edited\n${first[1]} WHERE count = 0`);
  const running = seeds.map((_, at) => start(at, earlier, first));
  expect(await run(running[0]!, 'idle SELECT 1')).toEqual([{ count: 100 }]);
  const counts = new Map<string, number>();
  for (const at of seeds.keys()) {
    await running[at]!.end('SIGKILL');
    running[at] = start(at, present, edited);
    // Each round creates a tenant, and calls those that either release has created.
    for (const key of [...counts.keys(), `round${at}`]) {
      for (const member of running) {
        counts.set(key, (counts.get(key) ?? 100) + 1);
        expect(await run(member, `${key} UPDATE t SET count = count + 1`)).toEqual([{ count: counts.get(key) }]);
      }
    }
  }
  await running[0]!.end('SIGKILL');
  running[0] = start(0, present, [...edited, 'ALTER TABLE t ADD added DEFAULT 1']);
  expect(await run(running[0], 'idle SELECT 1')).toEqual([{ count: 100, added: 1 }]);
});
