// Runs Nx without its usual output. If a task fails, everything is printed to standard error.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The root folder of the repository. */
const root = fileURLToPath(new URL('../..', import.meta.url));

/** The path of Nx's command, according to its package.json. */
const nx = join(
  root,
  'node_modules/nx',
  JSON.parse(readFileSync(join(root, 'node_modules/nx/package.json'), 'utf8')).bin.nx,
);

/** Builds the named projects and their dependencies (cached). If that fails, the process exits with code 1. */
export function build(...names) {
  const selection = names.length === 0 ? [] : [`--projects=${names.join(',')}`];
  const result = spawnSync(process.execPath, [nx, 'run-many', '-t', 'build', '--output-style=static', ...selection], {
    cwd: root,
    encoding: 'utf8',
    env: { ...process.env, NX_TUI: 'false' },
    maxBuffer: 1 << 26,
  });
  if (result.status !== 0) {
    process.stderr.write(`${result.stdout}${result.stderr}\nthe build failed (see above)\n`);
    process.exit(1);
  }
}
