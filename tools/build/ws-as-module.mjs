// `ws` is CommonJS. In an ESM bundle made by esbuild, its `require('net')` throws at startup. The ES modules of the
// package `flotilla` therefore use a copy of `ws` that needs no `require`.
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** Writes `ws` as an ES module into the assembled package, and lets the WebSocket transport import that. */
export async function includeWsAsModule(target) {
  const entry = fileURLToPath(import.meta.resolve('ws'));
  await build({
    entryPoints: [entry],
    outfile: join(target, 'ws/index.js'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    // `ws` tries to load its optional native addons, and falls back to JavaScript if that throws.
    external: ['bufferutil', 'utf-8-validate'],
    banner: {
      js: `const require = (name) => {
  const found = process.getBuiltinModule(name);
  if (found === undefined) throw new Error(name + ' is not built in');
  return found;
};`,
    },
    logLevel: 'error',
  });
  cpSync(join(dirname(entry), 'LICENSE'), join(target, 'ws/LICENSE'));
  const transport = join(target, 'transport-ws/dist');
  for (const name of readdirSync(transport).filter((each) => each.endsWith('.js'))) {
    const file = join(transport, name);
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('from "ws"', 'from "../../ws/index.js"'));
  }
}
