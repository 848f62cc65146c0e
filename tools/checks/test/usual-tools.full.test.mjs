// The package managers and bundlers that applications use, each as it comes.
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { basename, delimiter, join } from 'node:path';
import { findChromium, freePort } from '@flotilla/fleet';
import { chromium } from 'playwright';
import { beforeAll, describe, expect, inject, test } from 'vitest';
import { commands } from '../src/examples.mjs';
import { run, type } from '../src/processes.mjs';
import { emptyFolder, environment, projectWith } from '../src/user-computer.mjs';
import { read, root } from '../src/workspace.mjs';

const { tarball } = inject('flotilla');
const guide = read('docs/guide/install.md');
const TOOLS = ['pnpm@12.32.0', '@yarnpkg/cli-dist@4.19.0', 'esbuild@0.28.2', 'webpack@5.114.4', 'webpack-cli@8.0.0'];
const VITES = ['vite-7@npm:vite@7.3.8', 'vite-8@npm:vite@8.3.8'];

const MACHINE = `const machine = defineMachine({ initial: () => ({ total: 0 }), commands: { add: (state) => ++state.total } });`;
/** Prints 1 2. Its arguments are a folder, an address, and perhaps a folder with certificates. */
const SERVER = `import { defineMachine, replicate } from 'flotilla';
import { replicateSqlite } from 'flotilla/sqlite';
${MACHINE}
async function main([folder, listen, tls]) {
  const member = await replicate({ machine, folder, listen, ...(tls && { tls }) });
  const total = await member.of().add();
  await member.stop();
  const notes = await replicateSqlite({
    folder: folder + '-sqlite', listen, numGroups: 1, ...(tls && { tls }), migrations: ['CREATE TABLE notes (id INTEGER)'],
    commands: { add: (db) => db.prepare('INSERT INTO notes VALUES (2) RETURNING id').get().id },
  });
  console.log(total, await notes.of().add());
  await notes.copyTo(folder + '.db');
  await notes.stop();
}
main(process.argv.slice(2));
`;
const IN_BROWSER = `import { defineMachine, replicate } from 'flotilla/browser';
import { connect } from 'flotilla';
${MACHINE}
const count = (name) => replicate({ machine, name }).then(async (tabs) => typeof connect + ' ' + (await tabs.of().add()));
`;
const WORKER = `${IN_BROWSER}count('worker').then((text) => postMessage(text));\n`;
const PAGE = `${IN_BROWSER}const worker = new Worker(new URL('./worker.js', import.meta.url), { type: 'module' });
const fromWorker = new Promise((resolve, reject) => Object.assign(worker, { onmessage: ({ data }) => resolve(data), onerror: reject }));
globalThis.result = Promise.all([count('page'), fromWorker]);
`;

let tools;
let env;

beforeAll(() => {
  tools = projectWith(tarball, '@currentspace/http3@0.9.0', ...TOOLS, ...VITES);
  const user = environment();
  env = { ...user, PATH: join(tools, 'node_modules/.bin') + delimiter + user.PATH };
}, 600_000);

describe('package managers', () => {
  const [withPnpm, withYarn] = commands(guide, 'With pnpm or Yarn');

  async function serverPrints(install, node, settings = {}) {
    const cwd = emptyFolder();
    copyFileSync(tarball, join(cwd, basename(tarball)));
    writeFileSync(join(cwd, 'server.mjs'), SERVER);
    const script = `${install}\n${node} server.mjs data ws://127.0.0.1:${await freePort()}`;
    return (await type(script, { cwd, env: { ...env, ...settings } })).trim().split('\n').at(-1);
  }

  test('pnpm installs a server that runs', async () => {
    expect(await serverPrints(withPnpm.code, 'node')).toBe('1 2');
  });

  test("Yarn installs a server that runs under Plug'n'Play", async () => {
    const settings = {
      YARN_NPM_REGISTRY_SERVER: (await run('npm', ['config', 'get', 'registry'], { env })).trim(),
      YARN_GLOBAL_FOLDER: emptyFolder(),
      YARN_ENABLE_TELEMETRY: '0',
      YARN_ENABLE_IMMUTABLE_INSTALLS: 'false',
    };
    expect(await serverPrints(withYarn.code, 'yarn node', settings)).toBe('1 2');
  });

  test('the scoped packages are packed inside a project of pnpm', async () => {
    const script = `pnpm init\nnode "${root}/tools/build/pack.mjs" --no-build --into . client\n${commands(guide, 'The scoped packages')[2].code}
      ls node_modules/@flotilla/client/src/index.ts flotilla-packages/*.tgz`;
    expect(await type(script, { cwd: emptyFolder(), env })).not.toMatch(/flotilla-(cluster|kv|node|storage)-/);
  });
});

const vite = (version) => ({
  name: `Vite ${version}`,
  web: `node node_modules/vite-${version}/bin/vite.js build --outDir OUT`,
  server: `node node_modules/vite-${version}/bin/vite.js build --ssr server.js --outDir OUT`,
});
const HTML = (script) => `<!doctype html><script type="module" src="/${script}"></script>`;

describe.for([
  {
    name: 'esbuild',
    web: `esbuild page.js worker.js --bundle --format=esm --outdir=OUT && cp index.html OUT`,
    server: 'esbuild server.js --bundle --platform=node --format=esm --outdir=OUT',
  },
  {
    name: 'webpack',
    web: 'webpack ./page.js --mode production --output-path OUT --output-filename page.js && sed "s/ type=.module.//" index.html >OUT/index.html',
    server: `webpack ./server.js --mode production --target node --output-path OUT --output-filename server.js && echo '{}' >OUT/package.json`,
  },
  vite(7),
  vite(8),
])('$name', ({ name, web, server }) => {
  const executablePath = findChromium();
  const bundle = async (command, kind) => {
    const out = `${name.replace(' ', '-')}-${kind}`;
    const files = { 'server.js': SERVER, 'page.js': PAGE, 'worker.js': WORKER, 'index.html': HTML('page.js') };
    for (const [file, text] of Object.entries(files)) writeFileSync(join(tools, file), text);
    await type(`npm pkg set type=module\n${command.replaceAll('OUT', out)}`, { cwd: tools, env });
    return join(tools, out);
  };

  test('bundles a server, which also listens on QUIC', async () => {
    const cwd = await bundle(server, 'server');
    const script = `flotilla cert ca --out ca && flotilla cert node --ca ca --out tls --host 127.0.0.1
      node server.js plain ws://127.0.0.1:${await freePort()}
      node server.js quic quic://127.0.0.1:${await freePort()} tls`;
    expect(await type(script, { cwd, env })).toMatch(/1 2\n1 2\n$/);
  });

  test.skipIf(executablePath === undefined)('bundles a page and its worker', async () => {
    expect(await resultOfPage(await bundle(web, 'web'), executablePath)).toEqual(['function 1', 'function 1']);
  });
});

async function resultOfPage(folder, executablePath) {
  const server = createServer(({ url }, response) => {
    const isScript = url.endsWith('.js');
    response.setHeader('content-type', isScript ? 'text/javascript' : 'text/html');
    response.end(readFileSync(join(folder, isScript ? url : 'index.html')));
  });
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox', '--disable-background-networking'] });
  try {
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    const tab = await browser.newPage();
    await tab.goto(`http://127.0.0.1:${server.address().port}/`);
    return await tab.evaluate('globalThis.result');
  } finally {
    await browser.close();
    server.close();
  }
}
