import { isBuiltin } from 'node:module';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { licences } from '../../../tools/build/inline.mjs';

/** A runtime may take the script for an ES module or for CommonJS, so it neither imports nor requires. */
const builtins = {
  name: 'builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[a-z]/ }, ({ path }) =>
      isBuiltin(path) ? { path, namespace: 'builtin', sideEffects: false } : undefined,
    );
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
    }));
  },
};

/** The code of a thread for tenants, as one script. */
export async function threadSource() {
  const { outputFiles } = await build({
    entryPoints: [fileURLToPath(new URL('src/threads/thread-main.ts', import.meta.url))],
    bundle: true,
    minifyWhitespace: true,
    minifySyntax: true,
    lineLimit: 200,
    write: false,
    metafile: true,
    format: 'iife',
    platform: 'neutral',
    mainFields: ['module', 'main'],
    target: 'node26', // Deno 2.8 runs this syntax too. With a target of Deno, esbuild would make `require` of `import()`.
    conditions: ['@flotilla/source'],
    plugins: [builtins, licences],
  });
  // The script is only text in the package. With the space, the CommonJS build does not make `require` of its imports.
  return outputFiles[0].text.replaceAll('await import(', 'await import (');
}
