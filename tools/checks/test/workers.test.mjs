// Vite 7 builds a worker as one file by default, which an `import()` at run time makes impossible.
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { root } from '../src/workspace.mjs';

const OF_BROWSERS = ['', '/browser', '/client', '/conformance', '/http', '/parts', '/testing', '/tokens'];

test.for(OF_BROWSERS)('a worker that imports flotilla%s loads no further file', async (entry) => {
  const { metafile } = await build({
    stdin: { contents: `export * from 'flotilla${entry}'`, resolveDir: root },
    platform: 'browser',
    format: 'esm',
    bundle: true,
    write: false,
    logLevel: 'error',
    metafile: true,
  });
  const imports = Object.values(metafile.inputs).flatMap((input) => input.imports);
  expect(imports.filter(({ kind }) => kind === 'dynamic-import')).toEqual([]);
});
