import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assert, expect, onTestFinished, test } from 'vitest';
import { openNodeStorage } from './index.js';

async function opened() {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-'));
  const storage = await openNodeStorage({ folder });
  onTestFinished(() => storage.close().then(() => rm(folder, { recursive: true })));
  assert(storage.machineFolders !== undefined);
  return { machines: join(folder, 'machines'), folders: storage.machineFolders };
}

test('the folder of a group keeps its files until it is removed with all of them, and nothing else is touched', async () => {
  const { machines, folders } = await opened();
  expect(await folders.list()).toEqual([]);
  await mkdir(join(await folders.open(1), 'tables'));
  await writeFile(join(await folders.open(1), 'tables', 'rows'), 'rows');
  await writeFile(join(machines, 'notes'), 'notes');
  expect(await folders.open(12)).toBe(join(machines, 'group-12'));
  await folders.remove(1);
  await folders.remove(1);
  expect(await folders.list()).toEqual([12]);
  expect((await readdir(machines)).toSorted()).toEqual(['group-12', 'notes']);
});

test('a folder that is set aside keeps its files under a new name, unless it has none', async () => {
  const { machines, folders } = await opened();
  for (const name of ['first', 'second']) {
    await writeFile(join(await folders.open(1), name), name);
    expect(await readdir((await folders.setAside?.(1)) ?? '')).toEqual([name]);
  }
  await folders.open(1);
  expect([await folders.setAside?.(1), await folders.setAside?.(2)]).toEqual([undefined, undefined]);
  expect(await folders.list()).toEqual([]);
  expect((await readdir(machines)).toSorted()).toEqual(['group-1.kept-1', 'group-1.kept-2']);
});

test('a file named machines disturbs only a machine on disk', async () => {
  const { machines, folders } = await opened();
  await writeFile(machines, 'a list');
  await folders.remove(1);
  expect(await folders.list()).toEqual([]);
  await expect(folders.open(1)).rejects.toMatchObject({ code: 'StorageFailed' });
});

test('a folder that was about to be removed is not kept, unless it was opened since', async () => {
  const { machines, folders } = await opened();
  for (const group of [1, 2, 3]) {
    await writeFile(join(await folders.open(group), 'rows'), 'rows');
    await folders.markLeaving?.(group);
  }
  await folders.open(2);
  await rm(join(machines, 'group-3'), { recursive: true });
  for (const group of await folders.list()) await folders.setAside?.(group);
  expect(await readdir(machines)).toEqual(['group-2.kept-1']);
});
