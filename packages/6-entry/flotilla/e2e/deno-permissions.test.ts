import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePort } from '@flotilla/fleet';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { outputOf } from './built-package.js';

const REPOSITORY = fileURLToPath(new URL('../../../..', import.meta.url));
const DENO = join(REPOSITORY, 'node_modules/.bin/deno');
const COMMAND = 'node_modules/flotilla/dist/bin/flotilla.js';
const NET = '--allow-net=127.0.0.1';
const SERVER = [NET, '--allow-read=.', '--allow-write=.'];
/** A machine without state. */
const MACHINE = '{ apply: (all) => all.map(({ data }) => data), snapshot() {}, async restore() {} }';

const root = mkdtempSync(join(tmpdir(), 'flotilla-deno-'));
beforeAll(() => {
  const installed = join(root, 'node_modules/flotilla');
  for (const part of ['package.json', 'dist'])
    cpSync(join(REPOSITORY, part), join(installed, part), { recursive: true });
  symlinkSync(join(REPOSITORY, 'node_modules'), join(installed, 'node_modules'));
  writeFileSync(join(root, 'package.json'), '{ "dependencies": { "flotilla": "*" } }');
});
afterAll(() => rmSync(root, { recursive: true, force: true }));

const freeAddress = async (): Promise<string> => `ws://127.0.0.1:${await freePort()}`;

async function deno(permissions: readonly string[], args: readonly string[], folder = root): Promise<string> {
  return await outputOf(DENO, ['run', '--no-prompt', '--no-lock', ...permissions, ...args], folder);
}

/** Runs code in an empty folder, with an entry point as `flotilla`. Resolves with "done", or the error. */
async function run(permissions: readonly string[], code: string, entry = 'flotilla'): Promise<string> {
  const folder = mkdtempSync(join(root, 'program-'));
  const program = `import * as flotilla from '${entry}';
    try { ${code}; console.log('done'); } catch (error) { console.log(error.message); }`;
  writeFileSync(join(folder, 'program.mjs'), program);
  return (await deno(permissions, ['program.mjs'], folder)).trim();
}

const naming = (flag: string): RegExp => new RegExp(`^(flotilla: )?InvalidConfig: Deno was started without .*${flag}`);

test('LocalCluster needs no permission', async () => {
  const code = `await using cluster = await flotilla.LocalCluster.start({ nodes: 1 }); await cluster.client.put('a', 'b')`;
  expect(await run([], code, 'flotilla/testing')).toBe('done');
});

describe.each(['flotilla', 'flotilla/client'])('connect of %s', (entry) => {
  const connect = async (): Promise<string> =>
    `await flotilla.connect('${await freeAddress()}', { connectTimeoutMs: 2000 })`;

  test('needs only the network', async () => {
    expect(await run([NET], await connect(), entry)).toMatch(/^Unreachable: /);
  });

  test('names the missing permission', async () => {
    expect(await run([], await connect(), entry)).toMatch(naming('--allow-net'));
  });
});

test('a name that may not be looked up is reported as a missing permission', async () => {
  expect(await run([NET], `await flotilla.connect('ws://localhost:1')`)).toMatch(naming('--allow-net=localhost '));
});

describe.each<[string, (address: string) => string]>([
  [
    'serve',
    (address) => `await using server = await flotilla.serve({ folder: 'data', listen: '${address}', numGroups: 1 });
      await using client = await flotilla.connect('${address}');
      await client.put('a', 'b')`,
  ],
  [
    'replicate',
    (address) => `await using node = await flotilla.replicate({
        id: 1, members: { 1: '${address}' }, folder: 'data', machine: ${MACHINE} });
      await node.propose(Uint8Array.of(1))`,
  ],
  [
    'a RaftNode',
    (address) => `await using node = new flotilla.RaftNode({
        id: 1, members: new Map([[1, '${address}']]), stateMachine: ${MACHINE},
        storage: await flotilla.openNodeStorage({ folder: 'data' }), transports: [flotilla.webSocketTransport()] });
      await node.start()`,
  ],
])('%s', (name, code) => {
  test('needs only the network and its folder', async () => {
    // Only a store has a quota. It says once that it lacks the permission for that.
    const warning = expect.stringMatching(/quota\.memory_unknown .*--allow-sys=systemMemoryInfo/);
    const printed = (await run(SERVER, code(await freeAddress()))).split('\n');
    expect(printed).toEqual(name === 'serve' ? ['done', warning] : ['done']);
  });

  test.each(['--allow-net', '--allow-read', '--allow-write'])('names a missing %s', async (flag) => {
    const others = SERVER.filter((permission) => !permission.startsWith(flag));
    expect(await run(others, code(await freeAddress()))).toMatch(naming(flag));
  });
});

test('replicate names a member that it may not dial', async () => {
  const [own, other] = [await freePort(), await freePort()];
  const members = JSON.stringify({ 1: `ws://127.0.0.1:${own}`, 2: `ws://127.0.0.1:${other}` });
  const code = `await using node = await flotilla.replicate({ id: 1, members: ${members}, folder: 'data', machine: ${MACHINE} })`;
  const permissions = [`${NET}:${own}`, '--allow-read=.', '--allow-write=.'];
  expect(await run(permissions, code)).toMatch(naming(`${NET}:${other}`));
});

describe('the command', () => {
  test('prints its help without any permission', async () => {
    expect(await deno([], [COMMAND, '--help'])).toMatch(/^Usage: /);
  });

  test('needs only the network to reach given endpoints', async () => {
    const args = ['kv', 'get', 'a', '--timeout-ms', '500', '--endpoints', await freeAddress()];
    expect(await deno([NET], [COMMAND, ...args])).toMatch(/^flotilla: Unreachable: /);
  });

  test.each(['kv get a', 'status', 'health'])('names the missing permission of "%s"', async (words) => {
    const args = [...words.split(' '), '--endpoints', await freeAddress()];
    expect(await deno([], [COMMAND, ...args])).toMatch(naming('--allow-net'));
  });
});
