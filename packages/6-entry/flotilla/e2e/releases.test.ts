import { appendFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort, Subprocess, temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test } from 'vitest';

const PACKAGES = fileURLToPath(new URL('../../../../node_modules', import.meta.url));
const DENO_FLAGS = ['--no-prompt', '--allow-net=127.0.0.1', '--allow-read=.', '--allow-write=data'];

/** Deno drops the unused imports of `hotel.ts`, and prints its function in another way than Node. */
const FILES = {
  'package.json': '{ "type": "module", "imports": { "#*": "./app/*.ts" } }',
  'app/marks.ts': "export const mark = (): string => '?';",
  'app/unused.ts': 'export const unused = 1;',
  'app/types.ts': 'export type Id = number;',
  'app/hotel.ts': `import { mark } from '#marks';
    import { type Id } from '#types';
    import { unused } from './unused.ts';
    export const migrations = ['CREATE TABLE rooms (id)'];
    export const commands = {
      add: (db: any, ids: Id[]) => (db as any).prepare(\`INSERT INTO rooms VALUES (\${ids.map(() => mark())})\`).run(...ids),
    };`,
  'member.ts': `import { replicate } from 'flotilla';
    import { defineDatabase } from 'flotilla/sqlite';
    import * as hotel from './app/hotel.ts';
    const threaded = defineDatabase({ ...hotel, module: new URL('app/hotel.ts', import.meta.url) });
    const machines = { threaded, plain: defineDatabase(hotel) };
    const member = await replicate({ machines, numGroups: 1, folder: 'data', listen: process.argv[2] });
    await member.machine('threaded').of('harbour', { timeoutMs: 120_000 }).add([1]);
    const [{ report }] = await (await member.client()).admin.statuses();
    console.log('ids', ...Object.keys(machines).map((name) => report.machines.databases[name].release.id));
    await member.stop();`,
};

/** Runs the application in a folder of its own. The result gives the release ids of a run's two databases. */
async function startIn(folder: string, program: string, flags: string[]) {
  for (const name of ['app', 'data']) mkdirSync(join(folder, name), { recursive: true });
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text);
  symlinkSync(PACKAGES, join(folder, 'node_modules'));
  const child = new Subprocess(program, [...flags, 'member.ts', `ws://127.0.0.1:${await freePort()}`], {
    cwd: folder,
    group: true,
  });
  onTestFinished(() => child[Symbol.asyncDispose]());
  return (run: number): Promise<string[]> =>
    child.until(
      'it has printed its ids',
      () => [...child.stdout.matchAll(/^ids (\w+) (\w+)/gm)][run]?.slice(1),
      120_000,
    );
}

test('Node and Deno see one release in two folders, and node --watch another after a helper has changed', async () => {
  const root = await temporaryFolder();
  onTestFinished(() => root[Symbol.asyncDispose]());
  const [here, there] = [join(root.path, 'node'), join(root.path, 'deno')];
  const onNode = await startIn(here, process.execPath, ['--watch']);
  const onDeno = await startIn(there, join(PACKAGES, '.bin/deno'), ['run', ...DENO_FLAGS, '--allow-sys=statfs']);
  const [id] = await onNode(0);
  expect([await onNode(0), await onDeno(0)]).toEqual([
    [id, id],
    [id, id],
  ]);
  appendFileSync(join(here, 'app/marks.ts'), '\n// Edited.');
  expect(await onNode(1)).not.toContain(id);
});
