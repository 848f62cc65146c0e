import { cp, mkdir, mkdtempDisposable, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../1-basics/runtime/test/real-io.js';
import { openCopyMark } from './node-copy-mark.js';

const markOf = (folder: string): string => join(folder, 'identity', 'copy-mark');

/** Opens the mark, sets it unless it shows a copy, and closes it, as a node does. */
async function isCopy(folder: string, setTo?: boolean): Promise<boolean> {
  const mark = await openCopyMark(folder);
  if (setTo !== undefined || !mark.isCopy) mark.set(setTo ?? false);
  await mark.close();
  // File times are coarse.
  const { birthtimeMs } = await stat(markOf(folder));
  await until(async () => {
    await writeFile(`${folder}.clock`, '');
    return (await stat(`${folder}.clock`)).ctimeMs > birthtimeMs + 2;
  });
  return mark.isCopy;
}

async function usedFolder(): Promise<string> {
  const parent = await mkdtempDisposable(join(tmpdir(), 'flotilla-'));
  onTestFinished(() => parent.remove());
  const folder = join(parent.path, 'data');
  await mkdir(join(folder, 'identity'), { recursive: true });
  expect(await isCopy(folder)).toBe(false);
  return folder;
}

test('a folder that is opened again or renamed is no copy', async () => {
  const folder = await usedFolder();
  expect(await isCopy(folder)).toBe(false);
  await rename(folder, `${folder}.new`);
  expect(await isCopy(`${folder}.new`)).toBe(false);
});

test('a copy stays one until its node has caught up', async () => {
  const folder = await usedFolder();
  await cp(folder, `${folder}.copy`, { recursive: true, preserveTimestamps: true });
  expect(await isCopy(`${folder}.copy`)).toBe(true);
  expect(await isCopy(`${folder}.copy`, false)).toBe(true);
  expect(await isCopy(`${folder}.copy`)).toBe(false);
});

test('a copy is found if it is written over the files of the folder', async () => {
  const folder = await usedFolder();
  const copy = await readFile(markOf(folder));
  await isCopy(folder);
  await writeFile(markOf(folder), copy);
  expect(await isCopy(folder)).toBe(true);
});

test('a folder that was marked as a copy stays one until its mark is deleted', async () => {
  const folder = await usedFolder();
  await isCopy(folder, true);
  expect(await isCopy(folder)).toBe(true);
  await rm(markOf(folder));
  expect(await isCopy(folder)).toBe(false);
});
