// Vitest's global setup for the checks: packs every published package once, from the current build.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, realpathSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projects, read, root } from './workspace.mjs';

/**
 * Provides `scratch`, a folder, and the packages `flotilla` and `scoped`: { name, folder, manifest, tarball, files }.
 */
export default function packOnce(project) {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-checks-')));
  const { flotilla, scoped } = packPublished(scratch);
  project.provide('scratch', scratch);
  project.provide('flotilla', flotilla);
  project.provide('scoped', scoped);
  return () => rm(scratch, { recursive: true, force: true, maxRetries: 5 });
}

/** Puts the tarballs into a folder, and returns the packages as `flotilla` and `scoped`. */
export function packPublished(target) {
  const published = projects(['packages', 'apps']).filter(({ manifest }) => manifest.private !== true);
  const flotilla = { name: 'flotilla', folder: '.', manifest: JSON.parse(read('package.json')) };
  const workspaces = published.map(({ folder }) => `--workspace=${folder}`);
  return { flotilla: pack([flotilla], [], target)[0], scoped: pack(published, workspaces, target) };
}

function pack(packages, selection, target) {
  // Without scripts, because a build would replace files that other tests are running.
  const args = [
    'pack',
    '--json',
    '--ignore-scripts',
    '--dry-run=false',
    '--loglevel=error',
    '--pack-destination',
    target,
    ...selection,
  ];
  const output = execFileSync('npm', args, { cwd: root, encoding: 'utf8', maxBuffer: 1 << 26 });
  const entries = Object.values(JSON.parse(output));
  return packages.map((one) => {
    const { filename, files } = entries.find(({ name }) => name === one.name);
    return { ...one, tarball: join(target, filename), files: files.map(({ path }) => path) };
  });
}
