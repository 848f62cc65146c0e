// Copies CommonJS libraries into ES modules, together with their licences.
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { basename, dirname, join, resolve } from 'node:path';

/** Deno 2.0 lacks `getBuiltinModule`, and a copied library needs that before `requireSupportedDeno` can run. */
const REFUSE_OLD_DENO = `if (process.getBuiltinModule === undefined && globalThis.Deno !== undefined)
  throw new Error('flotilla needs Deno 2.8 or newer; this is Deno ' + Deno.version.deno + '. Run "deno upgrade".');`;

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
      contents: `${REFUSE_OLD_DENO}\nmodule.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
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

/** For a library without a licence file. Only Apache 2.0 can be supplied, since its text names no copyright holder. */
function declaredLicence(folder) {
  const { name, license = '' } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  if (!license.split(' OR ').includes('Apache-2.0')) throw new Error(`${name} is bundled, but has no licence file`);
  const text = readFileSync(new URL('../../LICENSE', import.meta.url), 'utf8');
  return `${name} is offered under "${license}". It is included here under this licence:\n${text}`;
}

function copyLicences(folder) {
  if (folder.includes('node_modules')) {
    const target = join('dist/licenses', folder.split('node_modules').at(-1));
    const files = readdirSync(folder).filter((each) => /^(licen[cs]e|notice)/i.test(each));
    mkdirSync(target, { recursive: true });
    for (const file of files) cpSync(join(folder, file), join(target, file));
    if (!files.some((file) => /^licen/i.test(file))) writeFileSync(join(target, 'LICENSE'), declaredLicence(folder));
    return;
  }
  // A built package of this repository brings the libraries that were copied into it.
  const inherited = join(folder, 'dist/licenses');
  if (folder !== process.cwd() && existsSync(inherited)) cpSync(inherited, 'dist/licenses', { recursive: true });
}
