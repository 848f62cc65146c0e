import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { temporaryFolder } from '@flotilla/fleet';
import { expect, onTestFinished, test, vi } from 'vitest';
import { temporaryFolderFor } from './temporary-folder.js';

test('the folder is private, is in the first place that can be written, and is removed afterwards', async () => {
  await using places = await temporaryFolder();
  await using other = await temporaryFolder();
  const [good, missing] = [places.path, `${places.path}/missing`];
  const cwd = vi.spyOn(process, 'cwd');
  onTestFinished(() => {
    cwd.mockRestore();
    vi.unstubAllEnvs();
  });
  const folderWith = (system: string, working: string, ofBackup: string) => {
    vi.stubEnv('TMPDIR', system);
    cwd.mockReturnValue(working);
    return temporaryFolderFor(`${ofBackup}/nightly.backup`);
  };
  for (const [system, working, ofBackup] of [
    [good, other.path, other.path],
    [missing, good, other.path],
    [missing, missing, good],
  ] as const) {
    const folder = folderWith(system, working, ofBackup);
    const path = folder.path();
    expect([dirname(path), statSync(path).mode & 0o777, folder.path()]).toEqual([good, 0o700, path]);
    folder[Symbol.dispose]();
    expect(existsSync(path)).toBe(false);
  }
  using nowhere = folderWith(missing, missing, missing);
  expect(nowhere.path).toThrow(expect.objectContaining({ code: 'InvalidConfig' }));
});
