// Copies CommonJS libraries into ES modules, together with their licences.
import { cpSync, existsSync, readdirSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';

/**
 * An esbuild plugin for the `require('net')` of a copied library. ES modules have no `require`, and one made by
 * `createRequire` would break when a user bundles the result as CommonJS.
 */
export const builtinsWithoutRequire = {
  name: 'builtins-without-require',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^[a-z]/ }, ({ kind, path }) =>
      kind === 'require-call' && isBuiltin(path) ? { path, namespace: 'builtin' } : undefined,
    );
    onLoad({ filter: /./, namespace: 'builtin' }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
    }));
  },
};

/** An esbuild plugin that puts the licence of every copied library into `dist/licenses`. */
export const licences = {
  name: 'licences',
  setup({ onEnd }) {
    onEnd(({ metafile }) => {
      const inputs = Object.values(metafile?.outputs ?? {}).flatMap((output) => Object.keys(output.inputs));
      for (const folder of new Set(inputs.filter((input) => existsSync(input)).map(packageOf))) copyLicences(folder);
    });
  },
};

/** The folder of the package that a file belongs to. */
function packageOf(file) {
  const folder = dirname(resolve(file));
  const isPackage = folder.includes('node_modules')
    ? basename(dirname(folder)) === 'node_modules' || basename(dirname(folder)).startsWith('@')
    : existsSync(join(folder, 'package.json'));
  return isPackage ? folder : packageOf(folder);
}

function copyLicences(folder) {
  if (folder.includes('node_modules')) {
    const name = folder.split('node_modules').at(-1);
    for (const file of readdirSync(folder).filter((each) => /^licen[cs]e/i.test(each)))
      cpSync(join(folder, file), join('dist/licenses', name, file));
    return;
  }
  // A built package of this repository brings the libraries that were copied into it.
  const inherited = join(folder, 'dist/licenses');
  if (folder !== process.cwd() && existsSync(inherited)) cpSync(inherited, 'dist/licenses', { recursive: true });
}
