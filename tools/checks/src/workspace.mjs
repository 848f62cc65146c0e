// Information about the workspace for the checks: packages, their package.json files, and all other files.
import { globSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root folder of the repository. */
export const root = fileURLToPath(new URL('../../..', import.meta.url)).replace(/\/$/, '');

/** All projects in the given top-level folders: { folder, name, manifest }. */
export function projects(tops = ['packages', 'apps', 'tools', 'tools/proof']) {
  return tops.flatMap((top) =>
    globSync(top === 'packages' ? 'packages/*/*' : `${top}/*`, { cwd: root })
      .toSorted()
      .filter((folder) => statSync(join(root, folder)).isDirectory() && exists(join(root, folder, 'package.json')))
      .map((folder) => {
        const manifest = JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'));
        return { folder, name: manifest.name, manifest };
      }),
  );
}

export function exists(path) {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}

/** Files in a folder of the repository, relative to the root, except built and installed files. */
export function filesBelow(folder, accept = () => true) {
  const skip = new Set([
    'node_modules',
    ...(folder.endsWith('dist') ? [] : ['dist']),
    '.nx',
    '.git',
    '.flotilla',
    'coverage',
  ]);
  const found = [];
  const walk = (path) => {
    for (const entry of readdirSync(path, { withFileTypes: true })) {
      if (skip.has(entry.name)) continue;
      const full = join(path, entry.name);
      if (entry.isDirectory()) walk(full);
      else if (accept(full)) found.push(relative(root, full));
    }
  };
  if (exists(join(root, folder))) walk(join(root, folder));
  return found.sort((one, other) => (one < other ? -1 : 1));
}

/** The text of a file in the repository. */
export function read(path) {
  return readFileSync(join(root, path), 'utf8');
}
