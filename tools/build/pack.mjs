// Packs some of the scoped packages, and all that they need, for a project outside this repository.
// docs/guide/install.md says how npm, pnpm and Deno install the result.
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { build } from '../run/nx.mjs';

const SCOPE = '@flotilla/';
const FOLDER = 'flotilla-packages';
const root = fileURLToPath(new URL('../..', import.meta.url));
/** The packages that users can install, by their names without the scope: { folder, manifest }. */
const published = new Map(
  globSync('{packages/*,apps}/*/package.json', { cwd: root })
    .map((path) => ({
      folder: join(root, dirname(path)),
      manifest: JSON.parse(readFileSync(join(root, path), 'utf8')),
    }))
    .filter(({ manifest }) => manifest.private !== true)
    .map((project) => [basename(project.manifest.name), project]),
);

const { chosen, target, builds } = readArguments();
// What an earlier run has packed is packed again, so that the folder never mixes two builds.
const earlier = [...published.keys()].filter((name) => existsSync(join(target, name)));
const names = withDependencies([...chosen, ...earlier]);
if (builds) build(...names.map((name) => SCOPE + name));
mkdirSync(target, { recursive: true });
for (const name of names) copyPackage(name);
// Not in the project, whose `devEngines` may forbid npm.
const folders = names.map((name) => join(target, name));
execFileSync('npm', ['pack', '--loglevel=error', '--pack-destination', target, ...folders], { cwd: root });
writeDenoSettings();
console.log(`${target} has a tarball and a folder for each of: ${names.join(', ')}`);

function readArguments() {
  try {
    const options = { into: { type: 'string' }, 'no-build': { type: 'boolean' } };
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const wanted = positionals.map((name) => name.replace(SCOPE, ''));
    const unknown = wanted.find((name) => !published.has(name));
    if (unknown !== undefined) throw new Error(`There is no package ${JSON.stringify(unknown)}.`);
    if (!values.into || wanted.length === 0) throw new Error('Name your project, and at least one package.');
    // npm runs scripts in the root of the clone, and says in INIT_CWD where the command was typed.
    const project = resolve(process.env.INIT_CWD ?? '.', values.into);
    return { chosen: wanted, target: join(project, FOLDER), builds: !values['no-build'] };
  } catch (error) {
    console.error(`${error.message}\nUsage: npm run packages -- --into PROJECT [--no-build] PACKAGE...`);
    console.error(`Packages: ${[...published.keys()].sort(byText).join(', ')}`);
    return process.exit(2);
  }
}

function withDependencies(wanted) {
  const all = new Set(wanted);
  // The loop also visits what is added while it runs.
  for (const name of all) for (const needed of ownDependencies(published.get(name).manifest)) all.add(basename(needed));
  return [...all].sort(byText);
}

function ownDependencies({ dependencies = {} }) {
  return Object.keys(dependencies).filter((name) => name.startsWith(SCOPE));
}

function copyPackage(name) {
  const { folder, manifest } = published.get(name);
  const outdated = [name, ...globSync(`flotilla-${name}-[0-9]*.tgz`, { cwd: target })];
  for (const path of outdated) rmSync(join(target, path), { recursive: true, force: true });
  const files = manifest.files.filter((path) => !path.startsWith('!'));
  const filter = (path) => !path.endsWith('.test.ts');
  for (const path of globSync([...files, 'README.md', 'LICENSE', 'NOTICE'], { cwd: folder })) {
    cpSync(join(folder, path), join(target, name, path), { recursive: true, filter });
  }
  // The sources are there for "go to definition". No import leads to them.
  const withoutSources = (key, value) => (key === '@flotilla/source' ? undefined : value);
  writeFileSync(join(target, name, 'package.json'), `${JSON.stringify(localManifest(manifest), withoutSources, 2)}\n`);
}

/**
 * Our other packages become optional peers, which an installer takes from the project and never from a registry. There,
 * the names could belong to a stranger.
 */
function localManifest(manifest) {
  const local = structuredClone(manifest);
  for (const key of ['scripts', 'devDependencies', 'files', 'nx']) delete local[key];
  for (const name of ownDependencies(manifest)) {
    (local.peerDependencies ??= {})[name] = local.dependencies[name];
    (local.peerDependenciesMeta ??= {})[name] = { optional: true };
    delete local.dependencies[name];
  }
  return local;
}

/** Deno installs no tarballs. It takes a linked folder for the npm package of the same name and version. */
function writeDenoSettings() {
  const imports = names.map((name) => [SCOPE + name, `npm:${SCOPE}${name}@${published.get(name).manifest.version}`]);
  const settings = {
    links: names.map((name) => `./${FOLDER}/${name}`),
    imports: Object.fromEntries(imports),
    exclude: [FOLDER],
    nodeModulesDir: 'manual',
  };
  writeFileSync(join(target, 'deno-settings.json'), `${JSON.stringify(settings, undefined, 2)}\n`);
}

function byText(one, other) {
  return one < other ? -1 : 1;
}
