import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { freePort, temporaryFolder } from '@flotilla/fleet';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { built, COMMAND, outputOf } from './built-package.js';

const node = async (code: string): Promise<string> =>
  await outputOf(process.execPath, ['--input-type=module', '--eval', code]);

test.each(['js', 'cjs'])('the entry points share one copy of each class (.%s)', async (extension) => {
  const output = await node(`
    const index = await import('${built(`index.${extension}`)}');
    const client = await import('${built(`client.${extension}`)}');
    const { LocalCluster } = await import('${built(`testing.${extension}`)}');
    await using cluster = await LocalCluster.start({ nodes: 1 });
    console.log(cluster.client instanceof index.FlotillaClient, client.FlotillaClient === index.FlotillaClient);
  `);
  expect(output).toBe('true true\n');
});

test.each(['index.js', 'client.js', 'testing.js', 'index.cjs', 'client.cjs', 'testing.cjs'])(
  '%s refuses an old Node before it uses anything that such a Node lacks',
  async (file) => {
    const output = await node(`
      Object.defineProperty(process.versions, 'node', { value: '20.0.0' });
      delete process.getBuiltinModule;
      delete Promise.withResolvers;
      await import('${built(file)}').catch((error) => console.log(error.message));
    `);
    expect(output).toBe('flotilla needs Node 26 or newer; this is Node 20.0.0.\n');
  },
);

/** Prints the URL of each module that a process loads, and the classes that it declares. */
const REPORT_LOADING = `
  import { registerHooks } from 'node:module';
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      console.log(url);
      for (const [, name] of String(loaded.source).matchAll(/^var (\\w+) = class/gm)) console.log(name);
      return loaded;
    },
  });
`;

const loadedBy = async (...args: string[]): Promise<string[]> => {
  const hook = `data:text/javascript,${encodeURIComponent(REPORT_LOADING)}`;
  return (await outputOf(process.execPath, ['--import', hook, ...args])).split('\n');
};

test('"kv get" loads the client, but neither the server nor QUIC', async () => {
  const loaded = await loadedBy(COMMAND, 'kv', 'get', 'key', '--endpoints', 'ws://127.0.0.1:1', '--timeout-ms', '1');
  expect(loaded).toContain('FlotillaClient');
  for (const name of ['ClusterNode', 'KvStore', 'NodeFiles', 'QuicError', 'ProcessMetrics']) {
    expect(loaded).not.toContain(name);
  }
});

test.each(['js', 'cjs'])('the library loads nothing that only the command needs (.%s)', async (extension) => {
  const loaded = await loadedBy('--input-type=module', '--eval', `await import('${built(`index.${extension}`)}')`);
  expect(loaded).toContain(built(`index.${extension}`));
  const commandOnly =
    /node_modules\/(commander|cli-|fastest-|@humanwhocodes|@peculiar|reflect-metadata)|^ProcessMetrics$/;
  expect(loaded.filter((line) => commandOnly.test(line))).toEqual([]);
});

test("in a Worker, the main entry dials with the web's WebSocket", async () => {
  const output = await node(`
    Object.defineProperty(globalThis, 'navigator', { value: { userAgent: 'Cloudflare-Workers' } });
    globalThis.WebSocket = function () { throw new Error('the global one'); };
    const { connect } = await import('${built('index.js')}');
    await connect('ws://127.0.0.1:1').catch((error) => console.log(error.cause.message));
  `);
  expect(output).toContain('the global one');
});

test("under Vitest's jsdom, a client gets the events of its WebSocket, whose class is not Node's", async () => {
  await using folder = await temporaryFolder();
  const port = await freePort();
  const output = await node(`
    Object.assign(globalThis, { jsdom: {}, WebSocket: undefined, Event: class { constructor(type) { this.type = type; } } });
    const { connect } = await import('${built('client.js')}');
    const { serve } = await import('${built('index.js')}');
    await using server = await serve({ folder: ${JSON.stringify(folder.path)}, listen: 'ws://127.0.0.1:${port}' });
    await using db = await connect('ws://127.0.0.1:${port}');
    console.log(await db.add('visits', 2));
  `);
  expect(output).toMatch(/^2$/m);
});

test('the threads of the CommonJS build import the module of the tenants', async () => {
  await using folder = await temporaryFolder();
  const module = new URL('tenant-code.mjs', import.meta.url).href;
  const output = await node(`
    const { replicateSqlite } = await import('${built('sqlite.cjs')}');
    const options = { folder: ${JSON.stringify(folder.path)}, listen: 'ws://127.0.0.1:${await freePort()}' };
    await using member = await replicateSqlite({ ...(await import('${module}')), numGroups: 1, module: '${module}', ...options });
    console.log(await member.of('a').add('x'));
  `);
  expect(output).toMatch(/^1$/m);
});

const codeOf = (pattern: string): string =>
  globSync(`${fileURLToPath(built(''))}**/${pattern}`)
    .map((path) => readFileSync(path, 'utf8'))
    .join('');

test('the CommonJS build has no import(), which Jest refuses', () => {
  // An error message of the parser has the words `import()`, without an argument.
  expect(codeOf('*.cjs').match(/(?<![`.\w])import\((?!\)).*/g)).toBeNull();
});

test.each(['*.js', '*.cjs'])('bundlers are told to skip the optional peer (%s)', (pattern) => {
  expect(codeOf(pattern).match(/\(\s*(\/\*.*\*\/)?\s*['"]@currentspace\/http3['"]\s*\)/g)).toEqual([
    expect.stringContaining('webpackIgnore: true'),
  ]);
});

test("the package is required, and signs tokens, with the condition and the few globals of Jest's jsdom", async () => {
  const code = `
    for (const name of ['TextEncoder', 'TextDecoder', 'setImmediate', 'MessageChannel', 'structuredClone']) delete globalThis[name];
    Object.defineProperty(globalThis, 'crypto', { value: { getRandomValues: crypto.getRandomValues.bind(crypto) } });
    console.log(require.resolve('flotilla').split(/[\\\\/]/).at(-1), typeof require('flotilla').defineMachine);
    require('flotilla/tokens').createTokenKey().then(({ publicKey }) => console.log(publicKey.alg));
  `;
  const output = await outputOf(process.execPath, ['--conditions=browser', '--eval', code], fileURLToPath(built('..')));
  expect(output).toBe('browser-index.cjs function\nES256\n');
});

/** The size that flotilla/browser had in release 0.9, in kB after `gzip -9`. Node's zlib packs a little differently. */
const BROWSER_BUDGET_KB = 486;

// A bundle of the sources would be too small: the chunks of the package keep each statement that may have an effect.
test("a page's bundle of flotilla/browser is within its budget, and within 2 % of the sizes in the guide", async () => {
  const stdin = { contents: "export * from './browser.js'", resolveDir: fileURLToPath(built('.')) };
  const options = { bundle: true, minify: true, format: 'esm', write: false, logLevel: 'error' } as const;
  const bundle = Buffer.concat((await build({ ...options, stdin })).outputFiles.map(({ contents }) => contents));
  const sizesKb = [bundle, execFileSync('gzip', ['-9'], { input: bundle })].map(({ length }) =>
    Math.round(length / 1_000),
  );
  expect(sizesKb[1]).toBeLessThanOrEqual(BROWSER_BUDGET_KB);

  const guide = readFileSync(new URL('../../../../docs/guide/tabs.md', import.meta.url), 'utf8');
  const statedKb = Array.from(guide.matchAll(/([\d,]+) kB/g), ([, size = '']) => Number(size.replaceAll(',', '')));
  expect(statedKb).toHaveLength(2);
  for (const [at, size] of sizesKb.entries()) expect(Math.abs(Number(statedKb[at]) / size - 1)).toBeLessThan(0.02);
});
