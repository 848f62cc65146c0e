import { build } from 'esbuild';
import { expect, test } from 'vitest';

test('the browser bundle imports neither Node modules nor ws', async () => {
  const result = await build({
    stdin: { contents: "export * from '@flotilla/transport-ws';", resolveDir: import.meta.dirname },
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'browser',
    conditions: ['@flotilla/source'],
    metafile: true,
  });
  const inputs = Object.keys(result.metafile.inputs);
  expect(inputs.some((path) => path.endsWith('src/browser.ts'))).toBe(true);
  expect(inputs.filter((path) => path.includes('node_modules/ws/') || path.startsWith('node:'))).toEqual([]);
  expect(result.outputFiles[0]?.text).not.toMatch(/from\s*["']node:|require\(/);
});
