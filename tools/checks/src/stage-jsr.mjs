// Prepares the packages for JSR: TypeScript sources that import each other by their real file names (`.ts`), and a
// deno.json per package, generated from package.json.
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { exists, filesBelow, projects, read, root } from './workspace.mjs';

/** Where to find the types of packages that do not contain their own. */
const TYPES = { ws: '@types/ws' };

/** Files to import instead of a package's entry. That of mutative reads NODE_ENV, which needs a permission on Deno. */
const FILES = { mutative: 'mutative/dist/mutative.cjs.development.js' };

/** The threads of tenants run from one script, which the build makes. It takes the place of their sources. */
const THREAD_SCRIPT = {
  source: 'packages/4-applications/sqlite-engine/src/threads/thread-source.ts',
  built: 'packages/4-applications/sqlite-engine/dist/threads/thread-source.js',
  replaces: /\/threads\/(thread-main|imported-module)\.ts$/,
};

/**
 * Prepares all published packages in `packages/` as one Deno workspace in `target`. They find each other by name; `deno
 * publish` replaces these names by `jsr:` imports. Returns { name, folder, exports } for each.
 */
export function stageForJsr(target) {
  rmSync(target, { recursive: true, force: true });
  mkdirSync(target, { recursive: true });
  const staged = projects(['packages'])
    .filter(({ manifest }) => manifest.private !== true)
    .map((project) => stage(target, project));
  const workspace = staged.map(({ folder }) => `./${folder}`);
  // npm packages come from the repository's own installation, without a network.
  writeJson(join(target, 'deno.json'), { workspace, nodeModulesDir: 'manual' });
  return staged;
}

function stage(target, { folder, name, manifest }) {
  const short = basename(folder);
  const place = join(target, short);
  for (const file of filesBelow(join(folder, 'src'), isPublished)) {
    const to = join(place, file.slice(folder.length + 1));
    mkdirSync(dirname(to), { recursive: true });
    if (file === THREAD_SCRIPT.source) writeFileSync(to, read(THREAD_SCRIPT.built).replace(' = ', ': string = '));
    else if (file.endsWith('.ts')) writeFileSync(to, withTrueNames(withLiteralImports(read(file))));
    else cpSync(join(root, file), to);
  }
  for (const file of ['README.md', 'LICENSE']) {
    const own = join(folder, file);
    cpSync(join(root, exists(join(root, own)) ? own : file), join(place, file));
  }
  const exports = entriesOf(manifest);
  writeJson(join(place, 'deno.json'), {
    name,
    version: manifest.version,
    license: manifest.license,
    exports,
    imports: npmImports(manifest),
    ...(isForPages(folder)
      ? { compilerOptions: { lib: ['deno.ns', 'esnext', 'dom', 'dom.iterable', 'dom.asynciterable'] } }
      : {}),
    publish: { include: ['src', 'README.md', 'LICENSE', 'deno.json'] },
  });
  return { name, folder: short, exports };
}

function isPublished(file) {
  return !/\.test\.ts$|\/testdata\//.test(file) && !THREAD_SCRIPT.replaces.test(file);
}

/**
 * The entry points by path, each with its source for runtimes other than browsers. If a package has a different source
 * for browsers, that gets its own path.
 */
function entriesOf(manifest) {
  const found = {};
  for (const [path, conditions] of Object.entries(manifest.exports ?? {})) {
    const source = (conditions.node ?? conditions)['@flotilla/source'];
    if (typeof source === 'string') found[path] = source;
  }
  return found;
}

/** Whether a package needs the APIs of browsers. */
function isForPages(folder) {
  return JSON.parse(read(join(folder, 'tsconfig.json'))).extends.endsWith('/browser.json');
}

function npmImports(manifest) {
  const versions = { ...manifest.dependencies, ...manifest.optionalDependencies, ...manifest.peerDependencies };
  const outside = Object.entries(versions).filter(([name]) => !name.startsWith('@flotilla/'));
  return Object.fromEntries(
    outside.flatMap(([name, version]) => [
      [name, `npm:${name}@${version}`],
      [`${name}/`, `npm:/${name}@${version}/`],
    ]),
  );
}

/** JSR must see the name of an import to rewrite it, so none may be hidden from bundlers. */
function withLiteralImports(text) {
  return text.replace(/(import\([^()]*)hiddenFromBundlers\)/, "$1'@currentspace/http3')");
}

/** The sources import built files (`.js`) and package.json. JSR has the sources and deno.json instead. */
function withTrueNames(text) {
  return text
    .replace("from '../package.json'", "from '../deno.json'")
    .replaceAll(/((?:from|import)\s*\(?\s*')(\.{1,2}\/[^']+)\.js'/g, "$1$2.ts'")
    .replaceAll(/^(import [^;]*from )'(\w+)';$/gm, (statement, start, name) =>
      FILES[name] === undefined ? statement : `// @ts-types="${name}"\n${start}'${FILES[name]}';`,
    )
    .replaceAll(/^(?=(?:import|export) [^;]*from '(\w+)';$)/gm, (_, name) =>
      TYPES[name] === undefined ? '' : `// @ts-types="npm:${TYPES[name]}@${typesVersion(TYPES[name])}"\n`,
    );
}

function typesVersion(name) {
  return JSON.parse(read('package.json')).devDependencies[name];
}

function writeJson(path, value) {
  writeFileSync(path, `${JSON.stringify(value, null, 2)}\n`);
}
