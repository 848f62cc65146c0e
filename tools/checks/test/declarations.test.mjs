// Each package in a project of its own, which has only what the package depends on, and does not set `skipLibCheck`.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, expect, inject, test } from 'vitest';
import { run } from '../src/processes.mjs';
import { exists, root } from '../src/workspace.mjs';

const USUAL_OPTIONS = { target: 'esnext', module: 'nodenext', strict: true, skipDefaultLibCheck: true };
const packages = [inject('flotilla'), ...inject('scoped')];
const folderOf = (use, name) => join(inject('scratch'), 'declarations', use, name);

beforeAll(() => {
  for (const { name, tarball } of packages) {
    mkdirSync(folderOf('unpacked', name), { recursive: true });
    execFileSync('tar', ['-xzf', tarball, '--strip-components=1'], { cwd: folderOf('unpacked', name) });
  }
});

test.for(packages.filter(({ manifest }) => entryPoints(manifest).length > 0))(
  'the declarations of $name compile when it is installed alone',
  async ({ name, manifest }) => {
    const project = folderOf('projects', name);
    const types = manifest.nx?.tags?.includes('runtime:node') === true || name === 'flotilla' ? ['node'] : [];
    for (const wanted of [name, ...types.map((each) => `@types/${each}`)]) install(wanted, project);
    const imports = entryPoints(manifest).map((path, at) => `export type * as entry${at} from '${path}';\n`);
    writeFileSync(join(project, 'main.mts'), imports.join(''));
    // If the compiler followed the links, it would find every package of the repository.
    const compilerOptions = { ...USUAL_OPTIONS, types, preserveSymlinks: true };
    writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['main.mts'] }));
    expect(await run(join(root, 'node_modules/.bin/tsc'), ['--noEmit'], { cwd: project })).toBe('');
  },
);

function entryPoints({ name, exports = {} }) {
  return Object.keys(exports)
    .filter((path) => !path.includes('*') && !path.endsWith('.json'))
    .map((path) => name + path.slice(1));
}

/** Links a package, its dependencies and its required peers into a project. */
function install(name, project) {
  const link = join(project, 'node_modules', name);
  const source = [folderOf('unpacked', name), join(root, 'node_modules', name)].find(exists);
  // A package that the repository's root lacks is nested in the package that needs it.
  if (source === undefined || exists(link)) return;
  mkdirSync(dirname(link), { recursive: true });
  symlinkSync(source, link);
  const manifest = JSON.parse(readFileSync(join(source, 'package.json'), 'utf8'));
  const { dependencies = {}, peerDependencies = {}, peerDependenciesMeta = {} } = manifest;
  const peers = Object.keys(peerDependencies).filter((peer) => peerDependenciesMeta[peer]?.optional !== true);
  for (const needed of [...Object.keys(dependencies), ...peers]) install(needed, project);
}
