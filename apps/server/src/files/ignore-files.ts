import { appendFile, readFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { PATH_HOST } from '@flotilla/node/internal';

const RECIPES = ['Dockerfile', 'Containerfile'];
/** Podman reads `.dockerignore` only if there is no `.containerignore`. */
const IMAGE_IGNORE_FILES = ['.dockerignore', '.containerignore'];

/**
 * Keeps keys or data out of git and out of images. Lists them in the `.gitignore` of their folder, and in the
 * `.dockerignore` of each folder from there up to the root of the project that builds an image.
 *
 * @param pattern The names to ignore in `folder`, as a glob
 * @returns the files that were changed. One that cannot be changed causes a warning.
 */
export async function ignoreInProject(
  folder: string,
  pattern: string,
  cwd: string,
  warn: (message: string) => void = PATH_HOST.warn,
): Promise<readonly string[]> {
  const full = resolve(cwd, folder);
  const wanted = [{ file: join(full, '.gitignore'), line: `/${pattern}`, alike: [pattern, '*'] }];
  for (const context of projectFoldersFrom(full, cwd)) {
    const isThere = (name: string): boolean => PATH_HOST.exists(join(context, name));
    const present = IMAGE_IGNORE_FILES.filter(isThere);
    const names = present.length === 0 && RECIPES.some(isThere) ? ['.dockerignore'] : present;
    const line = [...relative(context, full).split(sep).filter(Boolean).map(escaped), pattern].join('/');
    const alike = [`**/${pattern}`, `**/${basename(full)}`];
    wanted.push(...names.map((name) => ({ file: join(context, name), line, alike })));
  }
  const changed: string[] = [];
  for (const { file, line, alike } of wanted) {
    try {
      if (await addLine(file, line, alike)) changed.push(file);
    } catch (error) {
      warn(`add ${line} to ${file} yourself: ${(error as Error).message}`);
    }
  }
  return changed;
}

/** The folders from `first` up to the root of its git repository, or else up to the working folder if it is inside. */
function projectFoldersFrom(first: string, cwd: string): readonly string[] {
  const folders = [first];
  for (let folder = first; dirname(folder) !== folder; folder = dirname(folder)) folders.push(dirname(folder));
  const root = folders.findIndex((folder) => PATH_HOST.exists(join(folder, '.git')));
  return folders.slice(0, (root === -1 ? folders.indexOf(cwd) : root) + 1);
}

async function addLine(file: string, line: string, alike: readonly string[]): Promise<boolean> {
  const text = PATH_HOST.exists(file) ? await readFile(file, 'utf8') : '';
  if (text.split(/\r?\n/).some((present) => present === line || alike.includes(present))) return false;
  await appendFile(file, `${text === '' || text.endsWith('\n') ? '' : '\n'}${line}\n`);
  return true;
}

/** A file name as a pattern that matches nothing else. */
function escaped(name: string): string {
  return name.replaceAll(/[*?[\\]|^[#!]/g, String.raw`\$&`);
}
