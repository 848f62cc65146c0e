import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { nodeFiles } from './index.js';

const WITHOUT_SQLITE = ['--no-experimental-sqlite'];
const CONTAINER = ['unshare', '--pid', '--fork', '--mount-proc', '--kill-child'];

const hasContainers = spawnSync(CONTAINER[0]!, [...CONTAINER.slice(1), 'true']).status === 0;
const children: ReturnType<typeof spawn>[] = [];
let root: string;
let script: string;
let folder: string;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-'));
  script = join(root, 'child.mjs');
  const esbuild = createRequire(import.meta.url).resolve('esbuild/bin/esbuild');
  const entry = fileURLToPath(new URL('../test/owning-child.ts', import.meta.url));
  const options = ['--bundle', '--format=esm', '--platform=node', '--conditions=@flotilla/source', '--log-level=error'];
  execFileSync(esbuild, [entry, ...options, `--outfile=${script}`]);
});
beforeEach(async () => {
  folder = await mkdtemp(join(root, 'data-'));
});
afterEach(() => {
  for (const child of children.splice(0)) child.kill('SIGKILL');
});
afterAll(() => rm(root, { recursive: true }));

/** Starts a process that tries to lock the folder; resolves to its output. */
async function contend({ flags = [] as string[], deed = 'own', container = false, at = folder } = {}) {
  const words = [...(container ? CONTAINER : []), process.execPath, ...flags, script, at, deed];
  const child = spawn(words[0]!, words.slice(1), { stdio: ['pipe', 'pipe', 'inherit'] });
  children.push(child);
  const [said] = await once(child.stdout, 'data');
  return { child, said: String(said).trim() };
}

test.each([
  ['an owner without SQLite and one with it', WITHOUT_SQLITE, []],
  ['an owner with SQLite and one without it', [], WITHOUT_SQLITE],
  ['two owners without SQLite', WITHOUT_SQLITE, WITHOUT_SQLITE],
])('%s exclude each other', async (_, first, second) => {
  const owner = await contend({ flags: first });
  expect(owner.said).toBe('owner');
  const other = await contend({ flags: second });
  expect(other.said).toContain(`in use by process ${owner.child.pid}.`);
  owner.child.kill('SIGKILL');
  await once(owner.child, 'exit');
  expect((await contend({ flags: second })).said).toBe('owner');
});

test('copying the folder does not release its lock, and the copy is unlocked', async () => {
  const owner = await contend({ deed: 'copy' });
  expect(owner.said).toBe('owner');
  expect((await contend()).said).toContain(`in use by process ${owner.child.pid}.`);
  expect((await contend({ at: `${folder}-copy` })).said).toBe('owner');
});

test('garbage collection does not release the lock', async () => {
  expect((await contend()).said).toBe('owner');
  children.pop()?.kill('SIGKILL');
  for (const start of ['first', 'second']) {
    const owner = await contend({ flags: ['--expose-gc'], deed: 'collect' });
    expect(owner.said, start).toBe('owner');
    expect((await contend()).said, start).toContain('in use by process');
    owner.child.kill('SIGKILL');
    await once(owner.child, 'exit');
  }
});

describe.runIf(hasContainers)('containers that share a volume', () => {
  test.each([
    ['with SQLite', [], 'own'],
    ['with SQLite, after a copy by the owner', [], 'copy'],
    ['without SQLite', WITHOUT_SQLITE, 'own'],
  ])('only one container gets the lock, %s', async (_, flags, deed) => {
    expect((await contend({ flags, deed, container: true })).said).toBe('owner');
    const other = await contend({ flags, container: true });
    expect(other.said).toContain('in use by process 1 of the computer or container ');
    expect(other.said).not.toContain('this process');
  });

  test('an owner that died does not keep other containers out', async () => {
    const owner = await contend({ flags: WITHOUT_SQLITE, container: true });
    owner.child.kill('SIGKILL');
    await once(owner.child, 'close');
    expect((await contend({ container: true })).said).toBe('owner');
  });
});

test('a second lock by the same process says so, and releasing leaves only the lock file', async () => {
  const files = nodeFiles(folder);
  const lock = await files.lock('.');
  await expect(files.lock('.')).rejects.toMatchObject({
    code: 'StorageLocked',
    details: { path: folder },
    message: expect.stringContaining('in use by this process'),
  });
  await lock.release();
  expect(await readdir(folder)).toEqual(['lock']);
  await (await files.lock('.')).release();
});

test.each(['', '{"pid":4194303,"started":"no"}', `{"pid":${process.pid},"started":"another boot/1"}`, '{"pid":'])(
  'a stale owner file does not lock the folder: %j',
  async (stale) => {
    await writeFile(join(folder, 'lock.owner'), stale);
    await (await nodeFiles(folder).lock('.')).release();
  },
);

test.runIf(process.platform === 'linux')('version 0.1.0 without SQLite is detected by its owner file', async () => {
  const owner = await contend({ flags: WITHOUT_SQLITE });
  const { pid, started } = JSON.parse(await readFile(join(folder, 'lock.owner'), 'utf8'));
  const other = join(folder, 'other');
  await mkdir(other);
  await writeFile(join(other, 'lock.owner'), JSON.stringify({ pid, started }));
  await expect(nodeFiles(other).lock('.')).rejects.toMatchObject({
    code: 'StorageLocked',
    message: expect.stringContaining(`process ${owner.child.pid}`),
  });
});
