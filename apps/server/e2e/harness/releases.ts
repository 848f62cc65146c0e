import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, symlinkSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { repository } from '@flotilla/fleet';
import { build } from 'esbuild';

/** Whether this clone's history has a commit. A shallow clone lacks those of earlier releases. */
export function hasCommit(commit: string): boolean {
  try {
    execFileSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: repository, stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/**
 * Builds the `flotilla` program of an earlier release in `folder` and returns its path. It runs with the dependencies
 * installed here.
 */
export async function buildRelease(commit: string, folder: string): Promise<string> {
  await bundle(commit, folder, 'apps/server/src/main.ts', join(folder, 'apps/server/dist/main.js'));
  return join(folder, 'apps/server/bin/flotilla.js');
}

/** Like `buildRelease`, for the module that programs import as `flotilla`, or for another entry point of it. */
export async function buildLibrary(commit: string, folder: string, entry = 'index'): Promise<string> {
  const library = join(folder, `packages/flotilla/dist/${entry}.js`);
  await bundle(commit, folder, `packages/flotilla/src/${entry}.ts`, library);
  return library;
}

async function bundle(commit: string, folder: string, entry: string, outfile: string): Promise<void> {
  if (!existsSync(join(folder, 'node_modules'))) unpack(commit, folder);
  await build({
    entryPoints: [join(folder, entry)],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    conditions: ['@flotilla/source'],
    external: dependencies(folder),
    logLevel: 'error',
  });
}

/** The releases up to 0.10 have their packages directly in `packages`, without families. */
function unpack(commit: string, folder: string): void {
  mkdirSync(join(folder, 'node_modules', '@flotilla'), { recursive: true });
  const sources = execFileSync('git', ['archive', commit, 'packages', 'apps/server', 'tsconfig.base.json'], {
    cwd: repository,
    maxBuffer: 2 ** 30,
  });
  execFileSync('tar', ['-x', '-C', folder], { input: sources });
  for (const name of readdirSync(join(folder, 'packages'))) {
    symlinkSync(join(folder, 'packages', name), join(folder, 'node_modules', '@flotilla', name), 'junction');
  }
  const installed = join(repository, 'node_modules');
  for (const name of dependencies(folder)) {
    const link = join(folder, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(installed, name), link, 'junction');
  }
}

/** The third-party dependencies of the release's packages. */
function dependencies(folder: string): string[] {
  const packages = readdirSync(join(folder, 'packages'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => join(folder, 'packages', name));
  const names = [...packages, join(folder, 'apps/server')].flatMap((path) => {
    const manifest = JSON.parse(readFileSync(join(path, 'package.json'), 'utf8')) as Manifest;
    return Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies, ...manifest.optionalDependencies });
  });
  return [...new Set(names)].filter((name) => !name.startsWith('@flotilla/'));
}

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}
