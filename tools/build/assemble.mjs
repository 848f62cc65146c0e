// Assembles the package `flotilla` in the `dist` folder of the repository: the exports of apps/flotilla and all
// packages that they need, which import each other by path. Users therefore install a single tarball or git URL.
// dist/<package>/dist, bin   ES modules and their declarations, as built
// dist/cjs                   the same entry points for `require`, each in one file
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { includeWsAsModule } from './ws-as-module.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const target = join(root, 'dist');
const SCOPE = '@flotilla/';
const ENTRY = 'flotilla';
const ESM_ONLY = ['uint8arrays', 'commander'];

const manifestOf = (folder) => JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
const folders = new Map();
for (const top of ['packages', 'apps']) {
  for (const entry of readdirSync(join(root, top))) {
    const folder = join(root, top, entry);
    if (existsSync(join(folder, 'package.json'))) folders.set(manifestOf(folder).name, folder);
  }
}

const rooms = new Map();
const outside = {};
const visit = (name) => {
  if (rooms.has(name)) return;
  const folder = folders.get(name);
  const manifest = manifestOf(folder);
  rooms.set(name, { folder, manifest, place: join(target, name.replace(SCOPE, '')) });
  for (const [dependency, version] of Object.entries(manifest.dependencies ?? {})) {
    if (dependency.startsWith(SCOPE)) visit(dependency);
    else outside[dependency] = version;
  }
};
visit(ENTRY);
checkDependencies();

rmSync(target, { recursive: true, force: true });
for (const { folder, place } of rooms.values()) {
  for (const part of ['dist', 'bin']) {
    if (existsSync(join(folder, part))) copy(join(folder, part), join(place, part));
  }
}
await bundleForRequire();
await includeWsAsModule(target);

/** The package.json that users install must name exactly the external dependencies of the assembled packages. */
function checkDependencies() {
  const { dependencies } = manifestOf(root);
  const sorted = Object.fromEntries(Object.entries(outside).sort(([one], [other]) => (one < other ? -1 : 1)));
  if (JSON.stringify(dependencies) === JSON.stringify(sorted)) return;
  process.stderr.write(`package.json: "dependencies" must be ${JSON.stringify(sorted, null, 2)}\n`);
  process.exit(1);
}

function copy(from, to) {
  mkdirSync(to, { recursive: true });
  for (const entry of readdirSync(from, { withFileTypes: true })) {
    const [source, copied] = [join(from, entry.name), join(to, entry.name)];
    if (entry.isDirectory()) copy(source, copied);
    else if (/\.(js|d\.ts)$/.test(entry.name)) writeFileSync(copied, withPaths(readFileSync(source, 'utf8'), copied));
    else if (!entry.name.endsWith('.map')) cpSync(source, copied);
  }
}

/** Replaces package names by relative paths and removes references to source maps. */
function withPaths(text, file) {
  return text
    .replaceAll(/(\bfrom ?|\bimport ?\(? ?)(['"])(@flotilla\/[^'"]+)\2/g, (_, before, quote, name) => {
      const path = relative(dirname(file), entryOf(name)).replaceAll('\\', '/');
      return `${before}${quote}${path.startsWith('.') ? path : `./${path}`}${quote}`;
    })
    .replace(/\n\/\/# sourceMappingURL=.*\s*$/, '\n');
}

/** The built file for an import such as `@flotilla/kv/protocol`. */
function entryOf(name) {
  const [, room, rest] = /^(@flotilla\/[^/]+)(.*)$/.exec(name);
  const { manifest, place } = rooms.get(room);
  const conditions = manifest.exports[`.${rest}`];
  return join(place, conditions.default);
}

/**
 * Writes one CommonJS file with declarations for each entry point, for `require`, Jest and TypeScript projects without
 * ES modules.
 */
async function bundleForRequire() {
  const { place, manifest } = rooms.get(ENTRY);
  const folder = join(target, 'cjs');
  const errors = entryOf('@flotilla/errors');
  // All entry points share one FlotillaError, so that each recognises the errors of the others.
  const shareErrors = ({ kind }) => (kind === 'entry-point' ? undefined : { path: './errors.js', external: true });
  await build({
    entryPoints: [
      ...Object.values(manifest.exports).map(({ default: file }) => ({
        in: join(place, file),
        out: basename(file, '.js'),
      })),
      { in: errors, out: 'errors' },
    ],
    plugins: [
      { name: 'errors', setup: ({ onResolve }) => onResolve({ filter: /\/errors\/dist\/index\.js$/ }, shareErrors) },
    ],
    bundle: true,
    outdir: folder,
    format: 'cjs',
    platform: 'node',
    target: 'node22.12',
    // Dependencies that only exist as ES modules are bundled, as not every loader can require them.
    external: Object.keys(outside).filter((name) => !ESM_ONLY.includes(name)),
    logLevel: 'error',
  });
  for (const { place: room } of rooms.values()) {
    if (existsSync(join(room, 'dist')))
      cpSync(room, join(folder, relative(target, room)), { recursive: true, filter: isDeclaration });
  }
  writeFileSync(join(folder, 'package.json'), '{ "type": "commonjs" }\n');
}

function isDeclaration(path) {
  return statSync(path).isDirectory() ? !path.endsWith('bin') : path.endsWith('.d.ts');
}
