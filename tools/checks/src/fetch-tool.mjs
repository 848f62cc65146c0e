// Fetches other versions of Node, Deno and TypeScript than the repository's. They stay in node_modules/.cache.
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exists, root } from './workspace.mjs';

const CACHE = join(root, 'node_modules/.cache/flotilla-checks');

/** The path of the program of this exact Node version. */
export function fetchNode(version) {
  const isAppleSilicon = process.platform === 'darwin' && process.arch === 'arm64';
  const name = `${isAppleSilicon ? 'node-bin' : 'node'}-${process.platform}-${process.arch}`;
  return join(fetchTool(name, version), 'bin/node');
}

/** The path of the program of this exact Deno version. */
export function fetchDeno(version) {
  const library = process.platform === 'linux' ? '-glibc' : '';
  const program = join(fetchTool(`@deno/${process.platform}-${process.arch}${library}`, version), 'deno');
  chmodSync(program, 0o755);
  return program;
}

/** The folder of this exact version of a package that has no dependencies. Throws if it cannot be fetched. */
export function fetchTool(name, version) {
  const project = join(CACHE, `${name.replace('/', '-')}-${version}`);
  if (!exists(project)) {
    mkdirSync(CACHE, { recursive: true });
    // Renamed when it is complete, so that an interrupted run leaves no half of a package in use.
    const cwd = mkdtempSync(`${project}-`);
    try {
      writeFileSync(join(cwd, 'package.json'), '{ "private": true }\n');
      const flags = ['--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
      execFileSync('npm', ['install', ...flags, `${name}@${version}`], { cwd, stdio: 'pipe' });
      renameSync(cwd, project);
    } catch (error) {
      // Another test file may have fetched the same package in the meantime.
      if (!exists(project)) throw error;
    } finally {
      rmSync(cwd, { recursive: true, force: true });
    }
  }
  return join(project, 'node_modules', name);
}
