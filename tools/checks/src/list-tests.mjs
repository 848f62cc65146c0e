// Asks Vitest which test files its projects have.
import { execFileSync } from 'node:child_process';
import { relative } from 'node:path';
import { root } from './workspace.mjs';

export const VITEST = 'node_modules/vitest/vitest.mjs';

/** The files as { project, path }. With a `filter`, they include the nightly tests. */
export function listTests(projects, { isFull, filter = [] }) {
  const args = [VITEST, 'list', ...filter, '--filesOnly', ...projects.map((name) => `--project=${name}`), '--json'];
  const env = { ...process.env, FLOTILLA_FULL: isFull ? '1' : '0' };
  const files = JSON.parse(execFileSync(process.execPath, args, { cwd: root, env, encoding: 'utf8' }));
  return files.map(({ file, projectName }) => ({ project: projectName, path: relative(root, file) }));
}
