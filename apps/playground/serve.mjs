// npm run playground [-- --port N]: serves the built page. npm run playground -- --build [FOLDER]: says where it is, or
// copies it, for any web host.
import { cpSync, mkdirSync, readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { fileURLToPath } from 'node:url';
import { preview } from 'vite';
import { serveManual } from './serve-manual.mjs';

const usage = `usage: npm run playground -- [--port N]          serves the page; N from 0 to 65535, 0 takes a free one (default 7300)
       npm run playground -- --build [FOLDER]   makes a static site (default folder: playground)`;
const root = fileURLToPath(new URL('.', import.meta.url));

function fail(message, code) {
  process.stderr.write(`${message}\n${usage}\n`);
  process.exit(code);
}

function options() {
  const { values, positionals } = parseArgs({
    options: { port: { type: 'string' }, build: { type: 'boolean', default: false } },
    allowPositionals: true,
  });
  const port = Number(values.port ?? '7300');
  if (!/^\d+$/.test(values.port ?? '7300') || port > 65_535) {
    throw new Error(`--port must be an integer from 0 to 65535, got ${values.port}`);
  }
  if (values.build && values.port !== undefined) throw new Error('--build serves nothing, and takes no --port');
  if (positionals.length > (values.build ? 1 : 0)) throw new Error(`unexpected argument: ${positionals.at(-1)}`);
  return { port, folder: values.build ? resolve(positionals[0] ?? 'playground') : undefined };
}

/**
 * Copies the page to an empty or new folder. Everything in it is addressed by relative paths, so that it works below
 * any address.
 */
function copySite(folder) {
  mkdirSync(folder, { recursive: true });
  if (readdirSync(folder).length > 0) throw new Error(`${folder} is not empty: name another folder`);
  cpSync(`${root}/dist`, folder, { recursive: true, filter: (path) => !path.endsWith('.map') });
  process.stdout.write(`The site is in ${folder}. Copy it to any web host; workers need http: or https:, not file:.\n`);
  process.stdout.write('Its links expect the manual one folder above it. `npm run site` builds both together.\n');
}

async function serve(port) {
  const server = await preview({
    root,
    preview: { host: 'localhost', port, strictPort: true },
    plugins: [{ name: 'manual', configurePreviewServer: ({ middlewares }) => void middlewares.use(serveManual) }],
    logLevel: 'error',
  });
  process.stdout.write(`Flotilla playground: ${server.resolvedUrls?.local[0]}   (Ctrl-C ends it)\n`);
}

let asked;
try {
  asked = options();
} catch (error) {
  fail(error.message, 2);
}
try {
  if (asked.folder === undefined) await serve(asked.port);
  else copySite(asked.folder);
} catch (error) {
  fail(error.message, 1);
}
