import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePorts, repository, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, test } from 'vitest';
import { buildLibrary, hasLastRelease } from './harness/releases.js';

const PATIENCE_MS = 60_000;

/** A member. Each line of its input is a tenant and a command. It prints the table, or the code of the error. */
const PROGRAM = `
import { createInterface } from 'node:readline';
const { replicateSqlite } = await import(process.argv[2]);
const member = await replicateSqlite({
  ...JSON.parse(process.argv[3]),
  commands: { run: (db, sql) => (db.exec(sql), db.prepare('SELECT * FROM t').all()) },
});
for await (const line of createInterface({ input: process.stdin })) {
  const [key, ...words] = line.split(' ');
  const answer = await member.of(key, { timeoutMs: ${PATIENCE_MS} }).run(words.join(' ')).catch((error) => error.code);
  console.log('answer ' + JSON.stringify(answer));
}`;

async function run(member: Subprocess, sql: string): Promise<unknown> {
  const start = member.stdout.length;
  member.child.stdin!.write(`${sql}\n`);
  return JSON.parse(
    await member.until(sql, () => /^answer (.*)\n/m.exec(member.stdout.slice(start))?.[1], PATIENCE_MS),
  );
}

test('members with tenants of the last release are upgraded one by one, and their histories stay valid', async (context) => {
  context.skip(!hasLastRelease(), 'the history of this clone lacks the release');
  await using folder = await temporaryFolder();
  await using stack = new AsyncDisposableStack();
  const [earlier, present] = [
    await buildLibrary(join(folder.path, 'release'), 'sqlite'),
    join(repository, 'dist/sqlite.js'),
  ];
  await writeFile(join(folder.path, 'member.mjs'), PROGRAM);
  const seeds = (await freePorts(3)).map((port) => `ws://127.0.0.1:${port}`);
  const start = (at: number, library: string, migrations: readonly string[]): Subprocess => {
    const options = JSON.stringify({ listen: seeds[at], seeds, folder: `${at}`, numGroups: 3, migrations });
    const args = ['member.mjs', pathToFileURL(library).href, options];
    return stack.use(new Subprocess(process.execPath, args, { cwd: folder.path, interactive: true }));
  };
  const first = ['CREATE TABLE t (count); INSERT INTO t VALUES (0)', 'UPDATE t SET count = count + 100'];
  const edited = first.with(1, `-- flotilla: edited from 2bd776936dd2\n${first[1]} WHERE count = 0`);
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
