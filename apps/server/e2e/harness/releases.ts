import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, realpathSync, symlinkSync, mkdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { repository } from '@flotilla/fleet';
import { build } from 'esbuild';

/** The last release, from which a rolling upgrade works. */
export const LAST_RELEASE = { commit: 'd9453e3f', level: 11 };

/** Whether this clone's history has the last release. A shallow clone lacks it. */
export function hasLastRelease(): boolean {
  try {
    execFileSync('git', ['cat-file', '-e', `${LAST_RELEASE.commit}^{commit}`], { cwd: repository, stdio: 'ignore' });
    return true;
  } catch {
    return false;
  }
}

/**
 * Builds the `flotilla` program of the last release in `folder` and returns its path. It runs with the dependencies
 * installed here.
 */
export async function buildRelease(folder: string): Promise<string> {
  unpack(folder);
  await bundle(folder, join(folder, 'apps/server/src/main.ts'), join(folder, 'apps/server/dist/main.js'));
  return join(folder, 'apps/server/bin/flotilla.js');
}

/** Like `buildRelease`, for the module that programs import as `flotilla`, or for another entry point of it. */
export async function buildLibrary(folder: string, entry = 'index'): Promise<string> {
  unpack(folder);
  const flotilla = realpathSync(join(folder, 'node_modules/@flotilla/flotilla'));
  const library = join(flotilla, `dist/${entry}.js`);
  await bundle(folder, join(flotilla, `src/${entry}.ts`), library);
  return library;
}

async function bundle(folder: string, entry: string, outfile: string): Promise<void> {
  await build({
    entryPoints: [entry],
    outfile,
    bundle: true,
    format: 'esm',
    platform: 'node',
    conditions: ['@flotilla/source'],
    external: dependencies(folder),
    logLevel: 'error',
  });
}

/** Does nothing if the folder has the release already. */
function unpack(folder: string): void {
  if (existsSync(join(folder, 'node_modules'))) return;
  mkdirSync(join(folder, 'node_modules', '@flotilla'), { recursive: true });
  const sources = execFileSync(
    'git',
    ['archive', LAST_RELEASE.commit, 'packages', 'apps/server', 'tsconfig.base.json'],
    {
      cwd: repository,
      maxBuffer: 2 ** 30,
    },
  );
  execFileSync('tar', ['-x', '-C', folder], { input: sources });
  for (const path of packagesIn(join(folder, 'packages'))) {
    symlinkSync(path, join(folder, 'node_modules', '@flotilla', basename(path)), 'junction');
  }
  const installed = join(repository, 'node_modules');
  for (const name of dependencies(folder)) {
    const link = join(folder, 'node_modules', name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(installed, name), link, 'junction');
  }
}

/** The folders of all packages below a folder. */
function packagesIn(folder: string): string[] {
  if (existsSync(join(folder, 'package.json'))) return [folder];
  return readdirSync(folder, { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .flatMap(({ name }) => packagesIn(join(folder, name)));
}

/** The third-party dependencies of the release's packages. */
function dependencies(folder: string): string[] {
  const names = [...packagesIn(join(folder, 'packages')), join(folder, 'apps/server')].flatMap((path) => {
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
