import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { manualRuntime, until } from '../../../../1-basics/runtime/test/real-io.js';
import { FolderWatch } from './folder-watch.js';

let root: string;
let folder: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-'));
  folder = join(root, 'data');
  await mkdir(folder);
});
afterEach(() => rm(root, { recursive: true, force: true }));

test.each([
  ['removed', () => rm(folder, { recursive: true })],
  [
    'replaced',
    async () => {
      await rename(folder, `${folder}.old`);
      await mkdir(folder);
    },
  ],
])('a data folder that is %s under a running server is reported once', async (_, happens) => {
  const looks: (() => void)[] = [];
  const setTimer = (_ms: number, look: () => void) => {
    looks.push(look);
    return { cancel: () => undefined };
  };
  const error = vi.fn();
  using watch = new FolderWatch(folder, { ...manualRuntime(), setTimer }, { error });
  await until(() => looks.length === 1);
  expect(watch.check()).toMatchObject({ ok: true, warning: false });
  await happens();
  looks[0]?.();
  await until(() => watch.problem !== undefined);
  expect(watch.check()).toMatchObject({ ok: true, warning: true, detail: expect.stringContaining('was removed') });
  expect(error).toHaveBeenCalledExactlyOnceWith('data_folder.gone', expect.objectContaining({ folder }));
  expect(looks).toHaveLength(1);
});
