// Lets Node load the sources itself in the workers of the unit tests. Vite would turn each use of an import into the
// call of a getter, and compile all files in one process.
import { existsSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { transformSync } from 'rolldown/utils';

const SOURCE = /\.tsx?(\?|$)/;

registerHooks({
  /** Relative imports pass `?copy` on, so `import('./name.js?copy')` loads a second copy of a package. */
  resolve(specifier, context, next) {
    const { parentURL = '' } = context;
    if (!specifier.startsWith('.') || !SOURCE.test(parentURL)) return next(specifier, context);
    for (const extension of ['.ts', '.tsx']) {
      const url = new URL(specifier, parentURL);
      url.pathname = url.pathname.replace(/\.js$/, extension);
      if (parentURL.endsWith('?copy')) url.search = 'copy';
      if (SOURCE.test(url.pathname) && existsSync(url)) return { url: url.href, shortCircuit: true };
    }
    return next(specifier, context);
  },

  /** Node removes types without moving a line, but does not know JSX. */
  load(url, context, next) {
    if (!/\.tsx(\?|$)/.test(url)) return next(url, context);
    const path = fileURLToPath(url);
    const { code, errors } = transformSync(path, readFileSync(path, 'utf8'), { jsx: { importSource: 'preact' } });
    if (errors.length > 0) throw new AggregateError(errors, `${path} does not compile`);
    return { format: 'module', source: code, shortCircuit: true };
  },
});
