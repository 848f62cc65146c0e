// Joins the built library (`flotilla`) and the built command (apps/server) in `dist`, so that users install a
// single tarball or git URL. Runs in the root folder. The `dependencies` of the root package.json stay imports.
// dist/*.js              the entry points; beside each its .cjs, .d.ts and .d.cts
// dist/bin/flotilla.js   the command
// dist/chunks            what they share, so that each class exists once
import { deepEqual } from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import { rolldown } from 'rolldown';
import { dts } from 'rolldown-plugin-dts';
import { build } from 'tsup';
import { dropRepeatedDefinitions } from './dispose-symbols.mjs';
import { licences } from './inline.mjs';
import { replaceImportByRequire } from './require-for-import.mjs';

const OWN_PACKAGES = /^@flotilla\//;
const entries = (extension) =>
  Object.fromEntries(
    [
      'index',
      'browser-index',
      'browser',
      'client',
      'conformance',
      'http',
      'parts',
      'react',
      'sqlite',
      'testing',
      'tokens',
    ].map((name) => [name, `packages/6-entry/flotilla/dist/${name}${extension}`]),
  );
/**
 * `flotilla/testing` runs tenants with SQLite, which a page must not get. So the choice between these two files is left
 * to the user's runtime or bundler, by the `imports` of the root package.json.
 */
const ENGINE_LOADERS = {
  'chunks/load-engine': 'packages/4-applications/sqlite-engine/dist/temporary/index.js',
  'chunks/load-engine-browser': 'packages/4-applications/sqlite-engine/dist/temporary/browser.js',
};
const engineByCondition = {
  name: 'engine-by-condition',
  setup: ({ onResolve }) =>
    onResolve({ filter: /^@flotilla\/sqlite-engine\/internal\/temporary$/ }, () => ({
      path: '#load-engine',
      external: true,
      sideEffects: false,
    })),
};
/**
 * Browsers never run the WebAssembly for checksums. It gets a file of its own, which the field `browser` of the root
 * package.json replaces in a page's bundle.
 */
const BLOCK_FOLDERS = {
  'chunks/block-folder': 'packages/1-basics/bytes/src/block-folder.ts',
  'chunks/block-folder-browser': 'tools/build/block-folder-browser.mjs',
};
const separateBlockFolder = {
  name: 'separate-block-folder',
  setup({ onResolve }) {
    // The built package has joined that module with the others.
    onResolve({ filter: /^@flotilla\/bytes(\/|$)/ }, ({ path }) => {
      const name = path.split('/').slice(2).at(-1) ?? 'index';
      return { path: resolve(`packages/1-basics/bytes/src/${name}.ts`), sideEffects: false };
    });
    onResolve({ filter: /^\.\/block-folder\.js$/ }, ({ path }) => ({ path, external: true, sideEffects: false }));
  },
};
const shared = {
  target: 'es2024', // Browsers run this code too, and some cannot parse `using`.
  splitting: true,
  // Some modules, such as node:sqlite, only exist with the prefix.
  removeNodeProtocol: false,
  esbuildPlugins: [engineByCondition, licences],
  esbuildOptions: (options) => void (options.chunkNames = 'chunks/[name]-[hash]'),
  silent: true,
  config: false,
};

deepEqual(manifestOf('.').dependencies, { ...librariesOf('flotilla'), ...librariesOf('@flotilla/server') });
rmSync('dist', { recursive: true, force: true });
await Promise.all([
  build({
    ...shared,
    format: 'esm',
    entry: { ...entries('.js'), ...ENGINE_LOADERS, ...BLOCK_FOLDERS, 'bin/flotilla': 'apps/server/bin/flotilla.js' },
    esbuildPlugins: [...shared.esbuildPlugins, separateBlockFolder],
    noExternal: [OWN_PACKAGES],
  }).then(() => dropRepeatedDefinitions('dist')),
  build({
    ...shared,
    format: 'cjs',
    entry: { ...entries('.js'), ...ENGINE_LOADERS },
    // These libraries only exist as ES modules, which Jest cannot require.
    noExternal: [OWN_PACKAGES, /^(uint8arrays|cborg|import-meta-resolve|jose|js-tokens|pretty-bytes|@noble|@exodus)\b/],
    // With this, Rollup converts the chunks to CommonJS. tsup's default, Sucrase, also rewrites `?.` and class fields.
    treeshake: true,
    inject: ['tools/build/sandbox-globals.mjs'],
  }).then(() => replaceImportByRequire('dist')),
  bundleDeclarations(),
]);

function manifestOf(folder) {
  return JSON.parse(readFileSync(`${folder}/package.json`, 'utf8'));
}

/** The libraries that a built package and the packages below it import. The root package.json must list the same. */
function librariesOf(name) {
  const { dependencies = {}, flotilla } = manifestOf(`node_modules/${name}`);
  const libraries = {};
  for (const [dependency, version] of Object.entries(dependencies)) {
    if (OWN_PACKAGES.test(dependency)) Object.assign(libraries, librariesOf(dependency));
    else if (!flotilla?.inline?.includes(dependency)) libraries[dependency] = version;
  }
  return libraries;
}

/** tsup's own `dts` needs a compiler API, which TypeScript 7 does not have. */
async function bundleDeclarations() {
  await using bundle = await rolldown({
    input: entries('.d.ts'),
    checks: { bundlerTimings: false },
    plugins: [dts({ dtsOnly: true, generator: 'oxc', tsconfig: false })],
  });
  for (const extension of ['ts', 'cts']) {
    await bundle.write({
      dir: 'dist',
      // Projects whose `lib` is ES2022 or older do not know AsyncDisposable.
      postBanner: '/// <reference lib="esnext.disposable" />',
      entryFileNames: `[name].d.${extension}`,
      chunkFileNames: `chunks/types-[hash].d.${extension}`,
    });
  }
}
