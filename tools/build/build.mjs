// Builds the package in the current folder: JavaScript with tsup, declarations with tsc. The entry points are the
// exports in package.json with a source condition, so that there is only one list. The libraries named in
// `flotilla.inline` are copied into the result; `flotilla.define` replaces expressions in them.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'tsup';
import { disposeSymbols } from './dispose-symbols.mjs';
import { builtinsWithoutRequire, licences } from './inline.mjs';

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
const sources = new Set();
const collect = (target) => {
  if (typeof target !== 'object' || target === null) return;
  for (const [condition, value] of Object.entries(target)) {
    if (condition === '@flotilla/source') sources.add(value);
    else collect(value);
  }
};
collect(manifest.exports);
for (const source of manifest.flotilla?.entries ?? []) sources.add(source);
const entry = Object.fromEntries(
  [...sources].map((source) => [source.replace(/^\.\/src\//, '').replace(/\.ts$/, ''), source]),
);

rmSync('dist', { recursive: true, force: true });
await Promise.all([emitDeclarations(), emitJavaScript()]);

// TypeScript projects whose `lib` is ES2022 or older do not know AsyncDisposable. The declarations that use it
// therefore refer to the library that defines it. And a class with `#private` would match only itself, but not its copy
// in the package `flotilla`. Its line stays, so that the declaration map is still right.
for (const entry of readdirSync('dist', { recursive: true, encoding: 'utf8' })) {
  if (!entry.endsWith('.d.ts')) continue;
  const path = `dist/${entry}`;
  const text = readFileSync(path, 'utf8').replaceAll(/^( +)#private;$/gm, '');
  const isDisposable = /\b(Async)?Disposable\b|Symbol\.(asyncD|d)ispose\b/.test(text);
  writeFileSync(path, isDisposable ? `/// <reference lib="esnext.disposable" />\n${text}` : text);
  if (isDisposable && existsSync(`${path}.map`)) {
    const map = JSON.parse(readFileSync(`${path}.map`, 'utf8'));
    writeFileSync(`${path}.map`, JSON.stringify({ ...map, mappings: `;${map.mappings}` }));
  }
}

async function emitDeclarations() {
  const tsc = fileURLToPath(new URL('../../node_modules/typescript/bin/tsc', import.meta.url));
  const options = '-p . --noEmit false --emitDeclarationOnly --rootDir src --outDir dist --customConditions import';
  const [code] = await once(spawn(process.execPath, [tsc, ...options.split(' ')], { stdio: 'inherit' }), 'exit');
  if (code !== 0) throw new Error(`tsc ended with code ${code}`);
}

async function emitJavaScript() {
  await build({
    entry,
    format: ['esm'],
    target: 'es2024', // Browsers run this code too, and some cannot parse `using`.
    platform: 'neutral',
    external: [/^node:/],
    noExternal: manifest.flotilla?.inline,
    define: manifest.flotilla?.define,
    esbuildPlugins: [builtinsWithoutRequire, disposeSymbols, licences],
    sourcemap: true,
    splitting: true,
    // Some modules, such as node:sqlite, only exist with the prefix.
    removeNodeProtocol: false,
    dts: false,
    clean: false,
    silent: true,
    config: false,
    tsconfig: 'tsconfig.json',
  });
}
