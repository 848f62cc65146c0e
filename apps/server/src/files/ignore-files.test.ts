import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ignoreInProject } from './ignore-files.js';

async function folderWith(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'flotilla-ignore-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), text);
  }
  return folder;
}

test('a key is listed once for git and for each image build of its repository', async () => {
  const folder = await folderWith({
    Dockerfile: '',
    'project/.git': '',
    'project/.containerignore': 'dist',
    'project/app/Dockerfile': '',
    'project/app/tls[1]/key.pem': '',
  });
  const ignore = (): Promise<readonly string[]> => ignoreInProject('tls[1]', 'key.pem', join(folder, 'project/app'));
  const changed = await Promise.all((await ignore()).map(async (file) => [file, await readFile(file, 'utf8')]));
  expect(changed).toEqual([
    [join(folder, 'project/app/tls[1]/.gitignore'), '/key.pem\n'],
    [join(folder, 'project/app/.dockerignore'), 'tls\\[1]/key.pem\n'],
    [join(folder, 'project/.containerignore'), 'dist\napp/tls\\[1]/key.pem\n'],
  ]);
  expect(await ignore()).toEqual([]);
});

test('a file that ignores the name everywhere stays as it is', async () => {
  const folder = await folderWith({ '.dockerignore': '**/ca.key\r\n', 'ca/.gitignore': 'ca.key\n' });
  expect(await ignoreInProject('ca', 'ca.key', folder)).toEqual([]);
});

test('an ignore file that cannot be changed causes a warning', async () => {
  const warnings: string[] = [];
  await ignoreInProject(
    '.',
    'ca.key',
    await folderWith({ '.gitignore/x': '' }),
    (message) => void warnings.push(message),
  );
  expect(warnings).toEqual([expect.stringMatching(/^add \/ca.key to .*\.gitignore yourself/)]);
});
